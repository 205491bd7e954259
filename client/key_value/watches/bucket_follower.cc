#include "client/key_value/watches/bucket_follower.h"

#include "client/calls/errors.h"
#include "client/key_value/bucket_prefixes.h"
#include "common/probes/mutants.h"

namespace ringleader::key_value {
namespace {

// A page may have 1 MiB, and counts against no budget until it has arrived.
constexpr int kParallelPagesMax = 16;
// The loaded prefixes wait for the pages of a round, so it begins no more beyond these limits.
constexpr int kRoundPagesMax = 256;
constexpr uint64_t kRoundPageBytesMax = 1 << 20;
// Writes that are faster than the reader would keep it from ever reaching the newest one.
constexpr int kRoundChangesMax = 256;
// Prefixes are busy for this long after two changes that were at most this far apart.
constexpr Duration kBusyPeriod = std::chrono::seconds(2);
// A response without changes that comes sooner was not held, so repeating its request would spin.
constexpr Duration kHeldMin = std::chrono::milliseconds(50);
// A lease covers the whole bucket, so its query can ask for keys that are unlikely to exist.
constexpr absl::string_view kLeasedPrefix = "ringleader:lease";

}  // namespace

struct BucketFollower::Round {
  std::function<bool()> is_unchanged;
  RoundDone done;
  int pages = 0;
  int open_pages = 0;
  int changes = 0;
  uint64_t bytes = 0;
  bool has_failed_page = false;
};

data::v1::Request BucketFollower::BeginRound(bool has_lease) {
  leased_scope_.reset();
  awaits_since_.reset();
  prefixes_.BeginRound();
  is_large_ |= prefixes_.size() > 1;
  small_prefix_ = is_large_ ? std::nullopt : std::optional(prefixes_.Scope());
  if (small_prefix_.has_value()) return PrefixQuery(bucket_, *small_prefix_);
  if (has_lease && lease_query_.has_value()) return *lease_query_;
  if (position_.series() != 0 && prefixes_.size() > 0 && !prefixes_.has_page_reads())
    leased_scope_ = prefixes_.Scope();
  if (leased_scope_.has_value() && router_.Now() < busy_until_) {
    awaits_since_ = router_.Now();
    lease_query_.reset();
    data::v1::Request request = ChangesOf(*leased_scope_);
    request.set_awaits_change(true);
    return request;
  }
  return lease_query_.emplace(leased_scope_.has_value()
                                  ? ChangesOf(*leased_scope_)
                                  : ProbeOf(PrefixQuery(bucket_, kLeasedPrefix)));
}

bool BucketFollower::EndRound(bool has_changes) {
  const Duration now = router_.Now();
  if (has_changes && std::exchange(last_change_, now) > now - kBusyPeriod) {
    busy_until_ = now + kBusyPeriod;
  } else if (!has_changes && awaits_since_.has_value() && now - *awaits_since_ < kHeldMin) {
    busy_until_ = Duration::min();
  }
  return awaits_since_.has_value();
}

data::v1::Request BucketFollower::ChangesOf(const std::string& scope) const {
  data::v1::Request request = PrefixQuery(bucket_, scope);
  *request.mutable_query()->mutable_since() = position_;
  return request;
}

void BucketFollower::Continue(const data::v1::Response& leased, std::function<bool()> is_unchanged,
                              RoundDone done) {
  if (leased.error() != data::v1::ERROR_NONE) return done(client::StatusOfResponse(leased));
  const uint64_t bytes = leased.page().ByteSizeLong();
  if (small_prefix_.has_value() && bytes <= kSmallResultBytesMax &&
      leased.page().last_evaluated_key().empty()) {
    const absl::Status staged = prefixes_.Restart(*small_prefix_, leased.page());
    return staged.ok() ? done(bytes) : done(staged);
  }
  is_large_ = true;
  const auto round = std::make_shared<Round>(Round{std::move(is_unchanged), std::move(done)});
  if (leased_scope_.has_value() && !has_work() && leased.page().position().series() != 0)
    return TakeChanges(round, *leased_scope_, leased);
  position_.series() == 0 ? ReadChanges(round) : ReadPages(round);
}

// The extra open page keeps a response that arrives at once from ending the round.
void BucketFollower::ReadPages(const std::shared_ptr<Round>& round) {
  ++round->open_pages;
  while (round->open_pages <= kParallelPagesMax && round->pages < kRoundPagesMax &&
         round->bytes < kRoundPageBytesMax && !round->has_failed_page) {
    const std::optional<WatchedPrefixes::PageRead> read = prefixes_.NextPageRead();
    if (!read.has_value()) break;
    ++round->pages;
    ++round->open_pages;
    data::v1::Request request = PrefixQuery(bucket_, read->prefix);
    request.mutable_query()->set_exclusive_start_key(read->start_key);
    router_.Execute(std::move(request), [this, round, read](const data::v1::Response& response) {
      --round->open_pages;
      round->bytes += response.page().ByteSizeLong();
      round->has_failed_page |= response.error() != data::v1::ERROR_NONE;
      prefixes_.StagePage(*read, response);
      ReadPages(round);
    });
  }
  if (--round->open_pages > 0) return;
  if (round->is_unchanged() || (round->pages > 0 && MUTANT("watch-joins-torn-pages")))
    return round->done(round->bytes);
  ReadChanges(round);
}

void BucketFollower::ReadChanges(const std::shared_ptr<Round>& round) {
  if (prefixes_.size() == 0) return round->done(round->bytes);
  if (++round->changes > kRoundChangesMax) return round->done(WatchIsTorn());
  const std::string scope = prefixes_.Scope();
  data::v1::Request request = ChangesOf(scope);
  request.set_wants_time(true);
  router_.Execute(std::move(request), [this, round, scope](const data::v1::Response& response) {
    TakeChanges(round, scope, response);
  });
}

// A node that does not know the position sends the scope's first page, with a new position.
void BucketFollower::TakeChanges(const std::shared_ptr<Round>& round, const std::string& scope,
                                 const data::v1::Response& response) {
  const data::v1::Page& page = response.page();
  absl::Status status = client::StatusOfResponse(response);
  if (status.ok())
    status = page.only_changes() ? prefixes_.StageChanges(page) : prefixes_.Restart(scope, page);
  if (!status.ok()) return round->done(status);
  position_ = page.position();
  round->bytes += page.ByteSizeLong();
  page.more_changes() ? ReadChanges(round) : round->done(round->bytes);
}

}  // namespace ringleader::key_value
