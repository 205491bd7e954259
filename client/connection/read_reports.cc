#include "client/connection/read_reports.h"

#include <string>
#include <utility>

#include "client/protocol/cache_frames.h"
#include "ringleader/cache/v1/cache.pb.h"

namespace ringleader::client {
namespace {

constexpr Duration kReadReportPeriod = std::chrono::milliseconds(500);

// All sessions of a client share one reporter.
class ReadReporter {
 public:
  ReadReporter(Clock& clock, std::function<ReadCounts()> take)
      : clock_(clock), take_(std::move(take)), reported_(clock.Now()) {}

  // The frame may have the counts of another reporter already.
  void AddTo(std::string& frame) {
    const Instant now = clock_.Now();
    if (HolderElapsed(reported_, now) < kReadReportPeriod) return;
    reported_ = now;
    const ReadCounts counts = take_();
    cache::v1::ToNode message;
    if (counts.hits + counts.misses == 0 && counts.table_hits.empty()) return;
    if (!message.ParseFromString(frame)) return;
    message.set_hits(message.hits() + counts.hits);
    message.set_misses(message.misses() + counts.misses);
    for (const auto& [table, hits] : counts.table_hits) {
      cache::v1::TableHits& added = *message.add_table_hits();
      added.set_table_id(table);
      added.set_hits(hits);
    }
    for (const auto& [hits, key] : counts.key_hits) {
      if (std::cmp_greater_equal(message.key_hits_size(), kReportedKeysMax)) break;
      cache::v1::KeyHits& added = *message.add_key_hits();
      added.set_key(key);
      added.set_hits(hits);
    }
    frame = message.SerializeAsString();
  }

 private:
  Clock& clock_;
  const std::function<ReadCounts()> take_;
  Instant reported_;
};

class ReportingCall final : public Call {
 public:
  ReportingCall(std::shared_ptr<Call> call, std::shared_ptr<ReadReporter> reporter)
      : call_(std::move(call)), reporter_(std::move(reporter)) {}

  bool Send(std::string frame) override {
    reporter_->AddTo(frame);
    return call_->Send(std::move(frame));
  }
  void Finish(absl::Status status) override { call_->Finish(std::move(status)); }
  void Cancel() override { call_->Cancel(); }
  uint64_t queued_bytes() const override { return call_->queued_bytes(); }

 private:
  const std::shared_ptr<Call> call_;
  const std::shared_ptr<ReadReporter> reporter_;
};

class ReportingNetwork final : public Network {
 public:
  ReportingNetwork(std::unique_ptr<Network> network, std::shared_ptr<ReadReporter> reporter)
      : reporter_(std::move(reporter)), network_(std::move(network)) {}

  std::shared_ptr<Call> Start(absl::string_view address, absl::string_view method,
                              const CallOptions& options,
                              std::unique_ptr<CallHandler> handler) override {
    std::shared_ptr<Call> call = network_->Start(address, method, options, std::move(handler));
    if (method != kCacheSessionMethod && method != kCacheRelayMethod) return call;
    return std::make_shared<ReportingCall>(std::move(call), reporter_);
  }
  absl::StatusOr<std::unique_ptr<Listener>> Listen(absl::string_view address,
                                                   Service* service) override {
    return network_->Listen(address, service);
  }

 private:
  const std::shared_ptr<ReadReporter> reporter_;
  const std::unique_ptr<Network> network_;
};

}  // namespace

void TakeKeyHits(const ItemCache& cache, std::map<uint64_t, uint64_t>& by_hash,
                 ReadCounts& counts) {
  std::erase_if(by_hash, [&](const auto& each) {
    const std::optional<std::string> key = cache.KeyOfItem(each.first);
    if (key.has_value()) counts.key_hits.emplace(each.second, *key);
    return key.has_value();
  });
}

std::unique_ptr<Network> WithReadReports(std::unique_ptr<Network> network, Clock& clock,
                                         std::function<ReadCounts()> take) {
  return std::make_unique<ReportingNetwork>(std::move(network),
                                            std::make_shared<ReadReporter>(clock, std::move(take)));
}

}  // namespace ringleader::client
