// BulkRecord is what the cluster knows of an unfinished bulk change. It is kept in the ordinary
// table ringleader-bulk-changes, whose keys are the strings `table` and `change`. This is a stored
// format, to which attributes may only be added:
//
//   change = ID                the attributes of BulkProgress, and `version`, which is 1
//   change = ID                after the end of a change with a list: no `statement`, and `expires`
//   change = ID/SESSION/OFFSET `keys`, the encoded keys from that place in the list on
//
// Each command numbers its writes of the progress from a random `revision`. A write requires that
// the stored revision is the one that the command has read, or one of its own. A command that has
// lost its change to another one therefore cannot begin another wave. One that has waited at its
// question also notices a change that has begun and ended meanwhile.
//
// Methods block. Thread-compatible.
#ifndef RINGLEADER_CTL_REPAIR_BULK_RECORD_H_
#define RINGLEADER_CTL_REPAIR_BULK_RECORD_H_

#include <cstdint>
#include <optional>
#include <string>
#include <utility>
#include <vector>

#include "client/connection/connection.h"
#include "jobs/formats/scratch_file.h"

namespace ringleader::ctl {

inline constexpr const char* kBulkChangesTable = "ringleader-bulk-changes";

// The states of the writes of a round.
inline constexpr char kWriteUnsent = 'n';  // or certainly not applied
inline constexpr char kWriteOpen = '?';    // it may have been applied
inline constexpr char kWriteEnded = '-';

struct BulkProgress {
  std::string table;
  std::string change;
  std::string statement;  // for people
  std::string identity;   // of the cluster, the table, and the statement with its parameters
  std::string save_path;  // absolute; empty: the old items are not saved
  uint64_t began_s = 0;   // by the cluster's clock, like the other times
  uint64_t updated_s = 0;
  uint64_t running = 0;  // 0: its command has stopped in order
  uint64_t revision = 0;

  uint64_t matched = 0;
  uint64_t changed = 0;
  uint64_t skipped = 0;  // their condition no longer held
  uint64_t failed = 0;
  uint64_t unknown = 0;

  // The round is the keys that are being written. It has one of the states above for each.
  uint64_t offset = 0;  // the number of keys before it
  std::string round;
  // These determine the write sessions and sequence numbers of the open writes.
  uint64_t session = 0;  // random, below 2^52
  uint64_t wave = 0;     // 0: nothing was sent, and the list may be incomplete
  uint64_t sent_s = 0;   // when the wave was first sent
  std::string sender;    // its access key id, because sessions belong to a principal

  uint64_t ended() const { return changed + skipped + failed + unknown; }
};

std::string AbandonCommand(const BulkProgress& progress);

class BulkRecord {
 public:
  // `connection` must outlive the object.
  BulkRecord(client::Connection& connection, std::string table, std::string change);

  // Returns the unfinished changes of all tables.
  static absl::StatusOr<std::vector<BulkProgress>> List(client::Connection& connection);

  // Returns the unfinished change, if there is one. The next Write requires that it is unchanged.
  absl::StatusOr<std::optional<BulkProgress>> Read();
  // Creates the table if Read has missed it. Returns kConflict if another command has written or
  // removed the record since the last Read or Write. It may be repeated after any other error.
  absl::Status Write(BulkProgress progress, bool is_running);
  // Marks the change as finished.
  absl::Status Finish();
  // With `is_forced`, it also removes the record of another command, which then stops.
  absl::Status Remove(bool is_forced = false);

  // These wait out an outage. LoadKeys appends the keys from the progress's offset on.
  absl::Status StoreKeys(const BulkProgress& progress, records::ScratchFile& keys);
  absl::Status LoadKeys(const BulkProgress& progress, records::ScratchFile& keys);
  // Removes the lists of all sessions. It may be repeated after an error.
  absl::Status RemoveKeys();

 private:
  Item KeyOf(const std::string& change) const;
  WriteOptions IfUnchanged() const;
  absl::Status Put(Item item);

  client::Connection& connection_;
  const std::string table_;
  const std::string change_;
  bool has_table_ = false;
  std::optional<uint64_t> read_revision_;  // until the first Write has succeeded; 0: no record
  const uint64_t first_revision_;
  uint64_t revision_ = first_revision_;  // of the next write
};

}  // namespace ringleader::ctl

#endif  // RINGLEADER_CTL_REPAIR_BULK_RECORD_H_
