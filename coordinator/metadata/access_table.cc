#include "coordinator/metadata/access_table.h"

#include "absl/strings/str_cat.h"

namespace ringleader::coordinator {

AccessTable::AccessTable(const access::v1::RecordSet& image) : version_(image.version()) {
  for (const access::v1::Record& record : image.records()) records_[record.id()] = record;
}

size_t AccessTable::BytesOf(const std::string& id) const {
  const auto found = records_.find(id);
  return found == records_.end() ? 0 : found->second.ByteSizeLong();
}

CommandOutcome AccessTable::Apply(const access::v1::Change& change) {
  // A full table must still let a key be deactivated and an MFA code be counted.
  constexpr size_t kAlwaysAllowedBytes = 20;
  if (change.expected_version() != version_) {
    return {v1::ERROR_CONFLICT, "The access records changed meanwhile. Try again."};
  }
  size_t bytes = 0;
  for (const auto& [id, record] : records_) bytes += record.ByteSizeLong();
  size_t growth = 0;
  for (const access::v1::Record& record : change.put()) {
    const size_t before = BytesOf(record.id());
    const size_t after = record.ByteSizeLong();
    if (after > before + kAlwaysAllowedBytes) growth += after - before;
  }
  if (growth > 0 && bytes + growth > kAccessRecordsBytesMax) {
    return {v1::ERROR_INVALID, absl::StrCat("The access records may have at most ",
                                            kAccessRecordsBytesMax, " bytes. Delete unused ones.")};
  }
  for (const access::v1::Record& record : change.put()) records_[record.id()] = record;
  for (const std::string& id : change.remove()) records_.erase(id);
  ++version_;
  return {};
}

access::v1::RecordSet AccessTable::Image() const {
  access::v1::RecordSet image;
  image.set_version(version_);
  for (const auto& [id, record] : records_) *image.add_records() = record;
  return image;
}

}  // namespace ringleader::coordinator
