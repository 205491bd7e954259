// Catalog is one version of the table and stream names that authorization needs. Requests name
// tables and streams by id, and policies by ARN. Immutable and thread-safe.
#ifndef RINGLEADER_ACCESS_IDENTITY_CATALOG_H_
#define RINGLEADER_ACCESS_IDENTITY_CATALOG_H_

#include <cstdint>
#include <string>

#include "absl/container/flat_hash_map.h"
#include "absl/strings/string_view.h"
#include "access/policy/policy.h"
#include "ringleader/access/v1/access.pb.h"

namespace ringleader::access {

// An empty `index` gives the resource of the table itself.
policy::Resource TableResource(absl::string_view table, absl::string_view index = {});
policy::Resource StreamResource(const v1::Catalog::Stream& stream);

class Catalog {
 public:
  explicit Catalog(v1::Catalog catalog);
  Catalog(const Catalog&) = delete;
  Catalog& operator=(const Catalog&) = delete;

  uint64_t map_version() const { return catalog_.map_version(); }
  // Returns whether an id that is not listed may belong to something newer than this catalog.
  bool IsBehind(uint64_t id) const { return id > catalog_.highest_id(); }

  // These return null if nothing is listed.
  const v1::Catalog::Table* FindTable(uint64_t id) const;
  const v1::Catalog::Table* FindTable(absl::string_view name) const;
  const v1::Catalog::Stream* FindStream(uint64_t id) const;

 private:
  const v1::Catalog catalog_;
  absl::flat_hash_map<uint64_t, const v1::Catalog::Table*> tables_by_id_;
  absl::flat_hash_map<absl::string_view, const v1::Catalog::Table*> tables_by_name_;
  absl::flat_hash_map<uint64_t, const v1::Catalog::Stream*> streams_;
};

}  // namespace ringleader::access

#endif  // RINGLEADER_ACCESS_IDENTITY_CATALOG_H_
