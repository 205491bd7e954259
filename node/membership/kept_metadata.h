// KeptMetadata is a node's copy of the cluster's metadata, from which `ringctl recover` restores
// the coordinators. The node cannot read it in a secured cluster. It also names the coordinators,
// so that the node finds them after they have changed.
//
// File `metadata-copy`, replaced as a whole. Format 1 may not change: the byte 1, a serialized
// MetadataCopy, and the fixed32 CRC-32C of all that precedes it. Cluster version 7.
//
// File `metadata-changes` has the later changes. It needs cluster version 9, and its records may
// not change: a varint length, and a CopyChange framed like the copy. Only the records that
// continue the copy count, so a torn end or a file left from an older copy does no harm.
//
// Threads: the node's executor.
#ifndef RINGLEADER_NODE_MEMBERSHIP_KEPT_METADATA_H_
#define RINGLEADER_NODE_MEMBERSHIP_KEPT_METADATA_H_

#include <memory>
#include <string>
#include <vector>

#include "common/env/file_system.h"
#include "ringleader/coordinator/v1/membership.pb.h"

namespace ringleader {

class KeptMetadata {
 public:
  // Reads the file. A missing or damaged one counts as no copy. `file_system` outlives the object.
  KeptMetadata(FileSystem& file_system, const std::string& directory);

  // Its stamp has revision 0 if there is none.
  const coordinator::v1::MetadataCopy& copy() const { return copy_; }
  // Returns the copy's coordinators, or none from DistrustCoordinators until the next Take.
  std::vector<std::string> coordinators() const;
  void DistrustCoordinators() { distrusts_coordinators_ = !copy_.coordinators().empty(); }
  // Returns true unless the file may still name distrusted coordinators.
  bool is_trusted() const { return !distrusts_coordinators_ && is_stored_; }
  // Stores `copy` durably if it is newer. If the disk refuses, the copy is kept in memory, and the
  // next one is stored again: the directives that follow may be those that free the disk.
  void Take(const coordinator::v1::MetadataCopy& copy);
  // Does the same for those of the changes that continue the copy.
  void TakeChanges(const google::protobuf::RepeatedPtrField<coordinator::v1::CopyChange>& changes);

 private:
  bool Extend(const coordinator::v1::CopyChange& change);
  void StoreWhole();
  absl::Status Append(const std::string& records);

  FileSystem& file_system_;
  const std::string path_;
  const std::string changes_path_;
  std::unique_ptr<WritableFile> changes_;  // null: none was appended since StoreWhole
  bool may_append_ = false;                // StoreWhole has succeeded, and so has each append since
  coordinator::v1::MetadataCopy copy_;
  bool is_stored_ = true;
  bool distrusts_coordinators_ = false;
};

}  // namespace ringleader

#endif  // RINGLEADER_NODE_MEMBERSHIP_KEPT_METADATA_H_
