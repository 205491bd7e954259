// LevelDB's view of bytes and ours: neither copies.
#ifndef RINGLEADER_NODE_STORAGE_LEVELDB_SLICE_H_
#define RINGLEADER_NODE_STORAGE_LEVELDB_SLICE_H_

#include <leveldb/slice.h>
#include <leveldb/write_batch.h>

#include "absl/strings/string_view.h"
#include "common/base/check.h"

namespace ringleader {

inline leveldb::Slice SliceOf(absl::string_view text) {
  return leveldb::Slice(text.data(), text.size());
}

inline absl::string_view ViewOf(const leveldb::Slice& slice) {
  return absl::string_view(slice.data(), slice.size());
}

// Calls `visit(key, value, is_deletion)` for each write of the batch, in their order.
template <typename Visit>
void ForEachWrite(const leveldb::WriteBatch& batch, Visit visit) {
  struct Visitor : leveldb::WriteBatch::Handler {
    explicit Visitor(Visit& function) : each(function) {}
    void Put(const leveldb::Slice& key, const leveldb::Slice& value) override {
      each(ViewOf(key), ViewOf(value), false);
    }
    void Delete(const leveldb::Slice& key) override { each(ViewOf(key), "", true); }
    Visit& each;
  } visitor(visit);
  CHECK(batch.Iterate(&visitor).ok());
}

}  // namespace ringleader

#endif  // RINGLEADER_NODE_STORAGE_LEVELDB_SLICE_H_
