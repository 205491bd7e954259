// Call is one execution of a command: its arguments, the keys that it works on and its reply.
//
// A command either writes its reply and returns OK, or returns an error whose message is the reply.
// It finds all of its keys and checks all of its arguments before it changes anything. It need not
// care about missing pages (collections/tree.h).
#ifndef RINGLEADER_REDIS_COMMANDS_CALL_H_
#define RINGLEADER_REDIS_COMMANDS_CALL_H_

#include <cstddef>
#include <cstdint>
#include <functional>
#include <string>
#include <utility>
#include <vector>

#include "absl/status/statusor.h"
#include "absl/strings/match.h"
#include "common/base/status.h"
#include "common/env/random.h"
#include "redis/commands/keyspace.h"
#include "redis/protocol/reply_writer.h"
#include "redis/protocol/request_parser.h"

namespace ringleader::redis {

enum class Action : uint8_t { kRead, kWrite, kScript, kConfigure, kPublish, kSubscribe };

// Returns an error unless the caller may perform the action on the key. A null key stands for all
// keys of the database. The last two actions take a channel as their key. An empty guard allows
// everything.
using Guard = std::function<absl::Status(Action action, int database, const std::string* key)>;

inline absl::Status Check(const Guard& guard, Action action, int database, const std::string* key) {
  return guard ? guard(action, database, key) : absl::OkStatus();
}

// Returns the error "ERR `cause`".
absl::Status Refusal(absl::string_view cause);
absl::Status SyntaxError();
absl::Status WrongType();
absl::Status ReplyTooLarge();
absl::Status WrongArity(absl::string_view command);
absl::Status CheckStringBytes(size_t bytes);

inline bool IsWord(absl::string_view argument, absl::string_view word) {
  return absl::EqualsIgnoreCase(argument, word);
}

absl::StatusOr<int64_t> IntegerOf(absl::string_view text);
// Refuses with "ERR `cause`" unless the text is an integer of at least `minimum`.
absl::StatusOr<int64_t> IntegerFrom(int64_t minimum, absl::string_view text,
                                    absl::string_view cause);
absl::StatusOr<int64_t> CountOf(absl::string_view text);
absl::StatusOr<int> DatabaseOf(absl::string_view text);
absl::StatusOr<int64_t> CheckedSum(int64_t a, int64_t b);
absl::StatusOr<std::string> CheckedFloatSum(long double a, long double b);

// Converts inclusive indexes, which count from the end if they are negative.
Span SpanOf(int64_t first, int64_t last, size_t size);

// Draws `count` distinct positions below `size`, or -`count` positions that may repeat.
absl::StatusOr<std::vector<size_t>> DrawPositions(int64_t count, size_t size, Random& random);

// The options NX, XX, GT and LT of the commands that set an expiry.
struct ExpiryConditions {
  bool if_none = false;
  bool if_any = false;
  bool if_later = false;
  bool if_earlier = false;

  // Returns false if the word is none of the options.
  bool Take(absl::string_view word);
  bool Allow(int64_t old_ms, int64_t new_ms) const;
};

struct ScanOptions {
  uint64_t cursor = 0;
  int64_t count = 10;
  std::string pattern = "*";
  std::string type;  // in lower case; empty: any
  bool wants_values = true;
};
// Reads the cursor at `cursor_at` and the options after it. Only SCAN has the option TYPE, and only
// HSCAN has NOVALUES.
absl::StatusOr<ScanOptions> ScanOptionsOf(const Arguments& arguments, size_t cursor_at);
absl::Status CheckPattern(absl::string_view pattern);

// The arguments of LMPOP, ZMPOP and their blocking forms.
struct MultiPop {
  Span keys;
  bool takes_first = false;
  int64_t count = 1;
};
absl::StatusOr<MultiPop> MultiPopOf(const Arguments& arguments, size_t count_at,
                                    absl::string_view first_word, absl::string_view last_word);
// Reads the LIMIT of SINTERCARD and ZINTERCARD, from `at` to the end. 0 means no limit.
absl::StatusOr<size_t> CardinalityLimitOf(const Arguments& arguments, size_t at);

// Converts the seconds for which a command may block.
absl::StatusOr<int64_t> TimeoutMillisOf(const std::string& text);

struct Call {
  const Arguments& arguments;
  Keyspace& keyspace;
  ReplyWriter& reply;
  int& database;  // SELECT changes it
  Random& random;
  const Guard& guard;
  bool counts_lookups = false;
  bool is_in_script = false;
  bool has_waited = false;  // a blocking command runs again

  const std::string& operator[](size_t at) const { return arguments[at]; }
  size_t size() const { return arguments.size(); }
  std::string name() const;

  // The following functions take the position of a key among the arguments.
  Key KeyAt(size_t at) const { return {database, arguments[at]}; }
  // Returns the value of any type, or null.
  absl::StatusOr<Value*> Find(size_t at);
  absl::StatusOr<std::string*> FindString(size_t at);
  // Returns null unless the key holds a string in pages. FindString would read all of them.
  Bitmap* FindBitmap(size_t at);
  // Returns the string for a change in place, after creating it empty if the key does not exist.
  absl::StatusOr<std::string*> EditString(size_t at);
  // Returns the collection, which is empty if the key does not exist.
  template <typename Collection>
  absl::StatusOr<Collection*> Open(size_t at);
  // Returns true if the command has waited, and the key now has another type. As in Redis, the
  // command then takes the key for absent, and goes on waiting.
  bool WaitsDespite(size_t at, const Value::Data& type);
  // Must follow every change of a value in place.
  void MarkChanged(size_t at) { keyspace.MarkChanged(KeyAt(at)); }

  // These write a whole reply and return OK.
  absl::Status ReplyOk();
  absl::Status ReplyInteger(int64_t number);
  absl::Status ReplyCount(size_t count) { return ReplyInteger(static_cast<int64_t>(count)); }
  absl::Status ReplyBulk(absl::string_view bytes);
  absl::Status ReplyBulkOrNull(const std::string* bytes);
  absl::Status ReplyNull() { return ReplyBulkOrNull(nullptr); }
  absl::Status ReplyNullArray();
  // Writes a page of HSCAN, SSCAN or ZSCAN.
  absl::Status ReplyScan(uint64_t cursor, const std::vector<std::string>& elements);
  // Asks to wait for a value of this type at one of the keys, and writes the reply to a timeout.
  absl::Status Block(int64_t timeout_ms, Span keys, const Value::Data& type);
  // Replaces the key at `at` by the collection, and replies with its size.
  template <typename Collection>
  absl::Status StoreAndReply(size_t at, Collection collection);
};

template <typename Collection>
absl::StatusOr<Collection*> Call::Open(size_t at) {
  ASSIGN_OR_RETURN(Value * value, Find(at));
  if (value == nullptr) {
    // An earlier argument may name the same key, and its pointer must stay valid.
    std::optional<Value>& empty = keyspace.SlotOf(KeyAt(at)).value;
    if (!empty.has_value() || !std::holds_alternative<Collection>(empty->data))
      empty = Value{Collection()};
    value = &*empty;
    value->expires_ms = 0;
  }
  auto* const collection = std::get_if<Collection>(&value->data);
  if (collection == nullptr) return WrongType();
  return collection;
}

template <typename Collection>
absl::Status Call::StoreAndReply(size_t at, Collection collection) {
  const size_t count = collection.size();
  keyspace.Put(KeyAt(at), {std::move(collection)});
  return ReplyCount(count);
}

}  // namespace ringleader::redis

#endif  // RINGLEADER_REDIS_COMMANDS_CALL_H_
