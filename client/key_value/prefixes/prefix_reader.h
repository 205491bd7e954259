// PrefixReader brings its owner's copy of a prefix to one state of the bucket (node/prefixes.md).
//
// It works in **rounds**, and a round begins when the previous one has ended for all parts. Each
// part reads its next page, if it has one, and the keys that were written since its position. If no
// part finds anything in a round, none has changed at the instant at which that round began. A read
// waits for the locks in its prefix, so that instant divides no transaction. A single part needs no
// such round, because its newest response is a state already.
//
// Writers could spoil every round, so a reader that keeps finding changes asks the leaders to hold
// new writes of the prefix for a moment. A hold only helps it, and the proof does not rely on one.
//
// Threads: the connection's executor. One Read is under way at a time.
#ifndef RINGLEADER_CLIENT_KEY_VALUE_PREFIXES_PREFIX_READER_H_
#define RINGLEADER_CLIENT_KEY_VALUE_PREFIXES_PREFIX_READER_H_

#include <cstdint>
#include <functional>
#include <memory>
#include <optional>
#include <string>
#include <utility>
#include <vector>

#include "client/key_value/bucket_format.h"
#include "client/key_value/prefixes/bucket_prefix.h"
#include "client/routing/request_sender.h"

namespace ringleader::key_value {

// A prefix with more parts or bytes is not cached.
inline constexpr size_t kCachedPartsMax = 64;
inline constexpr uint64_t kCachedPrefixBytesMax = 4 << 20;

// Returns the query of a part's first page, in the form that a cache may keep.
data::v1::Request CachedPageQuery(const BucketPrefix& prefix, uint64_t first_token);

class PrefixReader {
 public:
  using Reply = std::function<void(const data::v1::Response&)>;

  class Owner {
   public:
    virtual ~Owner() = default;
    // A cache may answer only a request without `wants_time`. `reply` may run at once.
    virtual void Send(data::v1::Request request, Reply reply) = 0;
    virtual void Pause(Duration pause, std::function<void()> then) = 0;
    // Forgets all keys, because they are read again.
    virtual void Clear() = 0;
    // Takes a newer value of a key, or its deletion. An error ends the use of the reader.
    virtual absl::Status Take(std::string key, std::optional<StoredValue> value) = 0;
  };

  struct Effort {
    uint64_t bytes = 0;
    bool has_held_writes = false;
  };
  // It must keep the owner and the reader alive.
  using Done = std::function<void(const absl::StatusOr<Effort>&)>;

  // `id` is random. With `uses_cache`, the first pages may come from a cache.
  PrefixReader(BucketPrefix prefix, Owner& owner, client::RequestSender& router, const Clock& clock,
               uint64_t id, bool uses_cache)
      : prefix_(std::move(prefix)),
        owner_(owner),
        router_(router),
        clock_(clock),
        holder_(id),
        uses_cache_(uses_cache) {}

  // After a success, the owner's keys are a state that existed during the call. A later call reads
  // only what has changed, also after an error of the cluster.
  void Read(Done done);

  const BucketPrefix& prefix() const { return prefix_; }
  size_t part_count() const { return parts_.size(); }

 private:
  struct Part {
    PrefixPart tokens;
    std::optional<data::v1::Request> next_page;
    std::optional<data::v1::ChangePosition> position = std::nullopt;  // from its first page on
    bool is_current = false;  // its keys were a state of the partition at its latest response
  };
  struct Progress;
  using ProgressPointer = std::shared_ptr<Progress>;

  void BeginRound(const ProgressPointer& read);
  uint32_t HoldIfNeeded(Progress& read);
  void ReadPage(const ProgressPointer& read, Part& part, PartDone done);
  void ReadChanges(const ProgressPointer& read, Part& part, PartDone done);
  bool Accepts(Progress& read, const Part& part, const data::v1::Response& response) const;
  absl::Status TakeKeys(const data::v1::Page& page);
  void EndRound(const ProgressPointer& read);
  void Restart(const ProgressPointer& read);
  void Finish(Progress& read, const absl::Status& status);

  const BucketPrefix prefix_;
  Owner& owner_;
  client::RequestSender& router_;
  const Clock& clock_;
  uint64_t holder_;  // the id of its latest hold
  bool uses_cache_;
  std::vector<Part> parts_;  // empty: everything must be read
};

}  // namespace ringleader::key_value

#endif  // RINGLEADER_CLIENT_KEY_VALUE_PREFIXES_PREFIX_READER_H_
