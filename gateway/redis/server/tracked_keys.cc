#include "gateway/redis/server/tracked_keys.h"

#include <vector>

#include "gateway/redis/messaging/key_watcher.h"

namespace ringleader::redis {
namespace {

// For all connections of a gateway. Further keys are invalidated at once.
constexpr size_t kTrackedBytesMax = 64 << 20;

size_t TrackedBytesOf(const Key& key) { return 5 * key.name.size() + 512; }

}  // namespace

bool TrackedKeys::Handles(const Arguments& arguments) {
  return IsWord(arguments[1], "tracking") || IsWord(arguments[1], "caching") ||
         IsWord(arguments[1], "trackinginfo") || IsWord(arguments[1], "getredir");
}

absl::Status TrackedKeys::Run(const Arguments& arguments, ReplyWriter reply) {
  if (IsWord(arguments[1], "trackinginfo") || IsWord(arguments[1], "getredir")) {
    if (arguments.size() != 2) return UnknownSubcommand(arguments);
    IsWord(arguments[1], "getredir") ? reply.Integer(is_on() ? 0 : -1) : Describe(reply);
    return absl::OkStatus();
  }
  if (arguments.size() < 3) return UnknownSubcommand(arguments);
  if (IsWord(arguments[1], "caching")) {
    if (arguments.size() != 3 || mode_ < Mode::kOptIn ||
        !IsWord(arguments[2], mode_ == Mode::kOptIn ? "yes" : "no")) {
      return Refusal("CLIENT CACHING YES needs tracking in OPTIN mode, and NO needs OPTOUT mode");
    }
    excepts_next_ = true;
  } else if (IsWord(arguments[2], "off")) {
    End();
  } else {
    RETURN_IF_ERROR(Enable(arguments));
  }
  reply.Ok();
  return absl::OkStatus();
}

absl::Status TrackedKeys::RunQueuedCaching(const Arguments& arguments, ReplyWriter reply) {
  RETURN_IF_ERROR(Run(arguments, reply));
  excepts_next_ = false;
  is_excepted_ |= mode_ == Mode::kOptIn;
  return absl::OkStatus();
}

absl::Status TrackedKeys::Enable(const Arguments& arguments) {
  if (!IsWord(arguments[2], "on")) return SyntaxError();
  Mode mode = Mode::kAll;
  bool skips_own_changes = false;
  for (size_t at = 3; at < arguments.size(); ++at) {
    const std::string& word = arguments[at];
    if (IsWord(word, "bcast") || IsWord(word, "prefix") || IsWord(word, "redirect"))
      return Refusal(
          "CLIENT TRACKING has no BCAST, PREFIX or REDIRECT; use its default mode with RESP3");
    if (IsWord(word, "noloop")) {
      skips_own_changes = true;
    } else if (mode == Mode::kAll && (IsWord(word, "optin") || IsWord(word, "optout"))) {
      mode = IsWord(word, "optin") ? Mode::kOptIn : Mode::kOptOut;
    } else {
      return SyntaxError();
    }
  }
  if (client_.protocol != 3) return Refusal("CLIENT TRACKING needs RESP3: send HELLO 3 first");
  mode_ = mode;
  skips_own_changes_ = skips_own_changes;
  return absl::OkStatus();
}

void TrackedKeys::Describe(ReplyWriter& reply) const {
  std::vector<const char*> flags = {is_on() ? "on" : "off"};
  if (mode_ >= Mode::kOptIn) flags.push_back(mode_ == Mode::kOptIn ? "optin" : "optout");
  if (skips_own_changes_) flags.push_back("noloop");
  reply.Map(3);
  reply.Bulk("flags");
  reply.Set(flags.size());
  for (const char* const flag : flags) reply.Bulk(flag);
  reply.Bulk("redirect");
  reply.Integer(is_on() ? 0 : -1);
  reply.Bulk("prefixes");
  reply.Array(0);
}

void TrackedKeys::Note(const UsedKey& used, bool is_read) {
  const bool tracks = is_read && is_on() && (mode_ == Mode::kOptIn) == is_excepted_;
  const auto known = versions_.find(used.key);
  if (!tracks && (known == versions_.end() || !used.is_changed)) return;
  bool is_stale = used.is_changed && !(skips_own_changes_ && used.is_written);
  if (known != versions_.end()) {
    const Tracked& old = known->second;
    if (!used.is_changed && (old.item_version.has_value() ? old.item_version == used.item_version
                                                          : old.digest == used.digest))
      return;
    // Another client may have written just before this one.
    is_stale |=
        !used.is_changed || (used.item_version != 0 &&
                             old.item_version.value_or(used.item_version) != used.item_version);
    Forget(used.key);
  }
  const bool can_follow = server_.counters.tracked_bytes < kTrackedBytesMax &&
                          (!used.is_changed || used.digest.has_value());
  if (is_stale || (tracks && !can_follow)) return Invalidate(used.key);
  if (tracks) Follow(used);
}

void TrackedKeys::Changed(const Key& key, uint64_t number) {
  const auto known = versions_.find(key);
  if (known == versions_.end() || known->second.number != number) return;
  if (holds_changes_) {
    held_changes_[key] = number;
    return;
  }
  Forget(key);
  Invalidate(key);
}

void TrackedKeys::EndWrites() {
  holds_changes_ = false;
  for (const auto& [key, number] : std::exchange(held_changes_, {})) Changed(key, number);
}

void TrackedKeys::Follow(const UsedKey& used) {
  Tracked tracked{.number = ++last_number_, .digest = used.digest};
  if (!used.is_changed) tracked.item_version = used.item_version;
  versions_[used.key] = tracked;
  server_.counters.tracked_bytes += TrackedBytesOf(used.key);
  const auto changed = [weak = weak_from_this(), key = used.key, number = tracked.number] {
    const std::shared_ptr<TrackedKeys> self = weak.lock();
    if (self == nullptr || !self->versions_.contains(key)) return;
    self->Changed(key, number);
    self->pushed_();
  };
  KeyWatcher& watcher = server_.watcher;
  auto listen = [&store = watcher.engine().store, &home = server_.engine.executor, tracked,
                 changed](const absl::StatusOr<Slot>& slot) mutable {
    if (!tracked.item_version.has_value()) {
      // The lease that has ended is older than the write, and a read follows.
      if (absl::IsCancelled(slot.status())) return true;
      if (slot.ok() && DigestOf(*slot) == tracked.digest) tracked.item_version = slot->item_version;
    }
    const bool holds =
        slot.ok() && slot->item_version == tracked.item_version &&
        !(slot->value.has_value() && IsExpired(slot->value->changes_ms(), store.RoughlyNow()));
    if (!holds) home.Post(changed);
    return holds;
  };
  watcher.engine().executor.Post(
      [&watcher, key = used.key, id = client_.id, listen] { watcher.Add(key, id, listen); });
}

bool TrackedKeys::Forget(const Key& key) {
  const auto known = versions_.find(key);
  if (known == versions_.end()) return false;
  server_.counters.tracked_bytes -= TrackedBytesOf(key);
  server_.watcher.engine().executor.Post(
      [&watcher = server_.watcher, key, id = client_.id] { watcher.Remove(key, id); });
  versions_.erase(known);
  return true;
}

void TrackedKeys::Invalidate(const Key& key) {
  if (client_.protocol != 3) return;
  ReplyWriter reply(output_, client_.protocol);
  reply.Push(2);
  reply.Bulk("invalidate");
  reply.Array(1);
  reply.Bulk(key.name);
}

void TrackedKeys::End() {
  while (!versions_.empty()) Forget(versions_.begin()->first);
  mode_ = Mode::kOff;
  skips_own_changes_ = excepts_next_ = false;
}

}  // namespace ringleader::redis
