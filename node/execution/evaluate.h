// Evaluation of one write at the leader: from a request and the item as it is, to the effect on one
// key and the answer. No state, no log, no clock: whoever calls finds the current item and carries
// the effect out. The texts and the order of the checks are DynamoDB's.
#ifndef RINGLEADER_NODE_EXECUTION_EVALUATE_H_
#define RINGLEADER_NODE_EXECUTION_EVALUATE_H_

#include <cstdint>
#include <functional>
#include <optional>
#include <string>

#include "absl/container/inlined_vector.h"
#include "absl/functional/function_ref.h"
#include "absl/status/status.h"
#include "absl/status/statusor.h"
#include "absl/strings/string_view.h"
#include "model/codec/key_codec.h"
#include "model/expression/condition.h"
#include "model/expression/expression.h"
#include "model/expression/projection.h"
#include "model/table_schema.h"
#include "model/token.h"
#include "node/execution/table_info.h"
#include "ringleader/data/v1/data.pb.h"

namespace ringleader {

// One change to the store.
struct Mutation {
  enum class Kind : uint8_t {
    kItem,          // a record that later evaluations read
    kIndexEntry,    // a record that no evaluation reads
    kIndexChange,   // `value` is an encoded IndexChange, and `key` is unused
    kChangeRecord,  // `key` is an encoded ChangeTarget, and `value` a ChangeRecord
    kFirstImage,    // likewise, but left out if the archive has an image of the preceding kItem
  };
  Kind kind = Kind::kItem;
  std::string key;
  std::optional<std::string> value;  // none: delete

  bool is_record() const { return kind == Kind::kChangeRecord || kind == Kind::kFirstImage; }
};

struct Evaluation {
  enum class Kind : uint8_t {
    kEffect,   // the answer holds once the mutations are applied
    kNothing,  // the answer follows from the state and changes nothing: a linearizable read
    kRefused,  // the answer follows from the request alone
  };
  Kind kind = Kind::kRefused;
  absl::InlinedVector<Mutation, 1> mutations;  // the item comes first
  data::v1::Response response;
  bool has_global_index = false;  // the table has one

  std::string unchanged_key = {};  // the item's key, if there are no mutations

  bool ChangesGlobalIndex() const;
  size_t MutationBytes() const;
  // Returns the storage key of the item. It is empty if the request was refused.
  const std::string& key() const {
    return mutations.empty() ? unchanged_key : mutations.front().key;
  }
};

// An item of 400 KB with 25 indexes has 10.4 MB. The bound keeps a log entry below the 16 MiB that
// may be uncommitted.
inline constexpr size_t kMutationBytesMax = 14 << 20;

// The encoded item under a key, as of all effects evaluated so far.
using ReadCurrent =
    std::function<absl::StatusOr<std::optional<std::string>>(const std::string& key)>;

// Returns the time that replaces an earlier value of key_value::kNowPlaceholder.
using ReadMicros = absl::FunctionRef<int64_t()>;

// `request` holds a put, a delete or an update. An error only if the current item can't be read.
absl::StatusOr<Evaluation> EvaluateWrite(const data::v1::Request& request, const TableInfo& table,
                                         const model::TokenRange& range, const ReadCurrent& current,
                                         ReadMicros now);

// Evaluates one action of a transaction, which may also be a check. Sets the response's item_bytes
// to the size of the item that the action writes.
absl::StatusOr<Evaluation> EvaluateAction(const data::v1::Request& action, const TableInfo& table,
                                          const model::TokenRange& range,
                                          const ReadCurrent& current, ReadMicros now);

// Returns the mutations that write `after` under `key`, or delete the item if it has no value. The
// change was validated when its transaction prepared it, so it is never refused.
absl::StatusOr<Evaluation> EvaluateCommit(const std::string& key, std::optional<std::string> after,
                                          const TableInfo& table, const ReadCurrent& current);

// Returns the storage key of the item that a put, delete, update, check or get names.
absl::StatusOr<std::string> KeyOfAction(const data::v1::Request& action, const TableInfo& table);

// Returns true for a put that need not read the item that it replaces.
bool IsBlindPut(const data::v1::Request& request, const TableInfo& table);

// --- Shared with reads
// ----------------------------------------------------------------------------

// Fills an answer with an error. InvalidArgument becomes ERROR_VALIDATION, OUT_OF_RANGE (see
// CheckToken) ERROR_WRONG_ROUTE, UNAVAILABLE ERROR_UNAVAILABLE, the rest ERROR_INTERNAL.
data::v1::Response ErrorResponse(data::v1::Error error, absl::string_view message);
data::v1::Response StatusResponse(const absl::Status& status);

// OUT_OF_RANGE: the key belongs to another partition.
absl::Status CheckToken(model::Token token, const model::TokenRange& range);

// Expressions against the table's key, once they are parsed: no path leads into a key attribute.
absl::Status CheckKeyPaths(const model::KeySchema& key,
                           const std::optional<model::Condition>& condition,
                           const std::optional<model::Projection>& projection);

absl::StatusOr<model::Placeholders> MakePlaceholders(const data::v1::Expressions& expressions);

}  // namespace ringleader

#endif  // RINGLEADER_NODE_EXECUTION_EVALUATE_H_
