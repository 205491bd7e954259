// A job is the work that one connection submits at a time, and Engine is the set of parts that
// execute it. They all belong to the executor of one loop.
#ifndef RINGLEADER_GATEWAY_REDIS_EXECUTION_JOB_H_
#define RINGLEADER_GATEWAY_REDIS_EXECUTION_JOB_H_

#include <atomic>
#include <cstdint>
#include <functional>
#include <map>
#include <memory>
#include <string>
#include <vector>

#include "common/metrics/counters.h"
#include "gateway/calls/gateway_call.h"
#include "gateway/redis/execution/declined_batches.h"
#include "gateway/redis/execution/key_forecast.h"
#include "gateway/redis/execution/outbox.h"
#include "gateway/redis/execution/script_library.h"
#include "gateway/redis/scripts/script_pool.h"
#include "gateway/redis/storage/store.h"
#include "redis/commands/command.h"
#include "ringleader/data/v1/data.pb.h"

namespace ringleader::redis {

// After a transaction with this many scripts, the next one waits briefly for as many.
inline constexpr size_t kGatheredScriptsMin = 4;
inline constexpr Duration kGatherTimeMax = std::chrono::milliseconds(10);

struct Watch {
  Version version;
  int64_t expires_ms = 0;
};
using Watches = std::map<Key, Watch>;

struct UsedKey {
  Key key;
  uint64_t item_version = 0;
  bool is_changed = false;  // these four are as in Slot
  bool is_written = false;
  bool is_read = false;
  bool was_read = false;
  std::optional<uint64_t> digest = {};  // of the value after the job, if that was read
};

// A pipeline's job takes no further command once its replies exceed this.
inline constexpr size_t kPipelineRepliesBytesMax = 1 << 20;

struct Job {
  // Either commands of a pipeline, of which any leading part may run, or those of one EXEC.
  std::vector<Request> requests;
  bool is_exec = false;
  Watches watches;
  int database = 0;
  int protocol = 2;
  std::string principal;
  Guard guard;
  Guard filter;  // decides as the guard does, but records nothing
  // By position, the replies to an EXEC's server commands and to killed scripts.
  std::map<size_t, std::string> prepared;
  bool reports_keys = false;  // fills `used`
  bool has_waited = false;    // as in Call; a leader cannot run such a job
  bool touches_keys = false;  // its keys count as used for eviction
  // Only for a blocking command: it is set when the client has closed its connection.
  flow::DepartureFlag has_left;
  // It is set when the client has waited for a reply in vain, and may repeat the commands.
  flow::DepartureFlag has_given_up;
  std::shared_ptr<gateway::GatewayCall> call;  // only a client's job has one, and waits for memory
  size_t expected_bytes = 0;                   // of its reply, if that is known to be large
  Instant submitted;
  absl::AnyInvocable<void(Job&)> done;

  // The outcome: the replies to the first `taken` requests, and the database selected after them.
  // A job that was deferred has not run at all.
  size_t taken = 0;
  bool is_deferred = false;
  std::string output;
  int final_database = 0;
  std::optional<Wait> wait;  // the last command found nothing, and its reply is that of a timeout
  std::vector<UsedKey> used;
  uint64_t grown_bytes = 0;  // its share of Keyspace::GrownBytes
  std::shared_ptr<const data::v1::Timing>
      timing;            // of its last request to a node, if that was slow
  Duration queueing{0};  // of that request, also if it was fast
  absl::Status outage;   // if it is not OK, the output is not for a client

  bool runs_alone() const { return !watches.empty() || reports_keys; }
  bool is_of_scripts() const {
    return !is_exec && !requests.empty() && requests[0].command->Has(kScript);
  }
  // Discards the outcome of an earlier attempt.
  void ClearOutput() {
    output.capacity() > gateway::CallMemory::kSmallBytesMax ? std::string().swap(output)
                                                            : output.clear();
    wait.reset();
    outage = absl::OkStatus();
    final_database = database;
  }
  // Prepares the output for the replies of the taken requests.
  void BeginOutput() {
    ClearOutput();
    if (is_exec) ReplyWriter(output, protocol).Array(taken);
  }
};
using JobPtr = std::shared_ptr<Job>;

// Returns the clients of the jobs that are still to be executed.
inline flow::Callers CallersOf(const std::vector<JobPtr>& jobs) {
  flow::Callers callers;
  for (const JobPtr& job : jobs) {
    if (job->outage.ok()) callers.Add(job->has_given_up);
  }
  return callers;
}

// Any thread may read these.
struct EngineCounters {
  StripedCounter hits;
  StripedCounter misses;
  StripedCounter conflicts;
  StripedCounter evicted;
  StripedCounter delayed_writes;
};

struct Engine {
  Executor& executor;
  Clock& clock;
  Random& random;
  Databases& databases;
  Store& store;
  ScriptLibrary& library;
  ScriptPool& scripts;
  EngineCounters& counters;
  // Learns of every transaction that has succeeded.
  std::function<void(Keyspace&)> committed;
  DeclinedBatches declined = {};   // by leaders
  DeclinedBatches contended = {};  // their optimistic attempt met a conflict
  DeclinedBatches listing = {};    // scripts that have listed keys
  KeyForecast forecast = {};
  Outbox outbox{store};
};

// Checks the caller's rights to a command that names its keys, and that the database has room.
inline absl::Status Admit(const Request& request, int database, const Guard& guard,
                          const Databases& databases) {
  if (request.command->Has(kScript)) return Check(guard, Action::kScript, database, nullptr);
  RETURN_IF_ERROR(AuthorizeKeys(request, database, guard));
  return request.command->Has(kMayGrow) ? databases.CheckRoom(database) : absl::OkStatus();
}

}  // namespace ringleader::redis

#endif  // RINGLEADER_GATEWAY_REDIS_EXECUTION_JOB_H_
