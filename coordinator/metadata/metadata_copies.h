// MetadataCopies makes the copies of the metadata that nodes keep for `ringctl recover`.
//
// A node receives a copy before any directive that was decided on it, and stores it first. The
// newest copy among the nodes is therefore a committed state after which no decision has taken
// effect, and a recovery can continue from it as a new leader continues from the log.
//
// A copy is an image and the commands since. A new image replaces them once
// they are as large, so a change costs about twice its own size. A recovery replays the commands.
//
// Threads: the control executor.
#ifndef RINGLEADER_COORDINATOR_METADATA_METADATA_COPIES_H_
#define RINGLEADER_COORDINATOR_METADATA_METADATA_COPIES_H_

#include <cstdint>
#include <functional>
#include <map>
#include <string>
#include <vector>

#include "absl/status/statusor.h"
#include "common/crypto/key_list.h"
#include "common/env/clock.h"
#include "common/env/random.h"
#include "coordinator/metadata/metadata_store.h"

namespace ringleader::coordinator {

// Returns the keys of `access.keys`. It is null in an open cluster.
using CopyKeys = std::function<crypto::KeyList()>;

// Returns a serialized CopyContents. A secured coordinator accepts only a copy under its own keys.
absl::StatusOr<std::string> OpenCopy(const v1::MetadataCopy& copy, const CopyKeys& keys);

class MetadataCopies {
 public:
  // The store and the clock outlive the object. `ready` runs when Refresh may succeed after a wait.
  MetadataCopies(MetadataStore& store, Clock& clock, CopyKeys keys, Random random,
                 std::function<void()> ready);

  // Must be called when the leadership changes and after a restore.
  void Reset();
  // Brings the copy up to date. Returns false if that has to wait: a leadership must be recorded
  // before its first copy, and large copies are made at a limited rate.
  bool Refresh(const std::function<std::vector<std::string>()>& coordinators);

  // Returns a serialized NodeOrders for a node that was last sent `revision`, or 0 for none.
  std::string OrdersAfter(uint64_t revision) const;
  size_t image_bytes() const { return image_.size(); }
  uint64_t revision() const { return revision_; }

 private:
  void RecordLeadership();
  void Follow(uint64_t before, const std::string& command);
  void AddChange();
  void MakeImage(std::vector<std::string> coordinators);
  uint32_t KeyNumber() const { return keys_ == nullptr ? 0 : keys_().newest_number(); }

  MetadataStore& store_;
  Clock& clock_;
  const CopyKeys keys_;
  Random random_;
  const std::function<void()> ready_;
  uint64_t leadership_ = 0;                  // 0: none is proposed
  std::string image_;                        // a serialized NodeOrders
  std::vector<std::string> coordinators_;    // that the image names
  uint32_t key_number_ = 0;                  // that has sealed it
  std::map<uint64_t, std::string> changes_;  // serialized NodeOrders, by the revision before each
  size_t change_bytes_ = 0;                  // including the pending commands
  v1::CopyCommands pending_;
  uint64_t followed_ = 0;  // the revision after `pending_`; 0: the next copy is an image
  uint64_t revision_ = 0;
  Instant made_;
};

}  // namespace ringleader::coordinator

#endif  // RINGLEADER_COORDINATOR_METADATA_METADATA_COPIES_H_
