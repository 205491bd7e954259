#include "replication/runtime/log_scrubber.h"

#include "absl/strings/str_cat.h"
#include "common/base/logging.h"
#include "replication/raft/configuration.h"

namespace ringleader::replication {

void ScrubCounters::Collect(MetricSink& sink) const {
  const absl::string_view bytes = "Bytes that the scrub has read back.";
  sink.Counter("ringleader_scrub_bytes_total", bytes, log_bytes, {{"of", "log"}});
  sink.Counter("ringleader_scrub_bytes_total", bytes, table_bytes, {{"of", "tables"}});
  const absl::string_view problems =
      "Damage that the scrub found in the log (block, entry) and in databases (file). Each is "
      "repaired.";
  sink.Counter("ringleader_scrub_problems_total", problems, bad_blocks, {{"what", "block"}});
  sink.Counter("ringleader_scrub_problems_total", problems, bad_entries, {{"what", "entry"}});
  sink.Counter("ringleader_scrub_problems_total", problems, bad_files, {{"what", "file"}});
  sink.Counter("ringleader_scrub_passes_total", "Times that the scrub has read everything.",
               static_cast<double>(passes.load()));
  sink.Gauge("ringleader_scrub_last_pass_timestamp_seconds",
             "When the scrub last had read everything, since 1970; 0: not since the start.",
             static_cast<double>(last_pass_us.load()) / 1e6);
}

void LogScrubber::Read(const Done& done, uint64_t after) {
  const absl::StatusOr<LogScrub> read = runtime_.ScrubLog(after);
  if (!read.ok()) {
    LogWarning("scrub: the log can't be read: ", read.status().ToString());
    return done(false);
  }
  counters_.log_bytes.Add(read->bytes);
  counters_.bad_blocks.Add(read->bad_blocks);
  counters_.bad_entries.Add(read->bad_entries);
  if (read->bad_blocks + read->bad_entries > 0) {
    LogError("scrub: a segment of the log has ", read->bad_blocks, " bad or missing blocks, and ",
             read->bad_entries, " entries of it can't be read; it will be rewritten");
  }
  for (const GroupId group : read->groups) {
    if (repairing_.insert(group).second) FlushAway(group);
  }
  if (read->segment == 0) return done(true);
  executor_.PostAfter(pace_(read->bytes),
                      [this, done, segment = read->segment] { Read(done, segment); });
}

void LogScrubber::FlushAway(GroupId group) {
  if (const auto replica = runtime_.Find(group)) replica->FlushAndCompact();
  executor_.PostAfter(flush_within_, [this, group] { CheckRepaired(group); });
}

// A replica is not reopened for an applied entry, whose effects may be only in its memory. Nor is
// an only voter, which has no peer to supply the entry.
void LogScrubber::CheckRepaired(GroupId group) {
  const auto state = runtime_.log().Group(group);
  const auto replica = runtime_.Find(group);
  if (!state.has_value() || state->destroyed || state->damage.empty() || replica == nullptr) {
    repairing_.erase(group);
    return;
  }
  const ReplicaView view = replica->view();
  const bool is_applied = state->damage.back().last <= view.applied;
  if (is_applied || AllVoters(view.configuration).size() < 2) return FlushAway(group);
  repairing_.erase(group);
  runtime_.ReopenReplica(
      group, state->creation.replica,
      absl::DataLossError(absl::StrCat("the scrub found that log entry ",
                                       state->damage.front().first, " can't be read")));
}

}  // namespace ringleader::replication
