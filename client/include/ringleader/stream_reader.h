// StreamReader reads the changes of one table from all shards of its stream (docs/streams.md).
//
//   auto reader = client->OpenStream("orders", {.position = saved});
//   while (true) {
//     auto page = (*reader)->ReadWithin(std::chrono::seconds(20));
//     ...  // handle page->records, then save (*reader)->position()
//   }
//
// The changes of one item arrive in order. Changes of different items may arrive in any order.
// Thread-compatible. The Client outlives the reader, and its callbacks must not call a form that
// waits.
#ifndef RINGLEADER_CLIENT_INCLUDE_RINGLEADER_STREAM_READER_H_
#define RINGLEADER_CLIENT_INCLUDE_RINGLEADER_STREAM_READER_H_

#include <chrono>
#include <cstdint>
#include <string>
#include <vector>

#include "absl/functional/any_invocable.h"
#include "absl/status/statusor.h"
#include "model/item.h"

namespace ringleader {

struct StreamOptions {
  enum class Start {
    kOldest,  // the oldest record that is retained
    kLatest,  // the first change after OpenStream
  };
  Start start = Start::kOldest;
  // Resumes at a StreamReader::position() instead, in the stream that it came from.
  std::string position = {};
};

struct StreamRecord {
  enum class Kind { kInsert, kModify, kRemove };
  Kind kind = Kind::kInsert;
  model::Item key = {};
  model::Item old_item = {};  // empty if there was none, or if the stream's view omits it
  model::Item new_item = {};  // likewise
  int64_t time_us = 0;        // since 1970; equal in all records of one transaction
  bool expired = false;       // the item was removed by expiry
  uint64_t shard = 0;
  uint64_t sequence = 0;  // rises within the shard
};

struct StreamPage {
  std::vector<StreamRecord> records;
  bool ended = false;  // the stream is disabled, and these are its last records
};

class StreamReader {
 public:
  virtual ~StreamReader() = default;

  // Returns the next records, at most about 16 MiB. It does not wait for changes: an empty page
  // means that no shard had any. An unavailable shard is an error only if no other shard has
  // records. An error leaves no record behind, so Read may be called again. kTrimmed: records at
  // the position are no longer retained.
  virtual absl::StatusOr<StreamPage> Read() = 0;

  // Returns the position after all records that Read has returned, as one line of ASCII text.
  virtual std::string position() const = 0;

  // Reads like Read, but waits up to `wait_max` for a record or the end of the stream. It notices a
  // change within about 200 ms. A subclass that does not override it does not wait.
  virtual absl::StatusOr<StreamPage> ReadWithin(std::chrono::milliseconds /*wait_max*/) {
    return Read();
  }

  // Passes the result of ReadWithin to `done`, on the client's thread. Until then, the reader may
  // only be destroyed, which ends the read with kUnavailable.
  virtual void ReadAsync(std::chrono::milliseconds wait_max,
                         absl::AnyInvocable<void(absl::StatusOr<StreamPage>)> done) {
    done(ReadWithin(wait_max));
  }
};

}  // namespace ringleader

#endif  // RINGLEADER_CLIENT_INCLUDE_RINGLEADER_STREAM_READER_H_
