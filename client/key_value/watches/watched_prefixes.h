// WatchedPrefixes holds the watched prefixes of one bucket and their receivers. It passes each
// changed key to the prefixes that contain it, so a write costs nothing for the others.
//
// Its owner works in **rounds** (bucket_follower.h). A round stages pages and changes, and ends
// with Commit or Fail. A prefix is **loaded** once its last page has been staged.
//
// Invariants
//   1. Commit is called only when the staged changes reach the newest write. It publishes only the
//      loaded prefixes, so each of them is one state of the bucket.
//   2. A receiver gets nothing from a round that began before it was added.
//   3. A prefix that exceeds a limit fails alone, gives up its memory, and is loaded again later.
//
// Threads: the connection's executor.
#ifndef RINGLEADER_CLIENT_KEY_VALUE_WATCHES_WATCHED_PREFIXES_H_
#define RINGLEADER_CLIENT_KEY_VALUE_WATCHES_WATCHED_PREFIXES_H_

#include <cstdint>
#include <deque>
#include <map>
#include <memory>
#include <optional>
#include <set>
#include <string>
#include <utility>
#include <vector>

#include "client/key_value/watches/watched_reads.h"

namespace ringleader::key_value {

class WatchedPrefixes {
  struct Prefix;

 public:
  struct PageRead {
    std::string prefix;
    std::string start_key;  // encoded; empty for the first page
    std::weak_ptr<Prefix> target;
  };
  struct Committed {
    bool has_changes = false;
    Duration valid_for{0};  // until a key expires, or all receivers are due a result
  };

  WatchedPrefixes(const Clock& clock, std::shared_ptr<flow::ByteBudget> budget)
      : clock_(clock), budget_(std::move(budget)) {}

  void Add(const std::string& name, uint64_t id, WatchedReads::Receiver receiver);
  void Remove(const std::string& name, uint64_t id);
  size_t size() const { return prefixes_.size(); }
  // Returns the longest prefix that all share. There must be one.
  std::string Scope() const;

  void BeginRound() { ++round_; }
  bool has_page_reads() const { return !unloaded_.empty(); }
  // Returns a page that a prefix lacks. Its response must reach StagePage in the same round.
  std::optional<PageRead> NextPageRead();
  void StagePage(const PageRead& read, const data::v1::Response& response);
  absl::Status StageChanges(const data::v1::Page& changes);
  // Starts all prefixes again, because the changes since the last round are unknown. `page` is the
  // first one of `scope`. The prefixes that it holds completely are loaded at once.
  absl::Status Restart(const std::string& scope, const data::v1::Page& page);
  // Gives a result to the receivers of the changed prefixes, and to all of them each second.
  Committed Commit();
  // Gives the error to all receivers. The staged keys stay for the next round.
  void Fail(const absl::Status& error);

 private:
  using PrefixPointer = std::shared_ptr<Prefix>;
  using Keys = std::vector<std::pair<std::string, std::optional<PrefixState::Entry>>>;

  absl::StatusOr<Keys> KeysOf(const data::v1::Page& page) const;
  void Distribute(const Keys& keys);
  void Stage(Prefix& prefix, const Keys::value_type& key);
  void Queue(const PrefixPointer& prefix);
  bool KeepsLimits(Prefix& prefix);
  void Abandon(Prefix& prefix, const absl::Status& error);
  void Report(Prefix& prefix, const absl::Status& error) const;
  bool Publish(Prefix& prefix);
  void SetExpiry(Prefix& prefix, std::optional<int64_t> expires_ms);

  const Clock& clock_;
  const std::shared_ptr<flow::ByteBudget> budget_;
  const std::shared_ptr<const Snapshot> no_items_ = std::make_shared<const Snapshot>();
  std::map<std::string, PrefixPointer, std::less<>> prefixes_;
  std::map<size_t, size_t> lengths_;  // the number of prefixes with each length
  std::deque<std::weak_ptr<Prefix>> unloaded_;
  std::set<std::string> touched_;                       // they have staged keys or new receivers
  std::set<std::pair<int64_t, std::string>> expiries_;  // the next one of each prefix
  uint64_t round_ = 0;
  std::optional<Instant> all_published_;
};

}  // namespace ringleader::key_value

#endif  // RINGLEADER_CLIENT_KEY_VALUE_WATCHES_WATCHED_PREFIXES_H_
