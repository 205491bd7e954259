// DamageRecord is the one durable record that a replica's state is damaged, whichever part found
// it.
//
// It is the file `damage` in the state's directory, which names the replica and the generation. A
// repair replaces that directory and so ends the record. The file holds "outvoted", or the name of
// the unreadable file, or nothing while that is unknown. Older releases ignore it.
//
// Threads: the store's.
#ifndef RINGLEADER_NODE_DAMAGE_DAMAGE_RECORD_H_
#define RINGLEADER_NODE_DAMAGE_DAMAGE_RECORD_H_

#include <cstdint>
#include <string>

#include "common/env/file_system.h"

namespace ringleader {

class DamageRecord {
 public:
  // Reads the record. `file_system` must outlive the object.
  DamageRecord(FileSystem& file_system, std::string directory);

  // Records an error of a read. `path` is the damaged file, or empty if it is unknown.
  void NoteUnreadable(const absl::Status& why, absl::string_view path = "");
  // Records that the data differs from the majority's. No check of the files clears that.
  void NoteOutvoted();
  // Ends the record after a clean check, unless errors() has changed since the check began.
  void Clear(uint64_t errors_before);
  // Writes or removes the file if that has failed before.
  void Save();

  bool is_damaged() const { return is_damaged_; }
  bool is_outvoted() const;
  // Returns true if no check has confirmed the damage since the record was made or read.
  bool needs_check() const { return is_damaged_ && !is_confirmed_ && !is_outvoted(); }
  // Returns the damaged file, or else the directory. It is empty without damage.
  std::string place() const;
  uint64_t errors() const { return errors_; }

 private:
  void Set(bool is_damaged, absl::string_view content);

  FileSystem& file_system_;
  const std::string directory_;
  std::string content_;
  uint64_t errors_ = 0;
  bool is_damaged_ = false;
  bool is_confirmed_ = false;
  bool is_saved_ = true;
};

}  // namespace ringleader

#endif  // RINGLEADER_NODE_DAMAGE_DAMAGE_RECORD_H_
