#include "gateway/redis/execution/leader_batch.h"

#include <algorithm>
#include <utility>

#include "common/base/crc32c.h"
#include "redis/items/batch.h"
#include "ringleader/data/v1/redis.pb.h"

namespace ringleader::redis {
namespace {

// Jobs that only read, or only overwrite, take one trip anyway.
bool SuitLeader(const std::vector<JobPtr>& jobs) {
  size_t commands = 0;
  size_t bytes = 0;
  bool reads = !jobs.front()->watches.empty();
  bool writes = false;
  for (const JobPtr& job : jobs) {
    commands += job->requests.size();
    if (commands > kBatchCommandsMax || job->database >= kDatabases || job->reports_keys ||
        job->has_waited)
      return false;
    for (const Request& request : job->requests) {
      bytes += BytesOf(request.arguments);
      reads |= !request.IsBlind();
      writes |= request.command->Has(kWrites);
    }
  }
  return reads && writes && bytes <= kBatchBytesMax &&
         std::ranges::all_of(
             jobs, [](const JobPtr& job) { return std::ranges::all_of(job->requests, FitsBatch); });
}

// The caller's rights may have changed since the commands of an EXEC were queued.
bool AreAdmitted(const std::vector<JobPtr>& jobs, const Databases& databases) {
  return std::ranges::all_of(jobs, [&databases](const JobPtr& job) {
    return !job->is_exec || std::ranges::all_of(job->requests, [&](const Request& request) {
      return Admit(request, job->database, job->guard, databases).ok();
    });
  });
}

// Such a pop depends only on its first list unless that is empty, and then the leader declines it.
// The other lists are usually in other partitions.
bool PopsFromSeveral(const JobPtr& job) {
  if (job->is_exec || job->requests.size() != 1) return false;
  const Request& request = job->requests[0];
  return (request.command->name == "blpop" || request.command->name == "brpop") &&
         request.arguments.size() > 3;
}

Keyspace::Slots KeysOfJobs(const std::vector<JobPtr>& jobs, bool narrows_pops) {
  Keyspace::Slots keys;
  for (const JobPtr& job : jobs) {
    for (const auto& [key, watch] : job->watches) keys[key].version = watch.version;
    for (const Request& request : job->requests) {
      for (const size_t at : request.KeyArguments()) {
        keys.try_emplace({job->database, request.arguments[at]});
        if (narrows_pops && PopsFromSeveral(job)) break;
      }
    }
  }
  return keys;
}

data::v1::RedisBatch BatchOfJobs(const std::vector<JobPtr>& jobs, bool narrows_pops) {
  data::v1::RedisBatch batch;
  for (const JobPtr& job : jobs) {
    data::v1::RedisBatch::Job& sent = *batch.add_jobs();
    sent.set_is_resp3(job->protocol == 3);
    for (const Request& request : job->requests)
      sent.add_commands()->mutable_arguments()->Add(request.arguments.begin(),
                                                    request.arguments.end());
    if (narrows_pops && PopsFromSeveral(job)) {
      auto& arguments = *sent.mutable_commands(0)->mutable_arguments();
      arguments.DeleteSubrange(2, arguments.size() - 3);
    }
  }
  return batch;
}

void TakeOutcome(Engine& engine, const std::vector<JobPtr>& jobs, const Keyspace::Slots& keys,
                 const data::v1::RedisOutcome& outcome) {
  CHECK(std::cmp_equal(outcome.replies_size(), jobs.size()));
  for (int i = 0; i < outcome.replies_size(); ++i) {
    jobs[i]->BeginOutput();
    jobs[i]->output += outcome.replies(i);
    jobs[i]->grown_bytes = outcome.grown_bytes() / jobs.size();
  }
  engine.counters.hits.Add(outcome.hits());
  engine.counters.misses.Add(outcome.misses());
  // The listeners of commits need only the keys.
  Keyspace used;
  for (const auto& [key, slot] : keys) used.Add(key, {.is_changed = outcome.wakes_waiters()});
  engine.committed(used);
  if (std::ranges::none_of(jobs, &Job::touches_keys)) return;
  for (const auto& [key, slot] : keys) engine.store.shared().NoteUse(key);
}

}  // namespace

void RunAtLeader(Engine& engine, const std::vector<JobPtr>& jobs, Callback<bool> done) {
  if (!SuitLeader(jobs)) return done(false);
  const auto pop = std::ranges::find_if(jobs, PopsFromSeveral);
  const uint32_t pop_shape =
      pop == jobs.end() ? 0 : HashOf({(*pop)->database, (*pop)->requests[0].arguments[1]});
  const bool narrows = pop != jobs.end() && !engine.declined.Skips(pop_shape);
  const auto keys = std::make_shared<Keyspace::Slots>(KeysOfJobs(jobs, narrows));
  if (keys->empty() || keys->size() > kBatchKeysMax ||
      keys->begin()->first.database != keys->rbegin()->first.database) {
    return done(false);
  }
  const Command& first = *jobs.front()->requests.front().command;
  uint32_t shape = crc32c::Value(first.name);
  for (const auto& [key, slot] : *keys) shape += HashOf(key);
  if (engine.declined.Skips(shape) || !AreAdmitted(jobs, engine.databases)) return done(false);
  engine.store.SendBatch(
      *keys, BatchOfJobs(jobs, narrows), CallersOf(jobs),
      [&engine, &jobs, &first, keys, shape, narrows, pop_shape,
       then = std::move(done)](const absl::StatusOr<data::v1::RedisOutcome>& outcome) mutable {
        if (!outcome.ok()) return then(outcome.status());
        const bool has_run = !outcome->replies().empty();
        if (has_run) TakeOutcome(engine, jobs, *keys, *outcome);
        // A command that had to wait will probably find an element next time.
        if (!has_run && !first.Has(kBlocks)) engine.declined.Note(shape);
        if (!has_run && narrows) engine.declined.Note(pop_shape);
        then(has_run);
      });
}

}  // namespace ringleader::redis
