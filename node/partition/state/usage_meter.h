// UsageMeter measures the size and the load of one replica, and finds the token at which a split
// would halve either of them.
//
// Threads: the replica's applier.
#ifndef RINGLEADER_NODE_PARTITION_STATE_USAGE_METER_H_
#define RINGLEADER_NODE_PARTITION_STATE_USAGE_METER_H_

#include <cstdint>
#include <optional>
#include <vector>

#include "node/partition/state/admitted_requests.h"

namespace ringleader {

class UsageMeter {
 public:
  explicit UsageMeter(const ReplicaContext& context)
      : context_(context), measured_(context.Now()) {}

  void Count(const data::v1::Request& request, bool is_write);
  // Gives a query or a scan as much weight in the median of the load as reading `bytes` has cost.
  void CountPage(const data::v1::Request& request, uint64_t bytes);
  // Adds time on the applier, and time that requests have waited for the disk.
  void AddTimes(Duration busy, Duration parked);
  // Publishes the figures in the registry every few seconds.
  void Maintain(const Instant& now, bool leads);

  // Both return the first token of the upper half, or nothing if one half would be too small.
  std::optional<model::Token> MedianOfBytes() const;
  std::optional<model::Token> MedianOfLoad() const;

 private:
  void Sample(const data::v1::Request& request, uint64_t copies);
  std::optional<model::Token> TokenOf(const data::v1::Request& request) const;
  uint64_t ItemBytes(const std::vector<uint64_t>& ids, const model::TokenRange& tokens) const;
  void MeasureOwnBytes(const Instant& now);
  void MeasureKinds();

  const ReplicaContext context_;
  Instant measured_;
  const Instant opened_ = measured_;
  uint64_t reads_ = 0;  // since then
  uint64_t writes_ = 0;
  Duration busy_{0};
  Duration parked_{0};
  bool has_lagged_ = false;
  size_t sampled_ = 0;
  uint64_t requests_ = 0;  // ever
  uint64_t unsampled_page_bytes_ = 0;
  std::vector<model::Token> samples_;
  size_t next_sample_ = 0;
  Registry::Usage usage_;
  uint64_t judged_bytes_ = 0;  // the size at which the median of the bytes was last sought
  bool has_foreign_bytes_ = true;
};

}  // namespace ringleader

#endif  // RINGLEADER_NODE_PARTITION_STATE_USAGE_METER_H_
