#include "client/key_value/watches/watched_prefixes.h"

#include <algorithm>
#include <vector>

#include "client/calls/errors.h"
#include "client/key_value/watches/prefix_notice.h"
#include "common/base/status.h"
#include "common/probes/mutants.h"

namespace ringleader::key_value {
namespace {

constexpr int kOpenPrefixReadsMax = 16;
// The changes grow during a rest, so a longer one could fall behind without end.
constexpr uint64_t kPacedPrefixBytesMax = 1 << 20;
// After a read that has held the writers, they get this many times as long to themselves.
constexpr int kRestPerHeldRead = 9;

}  // namespace

// Target is one watched prefix.
class WatchedPrefixes::Target final : public PrefixReader::Owner,
                                      public std::enable_shared_from_this<Target> {
 public:
  Target(const std::string& key, const Parts& parts, uint64_t id)
      : bucket_(key.substr(1, key.find('/', 1) - 1)),
        text_(key.substr(bucket_.size() + 2)),
        parts_(parts),
        id_(id) {}

  const std::string& bucket() const { return bucket_; }
  bool is_forgotten() const { return is_forgotten_; }
  bool IsIdle() const { return !needs_read_ && IsArmed(); }
  void NeedRead() { needs_read_ = true; }

  // A prefix that a notice has woken is read at once, and armed for a second read afterwards.
  void Read(ReadDone done) {
    began_ = parts_.router.Now();
    needs_read_ = std::exchange(is_woken_, false);
    on_notice_ = nullptr;
    if (const absl::Status prepared = Prepare(); !prepared.ok()) return done(Fail(prepared));
    const auto read = [self = shared_from_this(), done](const absl::Status& armed) {
      if (!armed.ok()) return done(self->Fail(armed));
      self->reader_->Read([self, done](const auto& effort) { done(self->EndRead(effort)); });
    };
    needs_read_ ? read(absl::OkStatus()) : Arm(read);
  }

  // Commits what was read, and drops the keys that have expired.
  WatchedResult Publish() {
    state_.Commit(parts_.clock);
    HoldWatched(memory_, state_.memory()).IgnoreError();  // a commit only frees memory
    Duration valid_for = kWatchRecheck;
    if (const std::optional<int64_t> expires_ms = state_.next_expiry_ms()) {
      const std::chrono::milliseconds left(*expires_ms - parts_.clock.WallMicros() / 1000);
      valid_for = std::min(kWatchRecheck, left);
    }
    return {.snapshot = no_items_, .valid_for = valid_for, .prefix = &state_};
  }

  absl::Status Fail(const absl::Status& error) {
    needs_read_ = has_failed_ = true;
    if (is_broken_ || !client::IsTransient(error)) {
      rest_ends_ = parts_.router.Now() + kWatchPausePerByte * static_cast<int64_t>(state_.bytes());
      is_broken_ = true;
      state_ = {};
      memory_.Set(0);
      CancelNotices();
    }
    return parts_.explain(error);
  }

  // Calls `done` with true when the prefix needs a read, or at once with false if it must poll.
  void WhenChanged(std::function<void(bool)> done) {
    if (needs_read_) return AfterRest(std::move(done));
    if (!IsArmed() && !MUTANT("watch-trusts-unleased-read")) return done(false);
    on_notice_ = std::move(done);
  }

  Duration NextPause(Duration previous) const {
    return std::max(PauseOfWatch(previous, has_failed_, has_changed_, read_time_),
                    rest_ends_ - parts_.router.Now());
  }

  void Forget() {
    is_forgotten_ = true;
    on_notice_ = nullptr;
    CancelNotices();
  }

 private:
  // The table may have been replaced by one of the other kind. Without one, any query fails alike.
  absl::Status Prepare() {
    const client::ClusterMap& map = parts_.router.map();
    const client::MapTable* const table = map.FindTable(bucket_);
    if (std::exchange(is_broken_, false)) {
      const bool is_ordered = table == nullptr || table->schema.key.sort.has_value();
      reader_.emplace(BucketPrefix{bucket_, is_ordered, text_}, *this, parts_.router, parts_.clock,
                      id_, /*uses_cache=*/false);
    }
    return reader_->prefix().is_ordered
               ? absl::OkStatus()
               : RequirePrefixes(map, "watches of a hashed bucket's prefix");
  }

  // Partitions only split, so a part keeps its first token.
  void Arm(const std::function<void(const absl::Status&)>& done) {
    const auto notices = std::make_shared<std::vector<std::shared_ptr<PrefixNotice>>>();
    for (const PrefixPart& part : reader_->prefix().Parts(parts_.router.map())) {
      std::shared_ptr<PrefixNotice>& notice = notices_[part.first_token];
      if (notice == nullptr) {
        notice = std::make_shared<PrefixNotice>(parts_.cache, reader_->prefix(), part.first_token,
                                                id_, [this] { TakeNotice(); });
      }
      notices->push_back(notice);
    }
    const auto failure = std::make_shared<absl::Status>();
    const auto arm = [notices, failure](size_t number, const PartDone& armed) {
      (*notices)[number]->Arm([failure, armed](const absl::Status& status) {
        failure->Update(status);
        armed();
      });
    };
    ForEachPart(notices->size(), arm, [failure, done] { done(*failure); });
  }

  bool IsArmed() const {
    return reader_.has_value() && notices_.size() == reader_->part_count() &&
           std::ranges::all_of(notices_, [](const auto& each) { return each.second->is_armed(); });
  }

  void CancelNotices() {
    for (const auto& [token, notice] : std::exchange(notices_, {})) notice->Cancel();
  }

  void TakeNotice() {
    needs_read_ = true;
    if (!on_notice_) return;
    is_woken_ = !has_changed_;
    AfterRest(std::exchange(on_notice_, nullptr));
  }

  void AfterRest(std::function<void(bool)> done) {
    const Duration rest = rest_ends_ - parts_.router.Now();
    if (rest <= Duration(0)) return done(true);
    parts_.executor.PostAfter(rest, [wake = std::move(done)] { wake(true); });
  }

  absl::StatusOr<WatchedResult> EndRead(const absl::StatusOr<PrefixReader::Effort>& effort) {
    if (!effort.ok()) return Fail(effort.status());
    const WatchedResult result = Publish();
    has_failed_ = false;
    read_time_ = parts_.router.Now() - began_;
    const bool is_busy = std::exchange(has_changed_, !state_.changed().empty()) && has_changed_;
    const Duration rest = read_time_ * (effort->has_held_writes ? kRestPerHeldRead
                                        : is_busy               ? 1
                                                                : 0);
    const auto bytes = static_cast<int64_t>(std::min(effort->bytes, kPacedPrefixBytesMax));
    rest_ends_ = std::max(began_ + kWatchPausePerByte * bytes,
                          parts_.router.Now() + std::min<Duration>(rest, kWatchRecheck));
    return result;
  }

  void Send(data::v1::Request request, PrefixReader::Reply reply) override {
    parts_.router.Execute(std::move(request), std::move(reply));
  }
  void Pause(Duration pause, std::function<void()> then) override {
    parts_.executor.PostAfter(pause, std::move(then));
  }
  void Clear() override { state_.BeginReplacement(); }
  absl::Status Take(std::string key, std::optional<StoredValue> value) override {
    state_.Stage(key, value);
    absl::Status status = state_.bytes() > kWatchedBytesMax ? WatchIsTooLarge()
                                                            : HoldWatched(memory_, state_.memory());
    if (is_forgotten_) status = absl::CancelledError();
    is_broken_ |= !status.ok();
    return status;
  }

  const std::string bucket_;
  const std::string text_;
  const Parts& parts_;
  const uint64_t id_;
  const std::shared_ptr<const Snapshot> no_items_ = std::make_shared<const Snapshot>();
  PrefixState state_;
  flow::ByteBudget::Charge memory_{parts_.budget, flow::ByteBudget::Use::kLasting};
  std::optional<PrefixReader> reader_;
  std::map<uint64_t, std::shared_ptr<PrefixNotice>> notices_;  // by the first token of their part
  std::function<void(bool)> on_notice_;                        // set while it is idle
  bool is_broken_ = true;                                      // the next read needs a new reader
  bool needs_read_ = true;
  bool is_woken_ = false;
  bool is_forgotten_ = false;
  // These are of the latest read, by the router's time.
  bool has_failed_ = false;
  bool has_changed_ = false;
  Duration began_{0};
  Duration read_time_{0};
  Duration rest_ends_{0};
};

// A notice follows its write, so even an idle prefix may lack a write that the caller has seen.
void WatchedPrefixes::Follow(const std::string& key, uint64_t id, WatchedReads::Receiver receiver) {
  Watched& watched = targets_[key];
  if (watched.target == nullptr)
    watched.target = std::make_shared<Target>(key, parts_, random_.Next());
  watched.target->NeedRead();
  Add(key, id,
      [&watched, earlier = reads_, receive = std::move(receiver),
       is_current = false](absl::StatusOr<WatchedResult> result) mutable {
        if (absl::IsCancelled(result.status()) || watched.read <= earlier) return true;
        const bool was_current = std::exchange(is_current, result.ok());
        if (result.ok()) result->is_first = !was_current;
        receive(result);
        return true;
      });
}

void WatchedPrefixes::Read(const std::string& key, ReadDone done) {
  Watched& watched = targets_.at(key);
  const TargetPointer target = watched.target;
  watched.read = ++reads_;
  if (is_closed_) return;
  if (target->IsIdle()) return done(target->Publish());
  turns_[target->bucket()].waiting.emplace_back(target, std::move(done));
  StartWaiting(target->bucket());
}

void WatchedPrefixes::StartWaiting(const std::string& bucket) {
  Turns& turns = turns_[bucket];
  while (!turns.waiting.empty() && turns.open < kOpenPrefixReadsMax && !is_closed_) {
    const auto [target, done] = std::move(turns.waiting.front());
    turns.waiting.pop_front();
    if (target->is_forgotten()) continue;
    ++turns.open;
    target->Read([this, bucket, reply = done](const absl::StatusOr<WatchedResult>& result) {
      parts_.executor.Post([this, bucket, outcome = result.status()] { EndTurn(bucket, outcome); });
      reply(result);
    });
  }
  if (turns.open == 0) turns_.erase(bucket);
}

// All prefixes need the same partitions, so the waiting ones learn of an outage at once.
void WatchedPrefixes::EndTurn(const std::string& bucket, const absl::Status& outcome) {
  Turns& turns = turns_.at(bucket);
  --turns.open;
  if (client::IsTransient(outcome) && KindOf(outcome) != ErrorKind::kThrottled) {
    for (const auto& [target, done] : std::exchange(turns.waiting, {})) done(target->Fail(outcome));
  }
  StartWaiting(bucket);
}

void WatchedPrefixes::WhenUncached(const std::string& key, const WatchedResult&,
                                   std::function<void(bool)> done) {
  const TargetPointer target = targets_.at(key).target;
  target->WhenChanged(std::move(done));
}

void WatchedPrefixes::Forget(const std::string& key) {
  targets_.extract(key).mapped().target->Forget();
}

Duration WatchedPrefixes::NextPause(const std::string& key, Duration previous) {
  return targets_.at(key).target->NextPause(previous);
}

}  // namespace ringleader::key_value
