// MessageHub serves the subscribers of one gateway. It keeps their subscriptions in the registry
// (commands/messages.h), and hands them the messages from the gateway's inbox.
//
// It repeats one cycle: read the inbox, deliver, erase what was read, and then apply the changes of
// subscriptions that were asked for before the read. A publisher starts a cycle through the
// bell key (execution/outbox.h). Invariants:
//   1. A subscriber gets every message that is published after its subscription was confirmed and
//      before it asks to end it, and none that was published before it asked to begin it.
//   2. Publishers ignore a gateway that has not renewed its name for 30 seconds. A hub without a
//      renewal for 20 seconds therefore drops all subscribers, and starts again under a new name.
//   3. While the messages that subscribers still refer to take too much memory, each cycle drops
//      the subscribers with the largest backlogs.
//
// Threads: any thread may call the public methods. Everything else, and the functions of
// subscribers, run on the engine's executor.
#ifndef RINGLEADER_GATEWAY_REDIS_MESSAGING_MESSAGE_HUB_H_
#define RINGLEADER_GATEWAY_REDIS_MESSAGING_MESSAGE_HUB_H_

#include <atomic>
#include <functional>
#include <map>
#include <memory>
#include <set>
#include <string>
#include <vector>

#include "gateway/redis/execution/scheduler.h"
#include "gateway/redis/messaging/key_watcher.h"

namespace ringleader::redis {

struct Delivery {
  std::shared_ptr<const Publication> publication;
  std::string field;  // of the subscription, as RegistryField returns it
  size_t order = 0;   // within its batch
};
// A batch has a list for each subscription. All of its subscribers share that list, so the memory
// of a batch does not multiply by their number.
using DeliveryBatch = std::vector<std::shared_ptr<const std::vector<Delivery>>>;

struct Subscriber {
  uint64_t id = 0;
  std::function<void(DeliveryBatch)> deliver;
  std::function<void()> confirm;  // a change is in effect
  std::function<void()> drop;     // it may have missed messages
  // The bytes of the messages that it keeps for later. It is null if it keeps none.
  std::shared_ptr<const std::atomic<size_t>> backlog_bytes = {};
};
using SubscriberPtr = std::shared_ptr<const Subscriber>;

class MessageHub {
 public:
  MessageHub(Engine& engine, Scheduler& scheduler, KeyWatcher& watcher,
             std::shared_ptr<flow::ByteBudget> budget)
      : engine_(engine), scheduler_(scheduler), watcher_(watcher), budget_(std::move(budget)) {
    for (const ChannelKind kind : {ChannelKind::kPlain, ChannelKind::kSharded,
                                   ChannelKind::kPattern, ChannelKind::kRedirect})
      channels_[kind] = 0;
  }

  // Begins or ends subscriptions, and then confirms that or drops the subscriber.
  void Change(SubscriberPtr subscriber, std::vector<std::string> fields, bool adds);
  // Reports that this gateway has published something, which may be for its own subscribers.
  void Hasten();
  // Returns the number of such channels or patterns with subscribers at this gateway.
  size_t channels(ChannelKind kind) const { return channels_.at(kind); }

 private:
  struct SubscriptionChange {
    SubscriberPtr subscriber;
    std::vector<std::string> fields;
    bool adds = false;
  };

  void ListenToBell();
  void BeginCycle();
  void EraseDelivered();
  void ReadInbox();
  void OrderByCommit(const std::vector<Record>& records);
  void TakeInbox(std::vector<Record> records);
  void Deliver(const std::vector<Record>& records);
  // Returns the message, which counts as held until the last reference to it has gone.
  std::shared_ptr<const Publication> Hold(Publication publication);
  void DropLargestBacklogs();
  void ApplyChanges();
  void WriteRegistry();
  void RegistryWritten(const Instant& began, bool has_renewed, size_t fields, int64_t has_counted);
  void EndCycle(bool has_failed);
  bool HasLapsed() const;
  void DropAll();

  Engine& engine_;
  Scheduler& scheduler_;
  KeyWatcher& watcher_;
  const std::shared_ptr<flow::ByteBudget> budget_;
  const std::shared_ptr<std::atomic<size_t>> held_bytes_ = std::make_shared<std::atomic<size_t>>(0);
  std::string name_;  // empty: the gateway is not in the directory
  bool is_registered_ = false;
  Instant renewed_;  // when the last successful renewal began, or else when the name was chosen
  std::map<std::string, std::map<uint64_t, SubscriberPtr>> subscribers_;  // by field and id
  std::vector<SubscriptionChange> waiting_;                               // for the next cycle
  std::vector<SubscriptionChange> current_;
  std::vector<SubscriberPtr> unconfirmed_;
  std::set<std::string> unwritten_;  // fields whose counts the registry lacks
  std::vector<Record> delivered_;    // and not erased
  bool has_drained_ = false;         // this cycle has read all that was published before it
  int64_t cycle_began_ms_ = 0;
  bool is_cycling_ = false;
  Duration pause_{0};
  TimerId timer_ = 0;
  std::map<ChannelKind, std::atomic<size_t>> channels_;  // it has all kinds from the start
};

}  // namespace ringleader::redis

#endif  // RINGLEADER_GATEWAY_REDIS_MESSAGING_MESSAGE_HUB_H_
