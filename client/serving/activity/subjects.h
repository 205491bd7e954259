// Subjects finds the table, the index and the partition key that a request addresses. The key is
// the value that a policy would see in dynamodb:LeadingKeys, or the key in an ordered bucket.
// Thread-safe.
#ifndef RINGLEADER_CLIENT_SERVING_ACTIVITY_SUBJECTS_H_
#define RINGLEADER_CLIENT_SERVING_ACTIVITY_SUBJECTS_H_

#include <cstdint>
#include <map>
#include <memory>
#include <string>

#include "absl/strings/string_view.h"
#include "common/base/mutex.h"
#include "ringleader/coordinator/v1/coordinator.pb.h"
#include "ringleader/data/v1/data.pb.h"

namespace ringleader::serving {

class Subjects {
 public:
  static constexpr size_t kKeyBytesMax = 128;

  void ApplyMap(const coordinator::v1::MapUpdate& update);
  // Describes a transaction by its first action. The result is empty for an unknown or reserved
  // table.
  data::v1::Subject Of(const data::v1::Request& request) const;
  // Describes an item by its key in a partition's store.
  data::v1::Subject OfStoredKey(absl::string_view key) const;
  static data::v1::Subject OfRedisKey(int database, absl::string_view key);

 private:
  struct KnownTable;

  std::shared_ptr<const KnownTable> Find(const data::v1::Request& request) const;

  mutable Mutex mutex_;
  std::map<uint64_t, std::shared_ptr<const KnownTable>> tables_ ABSL_GUARDED_BY(mutex_);
  std::map<std::string, uint64_t> ids_ ABSL_GUARDED_BY(mutex_);
};

}  // namespace ringleader::serving

#endif  // RINGLEADER_CLIENT_SERVING_ACTIVITY_SUBJECTS_H_
