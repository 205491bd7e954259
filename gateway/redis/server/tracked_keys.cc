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
    IsWord(arguments[1], "getredir") ? reply.Integer(redirect()) : Describe(reply);
    return absl::OkStatus();
  }
  if (arguments.size() < 3) return UnknownSubcommand(arguments);
  if (IsWord(arguments[1], "caching")) {
    RETURN_IF_ERROR(SetCaching(arguments));
  } else if (IsWord(arguments[2], "off")) {
    End();
  } else {
    ASSIGN_OR_RETURN(Options options, OptionsOf(arguments));
    if (options.sender != nullptr && options.sender != sender_) {
      unconfirmed_ = std::move(options);
      return absl::OkStatus();
    }
    Enable(std::move(options));
  }
  reply.Ok();
  return absl::OkStatus();
}

absl::Status TrackedKeys::SetCaching(const Arguments& arguments) {
  if (mode_ == Mode::kOff) {
    return Refusal(
        "CLIENT CACHING can be called only when the client is in tracking mode with OPTIN or "
        "OPTOUT mode enabled");
  }
  const bool opts_in = IsWord(arguments[2], "yes");
  if (arguments.size() != 3 || (!opts_in && !IsWord(arguments[2], "no"))) return SyntaxError();
  if (mode_ != (opts_in ? Mode::kOptIn : Mode::kOptOut)) {
    return Refusal(
        opts_in ? "CLIENT CACHING YES is only valid when tracking is enabled in OPTIN mode."
                : "CLIENT CACHING NO is only valid when tracking is enabled in OPTOUT mode.");
  }
  excepts_next_ = true;
  return absl::OkStatus();
}

void TrackedKeys::AwaitTarget(Done done) {
  CHECK(unconfirmed_.has_value());
  unconfirmed_->sender->AwaitTarget(
      [self = shared_from_this(), then = std::move(done)](const absl::Status& status) mutable {
        // End has discarded the options if the connection was closed meanwhile.
        std::optional<Options> options = std::exchange(self->unconfirmed_, std::nullopt);
        if (status.ok() && options.has_value()) self->Enable(*std::move(options));
        then(status);
      });
}

absl::Status TrackedKeys::RunQueuedCaching(const Arguments& arguments, ReplyWriter reply) {
  RETURN_IF_ERROR(Run(arguments, reply));
  excepts_next_ = false;
  is_excepted_ |= mode_ == Mode::kOptIn;
  return absl::OkStatus();
}

absl::StatusOr<TrackedKeys::Options> TrackedKeys::OptionsOf(const Arguments& arguments) const {
  if (!IsWord(arguments[2], "on")) return SyntaxError();
  Options options;
  for (size_t at = 3; at < arguments.size(); ++at) {
    const std::string& word = arguments[at];
    if (IsWord(word, "bcast") || IsWord(word, "prefix"))
      return Refusal("CLIENT TRACKING has no BCAST or PREFIX; use its default mode");
    if (IsWord(word, "noloop")) {
      options.skips_own_changes = true;
    } else if (IsWord(word, "redirect") && at + 1 < arguments.size()) {
      if (options.sender != nullptr)
        return Refusal("A client can only redirect to a single other client");
      ASSIGN_OR_RETURN(const int64_t target, IntegerOf(arguments[++at]));
      const bool is_known =
          sender_ != nullptr && sender_->target() == target && !sender_->is_broken();
      options.sender =
          is_known ? sender_ : std::make_shared<RedirectSender>(server_, client_, target);
    } else if (IsWord(word, "optin") || IsWord(word, "optout")) {
      const Mode mode = IsWord(word, "optin") ? Mode::kOptIn : Mode::kOptOut;
      if (options.mode != Mode::kAll && options.mode != mode)
        return Refusal("You can't specify both OPTIN mode and OPTOUT mode");
      options.mode = mode;
    } else {
      return SyntaxError();
    }
  }
  return options;
}

void TrackedKeys::Enable(Options options) {
  if (!is_on()) ++server_.counters.tracking_clients;
  mode_ = options.mode;
  skips_own_changes_ = options.skips_own_changes;
  if (sender_ == options.sender) return;
  if (sender_ != nullptr) sender_->End();
  sender_ = std::move(options.sender);
  if (sender_ == nullptr) return;
  sender_->OnBreak([weak = weak_from_this(), target = sender_->target()] {
    const std::shared_ptr<TrackedKeys> self = weak.lock();
    if (self == nullptr || self->client_.protocol != 3) return;
    ReplyWriter reply(self->output_, 3);
    reply.Push(2);
    reply.Bulk("tracking-redir-broken");
    reply.Integer(target);
    self->pushed_();
  });
}

void TrackedKeys::Describe(ReplyWriter& reply) const {
  std::vector<const char*> flags = {is_on() ? "on" : "off"};
  if (mode_ >= Mode::kOptIn) flags.push_back(mode_ == Mode::kOptIn ? "optin" : "optout");
  if (excepts_next_) flags.push_back(mode_ == Mode::kOptIn ? "caching-yes" : "caching-no");
  if (skips_own_changes_) flags.push_back("noloop");
  if (sender_ != nullptr && sender_->is_broken()) flags.push_back("broken_redirect");
  reply.Map(3);
  reply.Bulk("flags");
  reply.Set(flags.size());
  for (const char* const flag : flags) reply.Bulk(flag);
  reply.Bulk("redirect");
  reply.Integer(redirect());
  reply.Bulk("prefixes");
  reply.Array(0);
}

void TrackedKeys::Note(const UsedKey& used) {
  const bool is_opted = is_on() && (mode_ == Mode::kOptIn) == is_excepted_;
  const bool is_own_change = skips_own_changes_ && used.is_written;
  const bool tracks = is_opted && (used.is_read || (used.was_read && is_own_change));
  // The client may have cached what the job read before its write.
  bool is_stale = is_opted && used.was_read && !is_own_change;
  if (const auto known = versions_.find(used.key); known != versions_.end()) {
    const Tracked& old = known->second;
    const bool is_same = old.item_version.has_value() ? old.item_version == used.item_version
                                                      : old.digest == used.digest;
    if (!used.is_changed && (is_same || !tracks)) return;
    // Another client may have written just before this one.
    is_stale |=
        !is_own_change || (used.item_version != 0 &&
                           old.item_version.value_or(used.item_version) != used.item_version);
    Forget(used.key);
  }
  const bool can_follow = server_.counters.tracked_bytes < kTrackedBytesMax;
  if (is_stale || (tracks && !can_follow)) Invalidate(used.key);
  if (tracks && can_follow && (used.is_changed || !is_stale)) Follow(used);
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
  ++server_.counters.tracked_keys;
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
  --server_.counters.tracked_keys;
  server_.watcher.engine().executor.Post(
      [&watcher = server_.watcher, key, id = client_.id] { watcher.Remove(key, id); });
  versions_.erase(known);
  return true;
}

void TrackedKeys::Invalidate(const Key& key) {
  if (sender_ != nullptr) return sender_->Send(key.name);
  if (client_.protocol == 3) WriteInvalidation(client_, &key.name, output_);
}

void TrackedKeys::End() {
  while (!versions_.empty()) Forget(versions_.begin()->first);
  if (is_on()) --server_.counters.tracking_clients;
  if (sender_ != nullptr) std::exchange(sender_, nullptr)->End();
  unconfirmed_.reset();
  mode_ = Mode::kOff;
  skips_own_changes_ = excepts_next_ = false;
}

}  // namespace ringleader::redis
