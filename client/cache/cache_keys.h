// CacheKeys knows the cached tables, and derives the keys under which their reads are cached. An
// item has its storage key. A page has its table's id and schema version, and its whole query.
//
// Threads: TakeMap runs on the router's executor. Any thread may call the other methods, which take
// no lock.
#ifndef RINGLEADER_CLIENT_CACHE_CACHE_KEYS_H_
#define RINGLEADER_CLIENT_CACHE_CACHE_KEYS_H_

#include <atomic>
#include <map>
#include <memory>
#include <optional>
#include <string>
#include <utility>
#include <vector>

#include "absl/functional/function_ref.h"
#include "client/cache/read_sections.h"
#include "client/routing/map.h"
#include "model/expression/projection.h"
#include "ringleader/client.h"

namespace ringleader::client {

class CacheKeys {
 public:
  // `only` names the cached tables, or is empty for all.
  CacheKeys(std::vector<std::string> only, ReadSections& sections)
      : only_(std::move(only)), sections_(sections) {}

  void TakeMap(const ClusterMap& map);
  // Returns how often the tables have changed.
  uint64_t changes() const { return changes_.load(std::memory_order_acquire); }
  // Returns the incarnation of the table with this id (client/routing/incarnation.h).
  uint32_t IncarnationOf(uint64_t table) const;

  // These return null for a table that is not cached. The caller must be inside a read section, or
  // on the executor.
  const model::TableSchema* FindTable(absl::string_view name) const;
  const model::TableSchema* FindTable(uint64_t id) const;

  // Returns false if the table is null or the key is invalid.
  static bool EncodeKey(const model::TableSchema* table, const Item& key, std::string* bytes);
  // Returns nothing if the projection is invalid. The node then reports the error.
  static std::optional<model::Projection> ParseProjection(const model::TableSchema& table,
                                                          absl::string_view text, Names names);

  // Returns the key of a Get or Query, or nothing if the request cannot be cached.
  std::optional<std::string> KeyOfRead(const data::v1::Request& request) const;
  std::optional<model::Projection> ProjectionOf(const data::v1::Request& get) const;
  // Returns the keys of the items that a request writes, in the tables that pass the test.
  std::vector<std::string> WrittenKeys(const data::v1::Request& request,
                                       absl::FunctionRef<bool(uint64_t table)> is_wanted) const;

 private:
  struct Tables {
    std::map<std::string, model::TableSchema, std::less<>> by_name;
    std::map<uint64_t, const model::TableSchema*> by_id;
  };

  const model::TableSchema* TableOf(const data::v1::Request& request) const;

  const std::vector<std::string> only_;
  ReadSections& sections_;
  std::atomic<const Tables*> tables_{nullptr};  // replaced as a whole
  std::atomic<uint64_t> changes_{0};
  std::atomic<uint64_t> formation_{0};
  std::unique_ptr<Tables> owned_;
  RetiredPieces<Tables> retired_{sections_};
};

}  // namespace ringleader::client

#endif  // RINGLEADER_CLIENT_CACHE_CACHE_KEYS_H_
