// EmptyRanges remembers key ranges of one database that hold only deleted keys.
//
// LevelDB's iterators step over deleted keys one by one until a compaction removes them, and such a
// step cannot be interrupted. A queue-like table would pay for all of its deletes in every read. An
// iterator from Wrap records each slow forward step, and later iterators jump over that range.
//
// Invariant: no live key is in a remembered range. Every put must therefore be reported.
//
// Not thread-safe.
#ifndef RINGLEADER_NODE_STORAGE_EMPTY_RANGES_H_
#define RINGLEADER_NODE_STORAGE_EMPTY_RANGES_H_

#include <cstdint>
#include <functional>
#include <map>
#include <memory>
#include <string>

#include "absl/strings/string_view.h"
#include "common/env/clock.h"
#include "leveldb/iterator.h"
#include "leveldb/write_batch.h"
#include "model/codec/key_codec.h"

namespace ringleader {

inline constexpr char kAfterAllKeys[] = "\xff";

class EmptyRanges {
 public:
  using OnSlowStep = std::function<void(const model::KeyRange& range, int64_t cost_us)>;

  // Remembers the steps that take at least `cost_min_us`, and reports them to `on_slow_step`.
  EmptyRanges(const Clock& clock, int64_t cost_min_us, OnSlowStep on_slow_step)
      : clock_(clock), cost_min_us_(cost_min_us), on_slow_step_(std::move(on_slow_step)) {}

  // Must be called for every batch that may hold a put.
  void Written(const leveldb::WriteBatch& batch);
  // Returns an iterator that behaves like `inner`, which must be new. It must not outlive this.
  // `inner` may end at `limit`.
  std::unique_ptr<leveldb::Iterator> Wrap(std::unique_ptr<leveldb::Iterator> inner,
                                          std::string limit = kAfterAllKeys);

  // Returns the end of the remembered range that has `key`, or else `key`.
  std::string Skip(const std::string& key);
  size_t size() const { return ranges_.size(); }

 private:
  class Skipping;
  struct Range {
    std::string limit;
    int64_t cost_us = 0;
  };
  using Ranges = std::map<std::string, Range, std::less<>>;  // disjoint, by start

  Ranges::iterator Find(absl::string_view key);
  void Add(std::string start, std::string limit, int64_t cost_us);
  void Put(absl::string_view key);
  void DropCheapest();

  const Clock& clock_;
  const int64_t cost_min_us_;
  const OnSlowStep on_slow_step_;
  Ranges ranges_;
  uint64_t writes_ = 0;  // an iterator from before a write sees another state
};

}  // namespace ringleader

#endif  // RINGLEADER_NODE_STORAGE_EMPTY_RANGES_H_
