// BulkWriter applies one conditional write to each key of a list, exactly once.
//
// It takes the keys in rounds. A wave sends the writes of the round that are certainly not applied,
// under new sequence numbers of write sessions (node/write-path.md).
//
// Invariants:
//   1. A wave is in the journal before it is sent.
//   2. An open write is sent again only under the numbers of its wave, so the partition returns its
//      first outcome. That also holds for a later run of the command.
//   3. A wave begins only when no write is open.
//   4. An open write that a partition may have forgotten is not sent again. It is reported instead.
//   5. With a SaveFile, an item is synced to it before its write is sent, and the write requires
//      that version. A repeated write requires a version that no item has, so it only asks for the
//      first outcome.
//
// Methods block. Thread-compatible.
#ifndef RINGLEADER_CTL_REPAIR_BULK_WRITER_H_
#define RINGLEADER_CTL_REPAIR_BULK_WRITER_H_

#include <cstddef>
#include <string>
#include <vector>

#include "ctl/copy/pacer.h"
#include "ctl/frame/context.h"
#include "ctl/repair/bulk_condition.h"
#include "ctl/repair/bulk_journal.h"
#include "ctl/repair/save_file.h"

namespace ringleader::ctl {

// An open write can be repeated for this long. A partition keeps a session for 15 minutes.
inline constexpr std::chrono::minutes kOpenWriteLifetime{10};

struct BulkWrite {
  data::v1::Request request;  // an update or a delete without its key
  // If this is set, the writer reads and judges each item, and the write requires its version.
  const BulkCondition* condition = nullptr;
  SaveFile* save_file = nullptr;  // needs `condition`
  uint32_t rate = 0;              // in items per second; 0: no limit
};

class BulkWriter {
 public:
  // The references and the pointers of `write` must outlive the object.
  BulkWriter(const Context& context, client::Connection& connection, BulkJournal& journal,
             BulkWrite write);

  // `keys` has the encoded keys from the progress's offset on. Returns an error if it ends before
  // the last key, also after an Interruption. The caller records the progress afterwards. Items
  // that cannot be written are reported and counted.
  absl::Status Run(records::ScratchFile& keys);

 private:
  struct Target {
    std::string key;
    uint64_t version = 0;  // of the item that this wave has read; 0: none
    SaveFile::Line line = {};
    int conflicts = 0;
  };

  // Returns the error of a write that has not ended.
  absl::Status SendWave();
  absl::Status BeginWave();
  bool MayBeForgotten() const;
  void GiveUpForgottenWrites();
  std::vector<size_t> OpenPlaces() const;
  // Leaves open only the writes that may be sent.
  absl::Status ReadItems();
  absl::Status TakeItem(const data::v1::Response& response, size_t place);
  data::v1::Request RequestAt(size_t place, bool is_repeated) const;
  absl::Status Take(const data::v1::Response& response, size_t place, bool is_repeated);
  void Refuse(size_t place, absl::string_view cause);
  void ReportItem(size_t place, absl::string_view cause) const;
  void AdaptRound(Duration elapsed);

  const Context& context_;
  client::Connection& connection_;
  BulkJournal& journal_;
  BulkProgress& progress_;
  const BulkWrite write_;
  const std::string sender_;
  std::vector<Target> targets_;  // of the round
  Pacer pacer_;
  const size_t round_size_max_;
  size_t round_size_;
  Duration fastest_round_ = Duration::max();
};

}  // namespace ringleader::ctl

#endif  // RINGLEADER_CTL_REPAIR_BULK_WRITER_H_
