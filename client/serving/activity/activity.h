// Activity holds one server's data for `ringctl top` and `ringctl slow`
// (docs/operations/diagnosis.md). A request is counted where it enters the cluster, so cache hits
// count and nothing counts twice.
//
// Requests are sampled. In each period, the first ones of a thread all count; then the share falls
// to one in kSampleWeightMax. A request outside the sample costs one atomic addition.
//
// Thread-safe.
#ifndef RINGLEADER_CLIENT_SERVING_ACTIVITY_ACTIVITY_H_
#define RINGLEADER_CLIENT_SERVING_ACTIVITY_ACTIVITY_H_

#include <array>
#include <atomic>
#include <deque>
#include <string>
#include <vector>

#include "absl/functional/any_invocable.h"
#include "client/protocol/timing.h"
#include "client/serving/activity/subjects.h"
#include "client/serving/activity/table_metrics.h"
#include "client/serving/activity/top_sketch.h"
#include "common/base/mutex.h"
#include "common/metrics/counters.h"
#include "ringleader/coordinator/v1/inspection.pb.h"

namespace ringleader::serving {

class Activity {
 public:
  static constexpr Duration kTopPeriod = std::chrono::seconds(10);
  static constexpr Duration kTopKept = 3 * kTopPeriod;
  static constexpr uint64_t kSampleWeightMax = 128;
  static constexpr Duration kSlowPeriod = std::chrono::minutes(1);
  static constexpr Duration kSlowKept = 15 * kSlowPeriod;
  static constexpr size_t kSlowPerPeriod = 32;

  using Respond = absl::AnyInvocable<void(data::v1::Response&&)>;

  // The clock outlives the object.
  explicit Activity(const Clock& clock) : clock_(clock) {}

  void ApplyMap(const coordinator::v1::MapUpdate& update);

  // Returns the number of requests for which the current one stands, or 0 if it is not sampled.
  uint64_t Sample();
  void Count(data::v1::Subject subject, const TopSketch::Counts& counts);
  // Counts hits that an application reports. It reports those of a table and of its keys
  // separately.
  void CountCached(const data::v1::Subject& subject, uint64_t hits);
  // Samples and counts a request. It may wrap `respond`, unless that is null, to see a refusal.
  void Observe(const data::v1::Request& request, Respond* respond);

  // Returns whether AddSlow would keep a request of this duration.
  bool IsSlow(Duration elapsed) {
    return elapsed >= client::kSlowRequestMin && IsAmongSlowest(elapsed);
  }
  // Sets the time and the duration of `request`, and keeps it if it is among the slowest of its
  // period.
  void AddSlow(Duration elapsed, coordinator::v1::SlowRequest request);
  // Serves as DataServerOptions::on_slow.
  void AddSlowGrpc(size_t operation, Duration elapsed, const data::v1::Response& response);

  // Records that the requests of a table exceed this server's capacity now.
  void NoteOverload(std::string table);
  // Returns that table for a few seconds afterwards, and otherwise an empty string.
  std::string OverloadedBy();
  // Writes that table, and the metrics of each table.
  void Collect(MetricSink& sink);

  coordinator::v1::ActivityReport Report(const coordinator::v1::InspectRequest& request);
  Subjects& subjects() { return subjects_; }
  TableMetrics& tables() { return tables_; }
  const Clock& clock() const { return clock_; }

 private:
  struct alignas(kCacheLineBytes) Sampler {
    std::atomic<uint64_t> seen{0};
    std::atomic<uint64_t> period_start{0};  // the value of `seen` then
  };
  struct TopPeriod {
    Instant began;
    TopSketch tables = {};
    TopSketch keys = {};
  };
  struct SlowPeriod {
    Instant began;
    std::vector<coordinator::v1::SlowRequest> requests = {};  // the slowest first
  };

  bool IsAmongSlowest(Duration elapsed);
  // Drops old periods, and makes the last ones current.
  void Advance() ABSL_EXCLUSIVE_LOCKS_REQUIRED(mutex_);

  std::array<Sampler, kStripes> samplers_;
  const Clock& clock_;
  Subjects subjects_;
  TableMetrics tables_;
  Mutex mutex_;
  std::deque<TopPeriod> top_ ABSL_GUARDED_BY(mutex_);
  std::deque<SlowPeriod> slow_ ABSL_GUARDED_BY(mutex_);
  std::string overloaded_by_ ABSL_GUARDED_BY(mutex_);
  Instant overloaded_ ABSL_GUARDED_BY(mutex_);
};

inline constexpr uint32_t kActivityRowsMax = 100;

// Sums the rows of equal subjects, applies the request's filters and order, and keeps `rows_max` of
// each list.
void Condense(const coordinator::v1::InspectRequest& request, uint32_t rows_max,
              coordinator::v1::ActivityReport& report);

}  // namespace ringleader::serving

#endif  // RINGLEADER_CLIENT_SERVING_ACTIVITY_ACTIVITY_H_
