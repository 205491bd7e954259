// Restores is an operator who uses the job runner through its calls while faults go on: it keeps
// histories of the bank and the ledger, takes backups, and starts and cancels restores. It checks
// that
//   - every accepted job ends, and no fault makes one fail,
//   - every time that was reported as restorable restores exactly,
//   - a backup and a restore of `latest` hold every write that was acknowledged before the call,
//   - a restore to a time of day is exact or is refused,
//   - an export (cluster_exports.h) is exact too, and leaves no job and no archive behind,
//   - a location that stalls, is swapped or loses a file raises an alarm.
#ifndef RINGLEADER_TESTS_SIMULATION_CLUSTER_CLUSTER_RESTORES_H_
#define RINGLEADER_TESTS_SIMULATION_CLUSTER_CLUSTER_RESTORES_H_

#include <functional>
#include <map>
#include <memory>
#include <optional>
#include <string>
#include <vector>

#include "common/net/unary_client.h"
#include "tests/simulation/cluster/cluster_job_faults.h"
#include "tests/simulation/cluster/workloads/cluster_exports.h"
#include "tests/simulation/cluster/workloads/cluster_ledger.h"

namespace ringleader::simulation {

class Restores {
 public:
  Restores(ClusterWorld& world, Bank& bank)
      : world_(world), bank_(bank), ledger_(world), faults_(world) {}

  // Waits. Returns false, and the reason in `why_not`, if the ledger cannot be used yet.
  bool CreateTable(std::string* why_not);
  // These do nothing without that table.
  void Start(bool may_jump_all_clocks);
  void Stop();
  // Waits. The bank must have passed its own check. Returns false while the cluster has not caught
  // up. Reports wrong results to the world.
  bool Check(bool one_clock_jumped, std::string* why_not);

  std::map<std::string, uint64_t> counts() const;

 private:
  using Request = coordinator::v1::BackupRequest;
  using Response = coordinator::v1::BackupResponse;

  // A state that can be restored, and what it must hold.
  struct Point {
    std::string table;
    std::string backup = {};
    int64_t time_us = 0;            // of the bank's changes; 0: any, if it is consistent
    int64_t through_us = 0;         // the true time through which the ledger is complete
    int64_t before_us = INT64_MAX;  // and after which it has nothing
    bool is_time_of_day = false;    // it may be refused, and is as exact as the clocks
  };
  struct Restore {
    Point point;
    std::string job = {};
    std::string target = {};
    bool may_be_canceled = false;
  };

  void Operate();
  void Send(absl::string_view method, Request request,
            std::function<void(const Response&)> accepted);
  void TakeWindow(const std::string& table, const Response& response);
  static Point TimeOfDay(const std::string& table, int64_t time_us);
  void DrawLastPoints();
  Point DrawPoint(const std::string& table);
  Request RequestFor(const Point& point);
  absl::StatusOr<Response> Ask(absl::string_view method, const Request& request);

  absl::Status AwaitJobs();
  absl::Status StartLastRestores();
  // Returns a complaint unless the items are those of the point.
  std::string Mismatch(const Point& point, const Bank::Items& items, bool one_clock_jumped) const;
  absl::Status CompareExports();
  absl::Status CompareRestores(bool one_clock_jumped);
  absl::Status CheckAlarm();
  absl::Status LoseFile();
  void Wrong(const std::string& what) { world_.Violation("jobs: " + what); }

  ClusterWorld& world_;
  Bank& bank_;
  Ledger ledger_;
  JobFaults faults_;
  std::optional<Random> random_;
  std::unique_ptr<SimulatedThreads> threads_;
  std::unique_ptr<Executor> executor_;
  std::unique_ptr<Network> network_;
  std::unique_ptr<UnaryClient> calls_;
  std::optional<Exports> exports_;
  bool is_started_ = false;
  bool is_stopped_ = false;
  int64_t began_us_ = 0;
  std::map<std::string, bool> is_recorded_;  // by table
  std::vector<Point> promises_;
  std::vector<Point> last_points_;  // that are still to be restored after healing
  std::vector<Restore> restores_;   // that are not compared yet
  bool has_last_points_ = false;
  bool has_checked_alarm_ = false;
  int requested_restores_ = 0;
  int requested_backups_ = 0;
  std::map<std::string, uint64_t> counts_;
};

// Short periods and small files make every path of the jobs common.
backup::JobLimits DrawJobLimits(Random& random);

}  // namespace ringleader::simulation

#endif  // RINGLEADER_TESTS_SIMULATION_CLUSTER_CLUSTER_RESTORES_H_
