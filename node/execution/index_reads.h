// IndexRead holds the parts of a Query or Scan that are specific to a secondary index: which
// attributes it may return, where it starts, and how a local index fetches attributes that it does
// not project.
#ifndef RINGLEADER_NODE_EXECUTION_INDEX_READS_H_
#define RINGLEADER_NODE_EXECUTION_INDEX_READS_H_

#include <optional>
#include <string>

#include "model/codec/index_codec.h"
#include "model/expression/condition.h"
#include "model/expression/projection.h"
#include "node/storage/store.h"

namespace ringleader {

class IndexRead {
 public:
  // Returns a ValidationError if the index is global and lacks an attribute that is to be
  // returned or that the filter tests. `table` must outlive the result.
  static absl::StatusOr<IndexRead> Plan(const model::TableSchema& table,
                                        const model::IndexCodec& index, bool all_attributes,
                                        const std::optional<model::Condition>& filter,
                                        const std::optional<model::Projection>& projection);

  // Returns a ValidationError if a query's filter names a key attribute of the index.
  absl::Status CheckQueryFilter(const model::Condition& filter) const;
  // Returns the item of an entry of a local index. DATA_LOSS: it is missing or unreadable.
  absl::StatusOr<model::Item> Fetch(const model::Item& entry, Store& store) const;

  const model::IndexCodec& codec() const { return index_; }
  // True if the filter or the result needs the whole item.
  bool fetches() const { return fetches_; }
  bool all_attributes() const { return all_attributes_; }

 private:
  IndexRead(const model::TableSchema& table, const model::IndexCodec& index)
      : table_(&table), index_(index) {}

  const model::TableSchema* table_;
  model::IndexCodec index_;
  bool fetches_ = false;
  bool all_attributes_ = false;
};

// Returns an estimate of the bytes of all items and local index entries with the partition key of
// `item_key`. Data that is still in memtables is not counted.
uint64_t CollectionBytes(const model::TableSchema& table, absl::string_view item_key,
                         const Store& store);

// Decodes a value of the store. DATA_LOSS: it holds no item.
absl::StatusOr<model::Item> DecodeItemValue(absl::string_view value);

}  // namespace ringleader

#endif  // RINGLEADER_NODE_EXECUTION_INDEX_READS_H_
