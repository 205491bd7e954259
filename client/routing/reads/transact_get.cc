#include "client/routing/reads/transact_get.h"

#include <algorithm>
#include <map>
#include <memory>
#include <optional>
#include <set>
#include <utility>

namespace ringleader::client {
namespace {

constexpr size_t kHeldItemBytesMax = 8 << 20;
constexpr size_t kKeptAnswerBytesMax = 4 << 10;

// Lives as long as a part is under way.
class TransactGetRun : public std::enable_shared_from_this<TransactGetRun> {
 public:
  TransactGetRun(Router& router, data::v1::Request request, const std::vector<uint64_t>& partitions,
                 const TransactionLimits& limits, Duration deadline, TransactGetMemory& memory,
                 ResponseCallback done)
      : router_(router),
        request_(std::move(request)),
        limits_(limits),
        deadline_(deadline),
        memory_(memory),
        done_(std::move(done)) {
    for (size_t place = 0; place < partitions.size(); ++place) {
      places_[partitions[place]].push_back(static_cast<int>(place));
      response_.add_results();
    }
  }

  ~TransactGetRun() { memory_.held_bytes -= item_bytes_; }

  void SendRound() {
    Parts all;
    for (const auto& [partition, places] : places_) all.push_back(&places);
    Send(all);
  }

 private:
  using Parts = std::vector<const std::vector<int>*>;  // the places of each

  void Send(const Parts& parts) {
    unanswered_ = parts.size();
    for (const std::vector<int>* const places : parts) {
      data::v1::Request part;
      part.set_timeout_ms(static_cast<uint32_t>(
          std::max<int64_t>((deadline_ - router_.Now()) / std::chrono::milliseconds(1), 1)));
      part.set_trace_id(request_.trace_id());
      part.set_wants_time(request_.wants_time());
      for (const int place : *places)
        *part.mutable_transact_get()->add_gets() = request_.transact_get().gets(place);
      router_.ExecutePart(std::move(part),
                          [self = shared_from_this(), places](data::v1::Response answer) {
                            self->Take(*places, std::move(answer));
                            if (--self->unanswered_ == 0) self->EndRound();
                          });
    }
  }

  void Take(const std::vector<int>& places, data::v1::Response answer) {
    if (answer.error() == data::v1::ERROR_TRANSACTION_CANCELED) {
      is_canceled_ = true;
    } else if (answer.error() != data::v1::ERROR_NONE) {
      for (data::v1::Response& result : *answer.mutable_results()) {
        if (result.id() < places.size()) result.set_id(places[result.id()]);
      }
      if (answer.throttled_reads()) over_limit_.push_back(&places);
      if (!failure_.has_value() || failure_->throttled_reads()) failure_ = std::move(answer);
      return;
    }
    if (!is_checking_ && !has_dropped_ && !is_canceled_ && unanswered_ > 1 &&
        memory_.held_bytes - item_bytes_ > kHeldItemBytesMax &&
        answer.ByteSizeLong() > kKeptAnswerBytesMax) {
      dropped_bytes_ += answer.ByteSizeLong();
      return dropped_.push_back(&places);
    }
    for (const int place : places)
      admitted_tables_.insert(request_.transact_get().gets(place).table_id());
    response_.set_time_us(std::max(response_.time_us(), answer.time_us()));
    response_.set_latest_time_us(std::max(response_.latest_time_us(), answer.latest_time_us()));
    for (size_t i = 0; i < places.size() && i < static_cast<size_t>(answer.results_size()); ++i) {
      data::v1::Response& result = *answer.mutable_results(static_cast<int>(i));
      item_bytes_ += result.item_bytes();
      memory_.held_bytes += result.item_bytes();
      if (!is_checking_ || result.error() != data::v1::ERROR_NONE)
        *response_.mutable_results(places[i]) = std::move(result);
    }
  }

