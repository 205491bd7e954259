#include "gateway/redis/messaging/message_hub.h"

#include <algorithm>
#include <utility>

#include "absl/strings/str_cat.h"
#include "gateway/redis/execution/own_jobs.h"
#include "gateway/workers/buffer_limits.h"
#include "redis/commands/messages.h"
#include "redis/protocol/glob.h"

namespace ringleader::redis {
namespace {

constexpr Duration kRenewalPeriod = std::chrono::seconds(5);
constexpr Duration kUnrenewedMax = std::chrono::seconds(20);
constexpr int64_t kDirectoryStayMs = 30'000;
// Polls only make up for the signals of publishers that have died.
constexpr Duration kInboxPollPeriod = std::chrono::seconds(1);
constexpr Duration kFailedCyclePause = std::chrono::milliseconds(20);
constexpr uint32_t kInboxReadRecords = 1000;
constexpr size_t kOriginOffset = 16;  // in a record's name, after the time and the counter
// One transaction writes at most this much of the registry.
constexpr size_t kWrittenFieldsMax = 500;
constexpr size_t kWrittenFieldBytesMax = 1 << 20;
// The memory of a message beyond its channel and payload.
constexpr size_t kHeldMessageBytes = 192;

// Even a small gateway has room for the largest backlog of one subscriber.
size_t HeldMessagesBytesMax() { return gateway::BufferLimit(256 << 20, kReplyBytesMax / 4 * 5); }

}  // namespace

void MessageHub::Change(SubscriberPtr subscriber, std::vector<std::string> fields, bool adds) {
  engine_.executor.Post([this, change = SubscriptionChange{std::move(subscriber), std::move(fields),
                                                           adds}]() mutable {
    waiting_.push_back(std::move(change));
    BeginCycle();
  });
}

void MessageHub::Hasten() {
  if (std::ranges::all_of(channels_, [](const auto& each) { return each.second == 0; })) return;
  engine_.executor.Post([this] {
    pause_ = Duration(0);
    BeginCycle();
  });
}

bool MessageHub::HasLapsed() const {
  return !name_.empty() && HolderElapsed(renewed_, engine_.clock.Now()) > kUnrenewedMax;
}

void MessageHub::ListenToBell() {
  watcher_.Add(BellKey(name_), KeyWatcher::kOwnId,
               [this, seen = uint64_t{0}](const absl::StatusOr<Slot>& bell) mutable {
                 if (bell.ok() ? std::exchange(seen, bell->item_version) != bell->item_version
                               : absl::IsCancelled(bell.status())) {
                   Hasten();
                 }
                 return true;
               });
}

void MessageHub::BeginCycle() {
  if (is_cycling_) return;
  engine_.executor.Cancel(timer_);
  if (HasLapsed()) DropAll();
  if (name_.empty() && waiting_.empty()) return;
  is_cycling_ = true;
  if (name_.empty()) {
    engine_.store.shared().hub_number = engine_.random.Next();
    name_ = engine_.store.shared().HubName();
    renewed_ = engine_.clock.Now();
    ListenToBell();
  }
  for (SubscriptionChange& change : std::exchange(waiting_, {}))
    current_.push_back(std::move(change));
  pause_ = kInboxPollPeriod;
  cycle_began_ms_ = engine_.store.LatestNow();
  // Without subscribers, the inbox is read only before the next subscription.
  has_drained_ = !is_registered_ || (subscribers_.empty() && current_.empty());
  EraseDelivered();
}

void MessageHub::EraseDelivered() {
  if (delivered_.empty()) return has_drained_ ? ApplyChanges() : ReadInbox();
  engine_.store.EraseRecords(delivered_, [this](const absl::Status& status) {
    if (!status.ok() || HasLapsed()) return EndCycle(/*has_failed=*/true);
    delivered_.clear();
    EraseDelivered();
  });
}

// It always reads from the start, because a message with an early name may be committed late.
void MessageHub::ReadInbox() {
  engine_.store.ReadRecords(
      {.prefix = {kMessageDatabase, InboxQueue(name_)}, .count = kInboxReadRecords},
      [this](absl::StatusOr<Store::Records> inbox) {
        if (!inbox.ok()) return EndCycle(/*has_failed=*/true);
        std::vector<Record>& records = inbox->records;
        has_drained_ = !inbox->has_more ||
                       (!records.empty() && TimeOfRecord(records.back()) > cycle_began_ms_);
        const auto differ_in_origin = [](const Record& a, const Record& b) {
          return absl::ClippedSubstr(a.name, kOriginOffset) !=
                 absl::ClippedSubstr(b.name, kOriginOffset);
        };
        std::adjacent_find(records.begin(), records.end(), differ_in_origin) == records.end()
            ? TakeInbox(std::move(records))
            : OrderByCommit(records);
      });
}

// The clocks of gateways differ, and a client may publish through several of them in turn. Only a
// read by key returns the log index of a record.
void MessageHub::OrderByCommit(const std::vector<Record>& records) {
  engine_.store.Load({}, records, [this](absl::StatusOr<Store::Snapshot> snapshot) {
    if (!snapshot.ok()) return EndCycle(/*has_failed=*/true);
    std::vector<Record> ordered;
    for (std::optional<Record>& record : snapshot->records) {
      if (record.has_value()) ordered.push_back(*std::move(record));
    }
    std::stable_sort(ordered.begin(), ordered.end(), [](const Record& a, const Record& b) {
      return a.item_version < b.item_version;
    });
    TakeInbox(std::move(ordered));
  });
}

void MessageHub::TakeInbox(std::vector<Record> records) {
  delivered_ = std::move(records);
  if (!delivered_.empty()) pause_ = Duration(0);
  if (*held_bytes_ > HeldMessagesBytesMax()) DropLargestBacklogs();
  Deliver(delivered_);
  for (Record& record : delivered_) record.data = {};
  EraseDelivered();
}

void MessageHub::Deliver(const std::vector<Record>& records) {
  std::map<std::string, std::vector<Delivery>> lists;  // by field
  size_t order = 0;
  const auto add = [&](const auto& subscription, const auto& publication) {
    lists[subscription.first].push_back({publication, subscription.first, order++});
  };
  const std::string patterns = RegistryField(ChannelKind::kPattern, "");
  for (const Record& record : records) {
    std::optional<std::vector<Publication>> publications = DecodePublications(record.data);
    if (!publications.has_value()) return DropAll();
    for (Publication& each : *publications) {
      const auto publication = Hold(std::move(each));
      auto found = subscribers_.find(RegistryField(publication->kind, publication->channel));
      if (found != subscribers_.end()) add(*found, publication);
      if (publication->kind != ChannelKind::kPlain) continue;
      for (found = subscribers_.lower_bound(patterns);
           found != subscribers_.end() && absl::StartsWith(found->first, patterns); ++found) {
        if (MatchesGlob(absl::string_view(found->first).substr(1), publication->channel))
          add(*found, publication);
      }
    }
  }
  std::map<uint64_t, std::pair<SubscriberPtr, DeliveryBatch>> batches;
  for (auto& [field, deliveries] : lists) {
    const auto list = std::make_shared<const std::vector<Delivery>>(std::move(deliveries));
    for (const auto& [id, subscriber] : subscribers_.at(field)) {
      batches[id].first = subscriber;
      batches[id].second.push_back(list);
    }
  }
  for (auto& [id, batch] : batches) batch.first->deliver(std::move(batch.second));
}

std::shared_ptr<const Publication> MessageHub::Hold(Publication publication) {
  const size_t bytes = kHeldMessageBytes + publication.channel.size() + publication.payload.size();
  *held_bytes_ += bytes;
  budget_->Add(flow::ByteBudget::Use::kWork, static_cast<int64_t>(bytes));
  return {new Publication(std::move(publication)),
          [bytes, held_bytes = held_bytes_, budget = budget_](const Publication* held) {
            delete held;
            *held_bytes -= bytes;
            budget->Add(flow::ByteBudget::Use::kWork, -static_cast<int64_t>(bytes));
          }};
}

// Subscribers with similar backlogs may share their messages, so dropping one would free nothing.
void MessageHub::DropLargestBacklogs() {
  std::map<uint64_t, std::pair<const Subscriber*, size_t>> backlogs;  // by id
  size_t largest = 0;
  for (const auto& [field, subscribers] : subscribers_) {
    for (const auto& [id, subscriber] : subscribers) {
      const size_t bytes =
          subscriber->backlog_bytes == nullptr ? 0 : subscriber->backlog_bytes->load();
      backlogs[id] = {subscriber.get(), bytes};
      largest = std::max(largest, bytes);
    }
  }
  for (const auto& [id, backlog] : backlogs) {
    if (backlog.second > largest / 4 * 3) backlog.first->drop();
  }
}

void MessageHub::ApplyChanges() {
  for (const SubscriptionChange& change : std::exchange(current_, {})) {
    for (const std::string& field : change.fields) {
      const auto [found, is_new] = subscribers_.try_emplace(field);
      std::atomic<size_t>& count = channels_.at(static_cast<ChannelKind>(field[0]));
      count += is_new ? 1 : 0;
      change.adds ? void(found->second[change.subscriber->id] = change.subscriber)
                  : void(found->second.erase(change.subscriber->id));
      if (found->second.empty()) {
        subscribers_.erase(found);
        --count;
      }
      unwritten_.insert(field);
    }
    unconfirmed_.push_back(change.subscriber);
  }
  WriteRegistry();
}

void MessageHub::WriteRegistry() {
  if (unwritten_.empty()) {
    for (const SubscriberPtr& subscriber : std::exchange(unconfirmed_, {})) subscriber->confirm();
  }
  const Instant now = engine_.clock.Now();
  const bool renews = !is_registered_ || HolderElapsed(renewed_, now) > kRenewalPeriod;
  if (name_.empty() || (unwritten_.empty() && !renews)) return EndCycle(/*has_failed=*/false);
  std::vector<Request> requests;
  if (renews) {
    const bool leaves = subscribers_.empty() && unwritten_.empty();
    requests.push_back({&RenewCommand(),
                        {"renew", kDirectoryKey, name_, absl::StrCat(leaves ? 0 : kDirectoryStayMs),
                         is_registered_ ? "1" : "0"}});
    if (leaves) DropAll();
  }
  size_t fields = 0;
  size_t bytes = 0;
  for (const std::string& field : unwritten_) {
    if (fields == kWrittenFieldsMax || bytes > kWrittenFieldBytesMax) break;
    ++fields;
    bytes += field.size();
    const std::string key = RegistryKey(name_, static_cast<ChannelKind>(field[0]));
    const auto found = subscribers_.find(field);
    requests.push_back(found == subscribers_.end()
                           ? RequestOf({"hdel", key, field})
                           : RequestOf({"hset", key, field, absl::StrCat(found->second.size())}));
  }
  RunOwnJob(scheduler_, kMessageDatabase, std::move(requests),
            [this, now, renews, fields](const absl::StatusOr<int64_t>& reply) {
              reply.ok() ? RegistryWritten(now, renews, fields, *reply)
                         : EndCycle(/*has_failed=*/true);
            });
}

void MessageHub::RegistryWritten(const Instant& began, bool has_renewed, size_t fields,
                                 int64_t has_counted) {
  if (name_.empty() || HasLapsed() || (has_renewed && is_registered_ && has_counted == 0)) {
    DropAll();
    return EndCycle(/*has_failed=*/false);
  }
  is_registered_ = true;
  if (has_renewed) renewed_ = began;
  unwritten_.erase(unwritten_.begin(), std::next(unwritten_.begin(), static_cast<int64_t>(fields)));
  unwritten_.empty() && !unconfirmed_.empty() ? WriteRegistry() : EndCycle(/*has_failed=*/false);
}

void MessageHub::EndCycle(bool has_failed) {
  is_cycling_ = false;
  const bool has_work = !waiting_.empty() || !unwritten_.empty();
  const Duration pause = has_failed ? kFailedCyclePause : has_work ? Duration(0) : pause_;
  timer_ = engine_.executor.PostAfter(pause, [this] { BeginCycle(); });
}

void MessageHub::DropAll() {
  std::map<uint64_t, SubscriberPtr> dropped;
  for (auto& [field, subscribers] : std::exchange(subscribers_, {})) dropped.merge(subscribers);
  for (const SubscriptionChange& change : std::exchange(current_, {}))
    dropped[change.subscriber->id] = change.subscriber;
  for (const SubscriberPtr& subscriber : std::exchange(unconfirmed_, {}))
    dropped[subscriber->id] = subscriber;
  for (const auto& [id, subscriber] : dropped) subscriber->drop();
  if (!name_.empty()) watcher_.Remove(BellKey(name_), KeyWatcher::kOwnId);
  name_.clear();
  is_registered_ = false;
  unwritten_.clear();
  delivered_.clear();
  for (auto& [kind, count] : channels_) count = 0;
}

}  // namespace ringleader::redis
