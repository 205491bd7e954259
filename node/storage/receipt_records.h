// The receipts of calls, as log entries and the store hold them (node/write-path.md). They need
// cluster version 12 and may not change.
//
//   key                                  value
//   1f series (8, BE) number (8, BE)     for the first two series: the byte 01, the index of an
//                                        entry as a varint, and its receipts
//                                        for the third: a returned item
//
// The records of a series are numbered consecutively, and equally on all replicas. The newest one
// is emptied instead of deleted, so that the numbers continue after a restart.
//
// A receipt has these parts:
//
//   fixed64, fixed64   the id of the call
//   varint             the attempt
//   byte               bit 0: is_first; bit 1: has_applied; bit 2: the item is elsewhere
//   varint             the slice
//   length, bytes      the response without its item
//   length, bytes      the item; or, with bit 2, `item_place` as a varint
//
// Pure functions.
#ifndef RINGLEADER_NODE_STORAGE_RECEIPT_RECORDS_H_
#define RINGLEADER_NODE_STORAGE_RECEIPT_RECORDS_H_

#include <cstdint>
#include <string>
#include <utility>
#include <vector>

#include "absl/status/statusor.h"
#include "absl/strings/string_view.h"
#include "common/base/coding.h"
#include "model/codec/key_codec.h"
#include "model/token.h"

namespace ringleader {

using CallId = std::pair<uint64_t, uint64_t>;

// One request of a call.
struct CallAttempt {
  CallId id;
  uint32_t attempt = 0;
  bool is_first = false;  // no other request of the call was sent before this one
};

// The outcome of one request. The views point into the bytes that were decoded.
struct CallReceipt {
  CallAttempt call;
  bool has_applied = false;
  uint32_t slice = 0;               // from ReceiptSliceOf; 0: the key is unknown
  absl::string_view response = {};  // a serialized ringleader.data.v1.Response
  absl::string_view item = {};
  // If it is not 0, it replaces `item`. In a log entry, the item is that of the effect so many
  // places earlier. In the store, it is the record of ReceiptSeries::kItems with this number.
  uint64_t item_place = 0;
};

enum class ReceiptSeries : uint8_t { kFirstAttempts = 0, kRetries = 1, kItems = 2 };

// Returns a number from 1 on that rises with the token. By it, the children of a split tell their
// own receipts from most of the others.
inline uint32_t ReceiptSliceOf(model::Token token) {
  return static_cast<uint32_t>(token >> 51) + 1;
}

std::string CallReceiptKey(ReceiptSeries series, uint64_t number);
uint64_t NumberInCallReceiptKey(absl::string_view key);
// Returns the keys of all series.
model::KeyRange CallReceiptKeys();

void AppendCallReceipt(const CallReceipt& receipt, std::string& to);
absl::StatusOr<CallReceipt> DecodeCallReceipt(Decoder& decoder);

// The receipts of one entry in one series.
struct ReceiptRecord {
  uint64_t index = 0;
  std::vector<CallReceipt> receipts;
};

// Returns the start of a record, to which its receipts are appended.
std::string BeginReceiptRecord(uint64_t index);
// An emptied record has no receipts.
absl::StatusOr<ReceiptRecord> DecodeReceiptRecord(absl::string_view bytes);

}  // namespace ringleader

#endif  // RINGLEADER_NODE_STORAGE_RECEIPT_RECORDS_H_
