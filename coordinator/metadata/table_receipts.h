// TableReceipts remembers the recent creations and deletions of tables that named their call, so
// that another attempt of the call gets the first answer. It is part of the replicated metadata.
// Not thread-safe: a value.
#ifndef RINGLEADER_COORDINATOR_METADATA_TABLE_RECEIPTS_H_
#define RINGLEADER_COORDINATOR_METADATA_TABLE_RECEIPTS_H_

#include <deque>

#include "absl/strings/string_view.h"
#include "ringleader/coordinator/v1/metadata.pb.h"

namespace ringleader::coordinator {

class TableReceipts {
 public:
  // Returns the table as an earlier attempt of the call has left it, or null. The id 0 is no call.
  const v1::Table* Find(const v1::TableCall& call, absl::string_view name) const;
  // Also forgets the oldest receipts if there are too many.
  void Add(const v1::TableCall& call, const v1::Table& table);

  void AddToImage(v1::MetadataImage& image) const;
  static TableReceipts FromImage(const v1::MetadataImage& image);

 private:
  std::deque<v1::TableReceipt> receipts_;  // the oldest first
};

}  // namespace ringleader::coordinator

#endif  // RINGLEADER_COORDINATOR_METADATA_TABLE_RECEIPTS_H_
