// LockLine reads and writes the line of one lock and its places (lock_records.h). Each write has a
// fixed size, whatever the number of waiters. lock_queue.h explains when a waiter makes them.
//
// Thread-safe. A copy keeps the client alive.
#ifndef RINGLEADER_CLIENT_KEY_VALUE_LOCKS_LOCK_LINE_H_
#define RINGLEADER_CLIENT_KEY_VALUE_LOCKS_LOCK_LINE_H_

#include <cstdint>
#include <memory>
#include <optional>
#include <string>
#include <vector>

#include "client/key_value/key_value_runtime.h"
#include "client/key_value/locks/lock_records.h"
#include "client/key_value/opened_table.h"
#include "ringleader/table.h"

namespace ringleader::key_value {

class LockLine {
 public:
  using Written = Future<OpenedTable::Written>;
  struct View {
    std::optional<LineRecord> line;
    std::vector<PlaceRecord> places;  // by ticket; a ticket that has been given up has none
  };

  LockLine(Runtime& runtime, OpenedTable table, absl::string_view name);

  // Reads the line, and the places of `count` tickets from `first` on. The items may be from
  // different moments. No read takes a lease, which would delay the next write.
  Future<absl::StatusOr<View>> Read(uint64_t first, uint64_t count) const;

  // Returns the line, whose last ticket is the new one. Its cutoff is left out.
  Future<absl::StatusOr<LineRecord>> IssueTicket() const;
  Written WritePlace(const PlaceRecord& place) const;
  // Fails with kConditionFailed if another claim has written the place.
  Future<absl::Status> RemovePlace(uint64_t ticket, uint64_t claim) const;

  // These fail with kConditionFailed if the line has changed so that they no longer apply.
  // Widens or creates the line, so that it contains a ticket that it has issued before.
  Written Readmit(const std::optional<LineRecord>& line, uint64_t ticket) const;
  // Shows that the first waiter lives.
  Written Beat(uint64_t ticket) const;
  // Declares all places dead that have not been written since the line's last beat.
  Written CutOff(const LineRecord& line) const;

  // If it is the turn of `ticket`, passes that to the next live place and rings its bell, or
  // deletes the line. The place of `ticket` counts as gone if it has this claim, or if no claim is
  // given. After a failure, the waiters find the line stalled and repeat this.
  Future<absl::Status> PassTurn(uint64_t ticket, std::optional<uint64_t> claim) const;
  Written Ring(uint64_t waiter) const;

  const OpenedTable& table() const { return table_; }
  const std::string& name() const { return name_; }
  int64_t now_ms() const { return runtime_->clock().WallMicros() / 1000; }

 private:
  static Future<absl::Status> FindSuccessor(LockLine line, uint64_t ticket,
                                            std::optional<uint64_t> claim);
  Future<absl::Status> MoveTurn(const LineRecord& line, uint64_t ticket) const;
  Future<absl::Status> Erase(const Attributes& key, const std::string& attributes,
                             const std::string& condition, const Attributes& values) const;

  std::shared_ptr<Runtime> runtime_;
  OpenedTable table_;
  std::string name_;
};

}  // namespace ringleader::key_value

#endif  // RINGLEADER_CLIENT_KEY_VALUE_LOCKS_LOCK_LINE_H_
