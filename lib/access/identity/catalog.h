// Catalog is one version of the names, tags and resource policies of tables and streams. Requests
// name tables and streams by id, and policies by ARN. Immutable and thread-safe.
#ifndef RINGLEADER_ACCESS_IDENTITY_CATALOG_H_
#define RINGLEADER_ACCESS_IDENTITY_CATALOG_H_

#include <cstdint>
#include <string>

#include "absl/container/flat_hash_map.h"
#include "absl/strings/string_view.h"
#include "access/identity/records.h"
#include "access/policy/policy.h"
#include "ringleader/access/v1/access.pb.h"

namespace ringleader::access {

// An empty `index` gives the resource of the table itself.
policy::Resource TableResource(absl::string_view table, absl::string_view index = {});
policy::Resource StreamResource(const v1::Catalog::Stream& stream);

// The tags and the policy of a table or a stream. Indexes have those of their table. A stream has
// a policy of its own, and its own tags replace those of its table that have the same keys.
struct ResourceRules {
  const v1::Catalog::Table* table = nullptr;    // has the tags
  const v1::Catalog::Policy* stored = nullptr;  // null without a policy
  PolicyPtr policy = nullptr;                   // likewise
  const Tags* stream_tags = nullptr;            // null unless it is a stream with tags
};

class Catalog {
 public:
  // Shares the policies that did not change with `previous`, which may be null.
  explicit Catalog(v1::Catalog catalog, const Catalog* previous = nullptr);
  Catalog(const Catalog&) = delete;
  Catalog& operator=(const Catalog&) = delete;

  uint64_t map_version() const { return catalog_.map_version(); }
  // Returns whether an id that is not listed may belong to something newer than this catalog.
  bool IsBehind(uint64_t id) const { return id > catalog_.highest_id(); }

  const google::protobuf::RepeatedPtrField<v1::Catalog::Table>& tables() const {
    return catalog_.tables();
  }
  // These return null if nothing is listed.
  const v1::Catalog::Table* FindTable(uint64_t id) const;
  const v1::Catalog::Table* FindTable(absl::string_view name) const;
  const v1::Catalog::Stream* FindStream(uint64_t id) const;
  // Returns null for a resource without tags and policy, and for backups, imports and exports.
  const ResourceRules* RulesOf(const policy::Resource& resource) const;
  // Returns the rules of the table that a backup, an import or an export belongs to, or null.
  const ResourceRules* RulesOfSource(const policy::Resource& resource) const;

  // Returns whether every table of both catalogs has the same policy in both, and the same tags if
  // that policy reads them or `reads_tags` is set.
  bool HasSameTableRules(const Catalog& other, bool reads_tags) const;

 private:
  void AddRules(const v1::Catalog::Table& table, uint64_t stream_id, const std::string& path,
                const Catalog* previous);

  const v1::Catalog catalog_;
  absl::flat_hash_map<uint64_t, const v1::Catalog::Table*> tables_by_id_;
  absl::flat_hash_map<absl::string_view, const v1::Catalog::Table*> tables_by_name_;
  absl::flat_hash_map<uint64_t, const v1::Catalog::Stream*> streams_;
  absl::flat_hash_map<std::string, ResourceRules> rules_;  // by the resource's path
};

}  // namespace ringleader::access

#endif  // RINGLEADER_ACCESS_IDENTITY_CATALOG_H_
