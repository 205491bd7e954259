// IndexCodec maps a table's items to the entries of one of its secondary indexes.
//
// An entry's storage key follows the layout of key_codec.h:
//
//   key space, index id, token, the index's partition and sort key components, the table's key
//   components
//
// The table's key makes entries with equal index keys distinct. A local index uses its item's
// token, so the entry lies in the item's partition. A global index hashes its own partition key
// components with the index id. An entry's value is an item that holds the projected attributes.
// A vector index has a global index's layout if it has a HASH attribute, and otherwise a local
// one's without an index key. Its entries hold the vector in packed form (model/vector.h). The
// layout may not change.
//
// The object points into the schema, which must outlive it. Thread-safe.
#ifndef RINGLEADER_MODEL_CODEC_INDEX_CODEC_H_
#define RINGLEADER_MODEL_CODEC_INDEX_CODEC_H_

#include <optional>
#include <string>
#include <vector>

#include "absl/status/statusor.h"
#include "absl/types/span.h"
#include "model/codec/key_codec.h"
#include "model/table_schema.h"

namespace ringleader::model {

class IndexCodec {
 public:
  static std::vector<IndexCodec> AllOf(const TableSchema& table);
  static std::optional<IndexCodec> Find(const TableSchema& table, absl::string_view name);
  static std::optional<IndexCodec> Find(const TableSchema& table, TableId id);

  // Returns the storage key of the item's entry. An item has no entry if an index key attribute is
  // missing or invalid.
  std::optional<std::string> KeyOf(const Item& item) const;
  // Does the same for an entry.
  std::optional<std::string> KeyOfEntry(const Item& entry) const;
  // Returns the storage key for a request's start key, which must hold exactly the index's and the
  // table's key.
  absl::StatusOr<std::string> KeyOfStart(const Item& start) const;
  // Returns the common prefix of the entries whose leading key attributes have these values.
  // `values` holds at least the whole partition key.
  std::string Prefix(absl::Span<const AttributeValue* const> values) const;

  // Returns the attributes of `item` that the index projects. The item must have an entry.
  Item EntryOf(const Item& item) const;
  // Returns the index's and the table's key attributes of `item`.
  Item KeyAttributesOf(const Item& item) const;
  bool Projects(absl::string_view attribute) const;
  // Returns true for a key attribute of the index itself.
  bool IsIndexKey(absl::string_view attribute) const;

  const IndexSchema& schema() const { return *index_; }
  // Returns true if an entry may belong to another partition than its item.
  bool is_global() const { return is_global_; }

 private:
  IndexCodec(const TableSchema& table, const IndexSchema& index, bool is_global)
      : table_(&table), index_(&index), is_global_(is_global) {}

  // Returns nothing if a key attribute is missing.
  std::optional<std::string> KeyOfValid(const Item& item) const;

  const TableSchema* table_;
  const IndexSchema* index_;
  bool is_global_;
};

absl::Status NoSuchIndex(absl::string_view name);

}  // namespace ringleader::model

#endif  // RINGLEADER_MODEL_CODEC_INDEX_CODEC_H_