  // A table's throughput limit admits all parts if it has admitted one. Otherwise the parts that
  // pass would use up the capacity in every attempt. Returns false if no refused get is admitted.
  bool AdmitRefusedGets() {
    bool any = false;
    for (const std::vector<int>* const places : over_limit_) {
      for (const int place : *places) {
        data::v1::Request& get = *request_.mutable_transact_get()->mutable_gets(place);
        if (get.is_admitted() || !admitted_tables_.contains(get.table_id())) continue;
        get.set_is_admitted(true);
        any = true;
      }
    }
    return any;
  }

  void EndRound() {
    if (failure_.has_value()) {
      if (!failure_->throttled_reads() || !AdmitRefusedGets()) return Finish(*std::move(failure_));
      failure_.reset();
      return Send(std::exchange(over_limit_, {}));
    }
    if (!dropped_.empty()) {
      memory_.waiting.emplace_back([self = shared_from_this()] { self->ReadDropped(); });
      return ResumeWaiting();
    }
    if (is_canceled_) {
      for (data::v1::Response& result : *response_.mutable_results()) result.clear_item();
      MarkCanceled(&response_);
    } else if (const absl::Status fits = CheckTransactionBytes(item_bytes_, limits_); !fits.ok()) {
      response_.Clear();
      response_.set_error(data::v1::ERROR_VALIDATION);
      response_.set_message(std::string(fits.message()));
    } else if (!std::exchange(is_checking_, true) && AskForComparison()) {
      return SendRound();
    }
    Finish(std::move(response_));
  }

  void ReadDropped() {
    has_dropped_ = true;
    memory_.reread_bytes += dropped_bytes_;
    Send(std::exchange(dropped_, {}));
  }

  void ResumeWaiting() {
    if (std::exchange(memory_.is_resuming, true)) return;
    while (!memory_.waiting.empty() && memory_.reread_bytes <= kHeldItemBytesMax) {
      Task next = std::move(memory_.waiting.front());
      memory_.waiting.pop_front();
      next();
    }
    memory_.is_resuming = false;
  }

  void Finish(data::v1::Response response) {
    if (has_dropped_) memory_.reread_bytes -= dropped_bytes_;
    done_(std::move(response));
    ResumeWaiting();
  }

  // Returns false if no get needs a comparison.
  bool AskForComparison() {
    bool any = false;
    for (int place = 0; place < response_.results_size(); ++place) {
      data::v1::Request& get = *request_.mutable_transact_get()->mutable_gets(place);
      if (get.has_unchanged() || get.validated_later()) continue;
      any = true;
      get.mutable_unchanged()->set_item_version(response_.results(place).item_version());
      get.mutable_unchanged()->set_read_index(response_.results(place).read_index());
    }
    return any;
  }

  Router& router_;
  data::v1::Request request_;
  const TransactionLimits limits_;
  const Duration deadline_;
  TransactGetMemory& memory_;
  ResponseCallback done_;
  std::map<uint64_t, std::vector<int>> places_;  // of the gets, by partition
  size_t unanswered_ = 0;
  size_t item_bytes_ = 0;
  bool is_checking_ = false;  // in the second round
  bool is_canceled_ = false;
  std::optional<data::v1::Response> failure_;  // another error outranks a throughput limit
  Parts over_limit_;
  Parts dropped_;
  size_t dropped_bytes_ = 0;
  bool has_dropped_ = false;  // the parts that are read again are kept
  std::set<uint64_t> admitted_tables_;
  data::v1::Response response_;
};

}  // namespace

void StartTransactGet(Router& router, const data::v1::Request& request,
                      const std::vector<uint64_t>& partitions, const TransactionLimits& limits,
                      Duration deadline, TransactGetMemory& memory, ResponseCallback done) {
  std::make_shared<TransactGetRun>(router, request, partitions, limits, deadline, memory,
                                   std::move(done))
      ->SendRound();
}

}  // namespace ringleader::client
