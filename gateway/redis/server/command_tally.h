// CommandTally adds the commands of one connection to the gateway's counters: their calls, their
// time and their errors. Commands with keys also count for their database.
//
// Threads: the executor of the connection's loop.
#ifndef RINGLEADER_GATEWAY_REDIS_SERVER_COMMAND_TALLY_H_
#define RINGLEADER_GATEWAY_REDIS_SERVER_COMMAND_TALLY_H_

#include <vector>

#include "gateway/redis/server/client_state.h"

namespace ringleader::redis {

inline bool HasKeys(const Command& command) {
  return command.keys.first + command.keys.count_at != 0 || command.Has(kOtherKeys | kBlocks);
}

class CommandTally {
 public:
  CommandTally(ServerCounters& counters, const ClientState& client)
      : counters_(counters), client_(client) {}

  // Names the command to which the next error belongs. It is null if it is unknown.
  void Begin(const Command* command) {
    current_ = command;
    has_run_ = false;
  }
  // Counts a call. RecordLatency adds its time, unless it goes on to wait for another client.
  void Count(const Command& command, bool is_timed = true);
  // Counts the current command as failed if it was counted, and otherwise as rejected.
  void NoteError(absl::string_view message);
  // Counts the errors among the replies to the job's requests.
  void NoteErrorsOf(const Job& job);
  // Counts the current command, or those of the job, as ended by an outage without a reply.
  void NoteOutage();
  void NoteOutageOf(const Job& job);
  // Takes the time that the calls since the last one have taken together.
  void RecordLatency(Duration elapsed);
  bool has_untimed_calls() const { return !untimed_.empty() || !uses_.empty(); }

 private:
  // A command whose database has not counted it yet.
  struct Use {
    const Command* command;
    int database;
    serving::TableResult result = serving::TableResult::kOk;
  };

  // Sets the result of the current command.
  void Fail(serving::TableResult result);
  CommandCounts& CountsOf(const Command& command) {
    return counters_.commands[&command - AllCommands().data()];
  }

  ServerCounters& counters_;
  const ClientState& client_;
  const Command* current_ = nullptr;
  bool has_run_ = false;
  std::vector<const Command*> untimed_;
  std::vector<Use> uses_;
};

}  // namespace ringleader::redis

#endif  // RINGLEADER_GATEWAY_REDIS_SERVER_COMMAND_TALLY_H_
