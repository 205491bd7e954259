#include "gateway/redis/execution/script_listing.h"

#include <algorithm>
#include <utility>

namespace ringleader::redis {
namespace {

// A transaction cannot use more keys than these, so further ones are not remembered.
constexpr size_t kRememberedKeysMax = 100'000;
constexpr size_t kRememberedBytesMax = 12 << 20;
// The reads grow, so that a script that uses few of the listed keys does not pay for all.
constexpr size_t kFirstReadAheadKeys = 16;
constexpr size_t kReadAheadGrowth = 4;

}  // namespace

void ScriptListing::List(int database, const Arguments& arguments, int protocol,
                         Callback<std::string> done) {
  absl::StatusOr<KeyList> list = KeyList::Of(arguments, protocol);
  if (!list.ok()) return done(list.status());
  const uint64_t cursor = list->options().cursor;
  if (cursor == 0 || !window_.has_value() || window_->database() != database)
    window_.emplace(store_, database, keys_.keyspace());
  walk_.emplace(Walk{*std::move(list), cursor});
  done_ = std::move(done);
  keys_.BeginListing(database, Then(&ScriptListing::Continue));
}

Done ScriptListing::Then(void (ScriptListing::*next)()) {
  return
      [this, next](const absl::Status& status) { status.ok() ? (this->*next)() : Finish(status); };
}

// A page has at most COUNT keys, unless they share a cursor. It ends earlier at the end of a window
// once it has passed COUNT keys, so COUNT also bounds the work.
void ScriptListing::Continue() {
  KeyList& list = walk_->list;
  const int64_t count = list.options().count;
  if (const auto entries = window_->From(walk_->cursor)) {
    for (const auto& [position, summary] : *entries) {
      const std::optional<size_t> type = TypeOf(summary);
      if (!type.has_value()) continue;
      if (!list.is_keys() && list.count() >= count && summary.cursor != walk_->cursor)
        return Finish(list.TakeReply(summary.cursor));
      walk_->cursor = summary.cursor;
      ++walk_->passed;
      list.AddIfMatching(summary.key, *type);
      if (list.bytes() > kReplyBytesMax) return Finish(ReplyTooLarge());
    }
    walk_->cursor = window_->end();
    if (walk_->cursor == 0 || (!list.is_keys() && walk_->passed >= count))
      return Finish(list.TakeReply(walk_->cursor));
  }
  window_->Fetch(walk_->cursor, count, Then(&ScriptListing::NoteFetched));
}

void ScriptListing::NoteFetched() {
  std::vector<Key> found;
  const absl::Span<const ScanWindow::Entry> entries = *window_->From(walk_->cursor);
  for (const auto& [position, summary] : entries) {
    if (listed_.size() == kRememberedKeysMax || listed_bytes_ > kRememberedBytesMax) break;
    if (!walk_->list.Matches(summary.key, summary.type) || !TypeOf(summary).has_value()) continue;
    Key key{window_->database(), summary.key};
    if (keys_.keyspace().Has(key) || listed_.contains(key)) continue;
    listed_bytes_ += key.name.size();
    listed_order_.push_back(&*listed_.insert(key).first);
    found.push_back(std::move(key));
  }
  keys_.ConfirmListed(std::move(found), Then(&ScriptListing::Continue));
}

std::optional<size_t> ScriptListing::TypeOf(const ItemSummary& summary) const {
  const Keyspace& keyspace = keys_.keyspace();
  const auto used = keyspace.slots().find({window_->database(), summary.key});
  if (used == keyspace.slots().end()) {
    if (IsExpired(summary.expires_ms, keyspace.now_ms())) return std::nullopt;
    return summary.type;
  }
  const std::optional<Value>& value = used->second.value;
  if (!value.has_value() || value->is_empty_collection()) return std::nullopt;
  return value->data.index();
}

void ScriptListing::Finish(absl::StatusOr<std::string> reply) {
  walk_.reset();
  std::exchange(done_, nullptr)(std::move(reply));
}

bool ScriptListing::ReadAhead(const Key& key) {
  if (expected_ == listed_order_.size() || !listed_.contains(key)) return false;
  const size_t end =
      std::min(listed_order_.size(), kFirstReadAheadKeys + expected_ * kReadAheadGrowth);
  for (; expected_ < end; ++expected_) keys_.Expect(*listed_order_[expected_]);
  return true;
}

bool ScriptListing::HasVanishedKey(int database, const Request& request) const {
  if (listed_.empty()) return false;
  const Keyspace::Slots& slots = keys_.keyspace().slots();
  return std::ranges::any_of(request.KeyArguments(), [&](size_t at) {
    const auto used = slots.find({database, request.arguments[at]});
    return used != slots.end() && !used->second.is_written && !used->second.value.has_value() &&
           listed_.contains(used->first);
  });
}

}  // namespace ringleader::redis
