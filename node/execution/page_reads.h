// Fills the page of a query or a scan from a store, after reads.cc has parsed the request.
#ifndef RINGLEADER_NODE_EXECUTION_PAGE_READS_H_
#define RINGLEADER_NODE_EXECUTION_PAGE_READS_H_

#include <optional>
#include <string>

#include "model/expression/key_condition.h"
#include "node/execution/evaluate.h"
#include "node/execution/index_reads.h"
#include "node/execution/reads.h"

namespace ringleader {

// What Query and Scan have in common.
struct PageRequest {
  model::Placeholders placeholders;
  std::optional<model::Condition> filter;
  std::optional<model::Projection> projection;
  std::optional<IndexRead> index;
  model::KeyRange keys;
  model::Token token = 0;  // of a query
  bool backward = false;
  bool count_only = false;
  bool wants_last_key = false;
  uint32_t limit = 0;
  size_t expression_bytes = 0;  // of what is evaluated for every item
  size_t bytes_max = kPageBytesMax;
  std::optional<model::KeyPrefix> prefix;
  bool is_hashed = false;  // the prefix's keys are scattered over `keys`
  std::string start_key;   // of a hashed prefix: the item that the page follows, or empty
};

// Makes the page begin after this storage key, in its direction.
void StartAfter(std::string key, PageRequest* page);
void SeekToFirst(const PageRequest& page, leveldb::Iterator& iterator);
// Adds one item or index entry to the page.
absl::Status AddItem(absl::string_view value, const PageRequest& page, Store& store,
                     data::v1::Page* out);
// Returns the encoded key attributes of the item with this storage key.
absl::StatusOr<std::string> KeyItem(absl::string_view key, const TableInfo& table);
bool IsPageFull(const PageRequest& page, const data::v1::Page& out);
// Reads the records of `page.keys`.
absl::StatusOr<data::v1::Response> ReadPage(const PageRequest& page, const TableInfo& table,
                                            bool fill_cache, Store& store);

}  // namespace ringleader

#endif  // RINGLEADER_NODE_EXECUTION_PAGE_READS_H_
