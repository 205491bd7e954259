// KeyUses collects the uses of permanent access keys until the records show them, for
// GetAccessKeyLastUsed. Every saved use is a change that all processes receive, so only the first
// use of a key in kKeyUsePeriodS counts, as in AWS. Thread-safe.
#ifndef RINGLEADER_ACCESS_IAM_KEY_USES_H_
#define RINGLEADER_ACCESS_IAM_KEY_USES_H_

#include <cstdint>
#include <map>
#include <string>

#include "access/identity/caller.h"
#include "common/base/mutex.h"

namespace ringleader::iam {

inline constexpr int64_t kKeyUsePeriodS = 15 * 60;

using KeyUseList = google::protobuf::RepeatedPtrField<access::v1::KeyUse>;

class KeyUses {
 public:
  // Ignores root and temporary credentials.
  void Note(const access::Snapshot& snapshot, const access::v1::Identity& identity,
            absl::string_view service, int64_t now_s);
  // Forgets the uses that the records show, and returns some of the others.
  KeyUseList Unsaved(const access::Records& records);

 private:
  Mutex mutex_;
  // At most one for each key of the records.
  std::map<std::string, access::v1::KeyUse> unsaved_ ABSL_GUARDED_BY(mutex_);
};

// Returns the change that saves the uses. It is empty if the records show them already.
access::v1::Change SaveKeyUses(const access::Records& records, const KeyUseList& uses);

}  // namespace ringleader::iam

#endif  // RINGLEADER_ACCESS_IAM_KEY_USES_H_
