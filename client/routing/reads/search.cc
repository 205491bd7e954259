#include "client/routing/reads/search.h"

#include <algorithm>
#include <cmath>
#include <memory>
#include <utility>
#include <vector>

#include "model/vector.h"

namespace ringleader::client {
namespace {

// Returns a number of the best matches that a range rarely exceeds, because tokens are hashes.
uint32_t LikelyMatchesMax(uint32_t top_k, const model::TokenRange& tokens) {
  if (!model::ValidateTopK(top_k).ok()) return top_k;
  const double mean = top_k * std::ldexp(static_cast<double>(tokens.last - tokens.first), -64);
  return std::min(top_k, std::max(3U, static_cast<uint32_t>(mean + 3 * std::sqrt(mean)) + 1));
}

// Lives as long as a part is under way.
class PartitionsSearch : public std::enable_shared_from_this<PartitionsSearch> {
 public:
  PartitionsSearch(Router& router, data::v1::Request request, const model::IndexSchema& index,
                   Duration deadline, ResponseCallback done)
      : router_(router),
        request_(std::move(request)),
        distance_(index.vector->distance),
        deadline_(deadline),
        done_(std::move(done)) {
    request_.clear_route();
    response_.mutable_matches()->set_index(index.id);
  }

  void Start() {
    const auto partitions = router_.map().partitions();
    unanswered_ = partitions.size();
    for (const auto* partition : partitions) {
      const model::TokenRange tokens{partition->first_token(), partition->last_token()};
      Send(tokens, LikelyMatchesMax(top_k(), tokens));
    }
  }

 private:
  struct Found {
    data::v1::Matches::Match match;
    model::TokenRange part;
    bool has_more = false;  // it is the last of a part that was asked for fewer than all
  };

  uint32_t top_k() const { return request_.search().top_k(); }

  void Send(model::TokenRange tokens, uint32_t count) {
    if (done_ == nullptr) return;
    data::v1::Request part = request_;
    part.set_timeout_ms(static_cast<uint32_t>(
        std::max<int64_t>((deadline_ - router_.Now()) / std::chrono::milliseconds(1), 1)));
    part.mutable_search()->set_first_token(tokens.first);
    part.mutable_search()->set_top_k(count);
    router_.ExecutePart(std::move(part),
                        [self = shared_from_this(), tokens, count](data::v1::Response answer) {
                          if (self->done_ != nullptr) self->Take(tokens, count, std::move(answer));
                        });
  }

  void Take(model::TokenRange tokens, uint32_t count, data::v1::Response answer) {
    if (answer.error() != data::v1::ERROR_NONE) return End(std::move(answer));
    data::v1::Matches& part = *answer.mutable_matches();
    if (part.index() != response_.matches().index() || !tokens.Contains(part.last_token()))
      return Fail(data::v1::ERROR_WRONG_SCHEMA,
                  "the index or its partitions changed during the search");
    Merge(part, {tokens.first, part.last_token()}, count);
    if (answer.has_timing()) *response_.mutable_timing() = answer.timing();
    if (part.last_token() < tokens.last) return Send({part.last_token() + 1, tokens.last}, count);
    if (--unanswered_ > 0 || AskForMore()) return;
    for (size_t i = 0; i < std::min<size_t>(best_.size(), top_k()); ++i)
      *response_.mutable_matches()->add_matches() = std::move(best_[i].match);
    if (response_.ByteSizeLong() > model::kSearchResultBytesMax)
      return Fail(data::v1::ERROR_VALIDATION, model::SearchResultTooLarge().message());
    End(std::move(response_));
  }

  // Ties are ordered by their items, so that the order of the answers does not matter.
  void Merge(data::v1::Matches& part, const model::TokenRange& tokens, uint32_t count) {
    data::v1::Matches& all = *response_.mutable_matches();
    all.set_scored_bytes(all.scored_bytes() + part.scored_bytes());
    for (auto& match : *part.mutable_matches()) best_.push_back({std::move(match), tokens});
    if (count < top_k() && std::cmp_equal(part.matches_size(), count)) best_.back().has_more = true;
    std::ranges::sort(
        best_,
        [this](const auto& a, const auto& b) {
          return a.score() == b.score() ? a.item() < b.item()
                                        : model::IsBetterScore(distance_, a.score(), b.score());
        },
        &Found::match);
    // The spare half takes the place of matches that are deleted before their part is asked again.
    best_.resize(std::min(best_.size(), size_t{2} * top_k()));
  }

  // Replaces the answer of each part whose matches are all among the best.
  bool AskForMore() {
    std::vector<model::TokenRange> parts;
    for (size_t i = 0; i < best_.size() && i + 1 < top_k(); ++i) {
      if (best_[i].has_more) parts.push_back(best_[i].part);
    }
    std::erase_if(best_,
                  [&](const Found& each) { return std::ranges::count(parts, each.part) > 0; });
    unanswered_ = parts.size();
    for (const model::TokenRange& tokens : parts) Send(tokens, top_k());
    return !parts.empty();
  }

  void Fail(data::v1::Error error, absl::string_view message) {
    data::v1::Response failure;
    failure.set_error(error);
    failure.set_message(std::string(message));
    End(std::move(failure));
  }

  void End(data::v1::Response response) { std::exchange(done_, nullptr)(std::move(response)); }

  Router& router_;
  data::v1::Request request_;
  const model::VectorDistance distance_;
  const Duration deadline_;
  ResponseCallback done_;  // null once the search has ended
  size_t unanswered_ = 0;
  std::vector<Found> best_;
  data::v1::Response response_;
};

}  // namespace

void StartSearch(Router& router, const data::v1::Request& request, const model::IndexSchema& index,
                 Duration deadline, ResponseCallback done) {
  std::make_shared<PartitionsSearch>(router, request, index, deadline, std::move(done))->Start();
}

}  // namespace ringleader::client
