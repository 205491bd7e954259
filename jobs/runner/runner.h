// Runner runs all kinds of job: backups, triggers and replication (jobs/runner.md).
// Every coordinator is a worker. The metadata leader also has one Supervisor for each kind, which
// owns that kind's records, answers its calls and creates its assignments.
//
// Threads: Runner's methods may be called on any thread, and only its destructor blocks. Everything
// else belongs to the runtime's executor.
#ifndef RINGLEADER_JOBS_RUNNER_RUNNER_H_
#define RINGLEADER_JOBS_RUNNER_RUNNER_H_

#include <functional>
#include <map>
#include <memory>
#include <optional>
#include <string>
#include <vector>

#include "common/metrics/metrics.h"
#include "jobs/runner/dispatcher.h"

namespace ringleader::jobs {

// The alarms and metrics of one kind. The functions run on any thread.
struct Summary {
  std::vector<std::string> warnings = {};
  std::function<void(MetricSink&)> collect = [](MetricSink&) {};
  // If it is set, it replaces `warnings` at each request.
  std::function<std::vector<std::string>()> find_warnings = nullptr;
  std::string alarm = {};  // why no job runs; it makes the cluster unhealthy
};

// Clearance keeps the triggers and the replication of a copy from running. The supervisor of the
// backups gives the verdict, because the backup location shows whether the cluster is a copy.
class Clearance {
 public:
  explicit Clearance(const async::Loop& loop) : decided_(loop) {}

  // An empty `obstacle` lets the jobs run.
  void Set(std::string obstacle);
  // Returns the obstacle as UNAVAILABLE. It waits for the first verdict of a term only briefly, so
  // that a location which hangs stops nothing else.
  async::Task<absl::Status> Await();

 private:
  std::optional<std::string> obstacle_;
  async::Signal decided_;
};

// Term is a supervisor's access to the cluster, under one fence.
struct Term {
  Runtime& runtime;
  Dispatcher& dispatcher;
  Clearance& clearance;
  MetadataPort& metadata;
  Fence fence;
  std::function<void(Summary)> publish;

  // Returns UNAVAILABLE unless the fence is current and the jobs have their clearance. A supervisor
  // with assignments reads the partitions at least once a second, which renews their leases.
  async::Task<absl::StatusOr<ClusterView>> Read(ViewQuery query) const;
  async::Task<absl::StatusOr<ClusterView>> ReadWithoutClearance(ViewQuery query) const;
  async::Future<absl::StatusOr<ChangeResult>> Commit(v1::ChangeJobs change) const;
};

// A supervisor lives for one term. For Runner::Call it also has the types Request and Response, the
// constant kKind, and a coroutine Answer(method, request) that returns a StatusOr<Response>.
class Supervisor {
 public:
  virtual ~Supervisor() = default;
};

struct Kind {
  v1::JobInfo::Kind kind;
  std::function<std::unique_ptr<Supervisor>(Term)> supervise;
  StartWork start = nullptr;  // null: the supervisor does the work itself
  Summary idle = {};          // until a supervisor publishes its own
};

// UNKNOWN means that the call may have had its effect.
v1::Outcome OutcomeOf(const absl::Status& status);

template <typename Response>
Response RefusalOf(const absl::Status& status) {
  Response response;
  *response.mutable_outcome() = OutcomeOf(status);
  return response;
}

class Runner {
 public:
  template <typename Response>
  using Done = std::function<void(const Response&)>;

  // `metadata` must outlive the object.
  Runner(std::vector<Kind> kinds, std::vector<std::string> coordinators, MetadataPort& metadata,
         Network& network, Threads& threads, Clock& clock, Random random);
  ~Runner() { runtime_.Stop(); }

  void SetFence(Fence fence);
  template <typename Service>
  void Call(std::string method, typename Service::Request request,
            Done<typename Service::Response> done) {
    runtime_.loop().Post([this, name = std::move(method), asked = std::move(request),
                          reply = std::move(done)]() mutable {
      if (leading_ == nullptr || !leading_->supervisors.contains(Service::kKind))
        return reply(RefusalOf<typename Service::Response>(NotLeading()));
      auto& service = static_cast<Service&>(*leading_->supervisors.at(Service::kKind));
      leading_->calls.Spawn(
          Reply(service.Answer(std::move(name), std::move(asked)), std::move(reply)));
    });
  }
  void Assign(v1::AssignRequest request, Done<absl::StatusOr<v1::AssignResponse>> done);
  // Only the metadata leader has alarms.
  std::vector<std::string> Warnings() const;
  // Returns why no job runs, or an empty string.
  std::string Alarm() const;
  void Collect(MetricSink& sink) const;

 private:
  struct Leading {
    Leading(Runtime& runtime, Worker& own, uint64_t term)
        : dispatcher(runtime, own, term), clearance(runtime.loop()) {}
    Dispatcher dispatcher;
    Clearance clearance;
    std::map<v1::JobInfo::Kind, std::unique_ptr<Supervisor>> supervisors;
    async::Scope calls;
  };

  // Answers at its destruction, so a call that the end of the term cancels is answered too.
  template <typename Response>
  struct OpenCall {
    ~OpenCall() { done(result.ok() ? *std::move(result) : RefusalOf<Response>(result.status())); }
    Done<Response> done;
    absl::StatusOr<Response> result = absl::UnknownError("the metadata leader has changed");
  };

  template <typename Response>
  static async::Task<> Reply(async::Task<absl::StatusOr<Response>> answer, Done<Response> done) {
    OpenCall<Response> call;
    call.done = std::move(done);
    absl::StatusOr<Response> result = co_await answer;
    call.result = std::move(result);
  }

  absl::Status NotLeading() const;
  void BeginTerm(Fence fence);
  void Publish(v1::JobInfo::Kind kind, Summary summary);

  mutable Mutex mutex_;
  Fence posted_fence_ ABSL_GUARDED_BY(mutex_);
  std::map<v1::JobInfo::Kind, Summary> summaries_ ABSL_GUARDED_BY(mutex_);

  MetadataPort& metadata_;
  Runtime runtime_;
  const std::vector<Kind> kinds_;
  Worker worker_;
  Fence fence_;
  std::unique_ptr<Leading> leading_;  // null unless the fence is current
};

}  // namespace ringleader::jobs

#endif  // RINGLEADER_JOBS_RUNNER_RUNNER_H_
