// Reads the JSON in which Consul and etcd export their keys. Thread-safe.
#ifndef RINGLEADER_JOBS_FORMATS_KEY_EXPORTS_H_
#define RINGLEADER_JOBS_FORMATS_KEY_EXPORTS_H_

#include <optional>
#include <string>

#include "absl/status/statusor.h"
#include "absl/strings/string_view.h"
#include "jobs/formats/record_reader.h"
#include "model/item.h"

namespace ringleader::records {

// The member of `etcdctl get -w json` that lists the keys.
inline constexpr absl::string_view kEtcdListName = "kvs";

struct ExportedKey {
  absl::StatusOr<model::Item> item;  // the string `key` and the binary `value`, as in a bucket
  std::string warning;               // if the record has something that the item cannot hold
  bool is_left_out = false;
  ConsulValue consul_value = ConsulValue::kNone;
};

// The keys of Consul and etcd fit only a table with the key of a bucket.
inline bool TakesExportedKeys(const ReadOptions& options) {
  return options.partition_key == "key" && options.notation == Notation::kAuto;
}

// Returns nothing unless the object has exactly the members of a key in `consul kv export`, in
// Consul's HTTP API or in etcd's JSON.
std::optional<ExportedKey> ParseExportedKey(absl::string_view json);

// Returns true if the item has only `key` and a `value` that is probably Base64. Consul would
// decode such a record, but it may also be a plain item.
bool MayBeExportedKey(const model::Item& item);

// Returns true for the JSON that etcd prints when no key matches.
bool IsEmptyEtcdExport(absl::string_view json);

}  // namespace ringleader::records

#endif  // RINGLEADER_JOBS_FORMATS_KEY_EXPORTS_H_
