#include "tests/simulation/key_value/key_value_worker.h"

#include <string>

namespace ringleader::simulation {

absl::Status KeyValueWorker::Start() {
  ASSIGN_OR_RETURN(bucket_, connection_.OpenBucket(kBucket));
  ASSIGN_OR_RETURN(pairs_, connection_.OpenBucket(kPairs));
  ASSIGN_OR_RETURN(locks_, connection_.OpenLocks());
  key_watch_ = bucket_->Watch(kCounter, [this](const BucketHandle::Found& found) {
    if (found.ok()) Record(Kind::kSawKey, *found ? std::stoull((*found)->value) : 0);
  });
  query_watch_ = connection_.Table(kBucket).WatchQuery(
      "#k = :k", {{":k", kCounter}},
      [this](const absl::StatusOr<std::vector<Item>>& items) {
        if (items.ok())
          Record(Kind::kSawQuery,
                 items->empty() ? 0 : std::stoull(items->front().Find("value")->bytes()));
      },
      {.names = {{"#k", "key"}}});
  prefix_watch_ = pairs_->WatchPrefix("pair/", [this](const auto& entries) {
    if (entries.ok()) RecordPair(Kind::kSawPair, *entries, recorder_.now_ns());
  });
  connection_.executor().Post([this] {
    CompareAndSet();
    Increment();
    WritePair();
    ReadPair();
    Operate();
    Acquire();
  });
  return absl::OkStatus();
}

void KeyValueWorker::Record(KeyValueEvent::Kind kind, uint64_t number,
                            std::optional<int64_t> time_ns) const {
  recorder_.record({kind, id_, number, time_ns.value_or(recorder_.now_ns())});
}

void KeyValueWorker::Later(int64_t pause_ms_max, void (KeyValueWorker::*step)()) {
  connection_.executor().PostAfter(std::chrono::milliseconds(random_.Between(1, pause_ms_max)),
                                   std::bind_front(step, this));
}

bool KeyValueWorker::EndsLoop() {
  if (!stop_.stop_requested()) return false;
  --loops_;
  return true;
}

void KeyValueWorker::CompareAndSet() {
  if (EndsLoop()) return;
  bucket_->GetAsync(kCounter).OnReady([this](const BucketHandle::Found& found) {
    if (!found.ok()) return Later(500, &KeyValueWorker::CompareAndSet);
    const BucketEntry entry = found->value_or(BucketEntry{"0", {}});
    const uint64_t next = std::stoull(entry.value) + 1;
    Record(Kind::kTried, next);
    bucket_->PutAsync(kCounter, std::to_string(next), {.if_version = entry.version})
        .OnReady([this, next](const absl::Status& status) {
          if (KindOf(status) != ErrorKind::kUnknownOutcome)
            Record(status.ok() ? Kind::kAdded : Kind::kRefused, next);
          Later(random_.Chance(0.5) ? 2 : 2000, &KeyValueWorker::CompareAndSet);
        });
  });
}

void KeyValueWorker::Increment() {
  if (EndsLoop()) return;
  Record(Kind::kIncrementing, 0);
  pairs_->IncrementAsync(kSum).OnReady([this](const absl::StatusOr<int64_t>& sum) {
    if (KindOf(sum.status()) != ErrorKind::kUnknownOutcome)
      Record(sum.ok() ? Kind::kIncremented : Kind::kNotIncremented, sum.value_or(0));
    const auto next =
        random_.Chance(0.2) ? &KeyValueWorker::StoreSumAsBytes : &KeyValueWorker::Increment;
    Later(random_.Chance(0.5) ? 2 : 3000, next);
  });
}

// This keeps the value, and makes the next increment convert it.
void KeyValueWorker::StoreSumAsBytes() {
  pairs_->GetAsync(kSum).OnReady([this](const BucketHandle::Found& found) {
    if (!found.ok() || !found->has_value()) return Later(500, &KeyValueWorker::Increment);
    pairs_->PutAsync(kSum, (*found)->value, {.if_version = (*found)->version})
        .OnReady([this](const absl::Status&) { Later(2, &KeyValueWorker::Increment); });
  });
}

void KeyValueWorker::RecordPair(KeyValueEvent::Kind kind, const BucketEntries& entries,
                                int64_t time_ns) const {
  const auto number = [&entries](const char* key) {
    return entries.values.contains(key) ? std::stoull(entries.values.at(key)) : 0;
  };
  const bool is_whole = entries.is_snapshot && number(kFirstOfPair) == number(kLastOfPair);
  Record(is_whole ? kind : Kind::kTornPair, number(kFirstOfPair), time_ns);
}

void KeyValueWorker::WritePair() {
  if (EndsLoop()) return;
  pairs_->GetAsync(kFirstOfPair).OnReady([this](const BucketHandle::Found& found) {
    if (!found.ok()) return Later(500, &KeyValueWorker::WritePair);
    const BucketEntry entry = found->value_or(BucketEntry{"0", {}});
    const uint64_t next = std::stoull(entry.value) + 1;
    pairs_->NewTransaction()
        .IfVersion(kFirstOfPair, entry.version)
        .Put(kFirstOfPair, std::to_string(next))
        .Put(kLastOfPair, std::to_string(next))
        .CommitAsync()
        .OnReady([this, next](const absl::Status& status) {
          if (status.ok()) Record(Kind::kPaired, next);
          Later(random_.Chance(0.5) ? 2 : 4000, &KeyValueWorker::WritePair);
        });
  });
}

void KeyValueWorker::ReadPair() {
  if (EndsLoop()) return;
  const int64_t began_ns = recorder_.now_ns();
  pairs_->EntriesAsync("pair/").OnReady([this, began_ns](const auto& entries) {
    if (entries.ok()) RecordPair(Kind::kReadPair, *entries, began_ns);
    Later(400, &KeyValueWorker::ReadPair);
  });
}

// Neither call may let two holders overlap, or a token fall.
void KeyValueWorker::Operate() {
  if (EndsLoop()) return;
  const auto again = [this](const auto&) { Later(10'000, &KeyValueWorker::Operate); };
  random_.Chance(0.15) ? locks_->BreakAsync("checked").OnReady(again)
                       : locks_->PruneAsync({}).OnReady(again);
}

void KeyValueWorker::Acquire() {
  lock_.reset();
  if (EndsLoop()) return;
  LockOptions options{.term = kTerm,
                      .stop = stop_.get_token(),
                      .on_lost = [this](const absl::Status&) { Record(Kind::kLost, 0); },
                      .on_waiting = [this](const absl::Status&) { Record(Kind::kWaited, 0); },
                      .remove_on_release = random_.Chance(0.3)};
  if (random_.Chance(0.3)) options.wait_max = std::chrono::milliseconds(random_.Below(2000));
  locks_->LockAsync("checked", options).OnReady([this](absl::StatusOr<LockHandle> lock) {
    if (!lock.ok()) return Later(200, &KeyValueWorker::Acquire);
    lock_ = *std::move(lock);
    Record(Kind::kAcquired, lock_->token());
    release_at_ns_ =
        recorder_.now_ns() + random_.Between(0, random_.Chance(0.6) ? 100 : 8000) * 1'000'000;
    Hold();
  });
}

// A holder that has lost the lock writes once more, as one does that was paused before its write.
void KeyValueWorker::Hold() {
  const int64_t before_ns = recorder_.now_ns();
  const uint64_t token = lock_->token();
  const bool is_held = lock_->IsHeld();
  if (is_held) Record(Kind::kHeld, token, before_ns);
  if (!is_held || random_.Chance(0.05)) {
    connection_.NewTransaction()
        .Add(lock_->Check())
        .Put(kBucket, {{"key", "fenced"}, {"value", std::to_string(token)}})
        .CommitAsync()
        .OnReady([this, token, before_ns](const absl::StatusOr<TransactionResult>& result) {
          if (result.ok()) Record(Kind::kFenced, token, before_ns);
        });
  }
  const bool continues = is_held && before_ns < release_at_ns_ && !stop_.stop_requested();
  if (is_held && !continues) lock_.reset();
  Later(50, continues ? &KeyValueWorker::Hold : &KeyValueWorker::Acquire);
}

}  // namespace ringleader::simulation
