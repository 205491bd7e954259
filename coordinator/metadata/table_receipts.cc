#include "coordinator/metadata/table_receipts.h"

#include <cstddef>

#include "common/probes/mutants.h"

namespace ringleader::coordinator {
namespace {

// It holds about a thousand. They have no lifetime, because a jump of the leader's clock would end
// it. Every coordinator must forget the same receipts, so the bound may not change.
constexpr size_t kTableReceiptBytesMax = 256 << 10;

}  // namespace

const v1::Table* TableReceipts::Find(const v1::TableCall& call, absl::string_view name) const {
  for (auto receipt = receipts_.rbegin(); receipt != receipts_.rend(); ++receipt) {
    if (receipt->call().id() == call.id() && receipt->table().name() == name &&
        (call.is_retry() || receipt->call().is_retry()))
      return &receipt->table();
  }
  return nullptr;
}

void TableReceipts::Add(const v1::TableCall& call, const v1::Table& table) {
  if (call.id() == 0 || MUTANT("no-table-receipts")) return;
  v1::TableReceipt& added = receipts_.emplace_back();
  *added.mutable_call() = call;
  *added.mutable_table() = table;
  size_t bytes = 0;
  for (const v1::TableReceipt& receipt : receipts_) bytes += receipt.ByteSizeLong();
  while (receipts_.size() > 1 && bytes > kTableReceiptBytesMax) {
    bytes -= receipts_.front().ByteSizeLong();
    receipts_.pop_front();
  }
}

void TableReceipts::AddToImage(v1::MetadataImage& image) const {
  image.mutable_table_receipts()->Add(receipts_.begin(), receipts_.end());
}

TableReceipts TableReceipts::FromImage(const v1::MetadataImage& image) {
  TableReceipts receipts;
  receipts.receipts_.assign(image.table_receipts().begin(), image.table_receipts().end());
  return receipts;
}

}  // namespace ringleader::coordinator
