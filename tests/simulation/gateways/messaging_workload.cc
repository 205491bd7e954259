#include "tests/simulation/gateways/messaging_workload.h"

#include <algorithm>
#include <utility>

#include "absl/strings/match.h"
#include "absl/strings/numbers.h"
#include "absl/strings/str_cat.h"
#include "absl/strings/str_split.h"
#include "absl/strings/strip.h"

namespace ringleader::simulation {
namespace {

using std::chrono::milliseconds;

constexpr Duration kMessagingWaitMax = std::chrono::seconds(60);
constexpr const char* kExpiredChannel = "__keyevent@0__:expired";

// Returns the numbers that follow `prefix` at the beginning of a line.
std::vector<int64_t> NumbersAfter(absl::string_view prefix, const std::string& replies) {
  std::vector<int64_t> numbers;
  for (absl::string_view line : absl::StrSplit(replies, "\r\n")) {
    int64_t number = 0;
    if (absl::ConsumePrefix(&line, prefix) && absl::SimpleAtoi(line, &number))
      numbers.push_back(number);
  }
  return numbers;
}

}  // namespace

GatewayReply MessagingWorkload::Insist(const std::vector<GatewayClients::Command>& commands) {
  return clients_.Insist([&](const Done& done) { clients_.Redis(commands, done); });
}

void MessagingWorkload::Await(const char* what, const std::function<bool()>& is_reached) {
  const Duration deadline = world_.simulation().now() + kMessagingWaitMax;
  while (world_.violation().empty() && !is_reached()) {
    if (world_.simulation().now() > deadline) return world_.Violation(what);
    world_.simulation().RunFor(milliseconds(200));
  }
}

void MessagingWorkload::Prepare() {
  padding_ = random_.Chance(0.25) ? 0 : random_.Below(1500);
  Insist({{"CONFIG", "SET", "notify-keyspace-events", "Ex"}});
  Insist({{"SELECT", "1"}, {"SET", "lasting", "1"}});
  Insist({{"SELECT", "1"}, {"SET", "evictable", std::string(1000, '0'), "EX", "100000"}});
  Insist(
      {{"SELECT", "1"}, {"CONFIG", "SET", "maxmemory-policy", "volatile-lru", "maxmemory", "10"}});
}

void MessagingWorkload::Start() {
  for (int lane = 0; lane < 2; ++lane) {
    Repeat(&MessagingWorkload::Push, milliseconds(random_.Between(100, 1000)));
    Repeat(&MessagingWorkload::Take, milliseconds(random_.Between(10, 1000)));
    Repeat(&MessagingWorkload::Subscribe, milliseconds(500));
  }
  Repeat(&MessagingWorkload::Publish, milliseconds(300));
  Repeat(&MessagingWorkload::Copy, milliseconds(2000));
  Repeat(&MessagingWorkload::SetExpiring, milliseconds(2000));
}

void MessagingWorkload::Repeat(Step step, Duration pause_max) {
  if (is_stopped_) return;
  const int weight =
      step == &MessagingWorkload::Take || step == &MessagingWorkload::Subscribe ? 0 : 1;
  requests_ += weight;
  (this->*step)([=, this](const GatewayReply&) {
    requests_ -= weight;
    world_.simulation().At(Duration(random_.Between(1, pause_max.count())),
                           [=, this] { Repeat(step, pause_max); });
  });
}

std::shared_ptr<const std::string> MessagingWorkload::Connect(
    const std::vector<GatewayClients::Command>& commands,
    const std::function<void(const std::string&)>& ended) {
  const size_t gateway = random_.Below(hosts_.size());
  if (!hosts_.Trouble(gateway).empty()) return nullptr;
  const auto received = std::make_shared<std::string>();
  hosts_.CallRedis(gateway, RedisRequest(commands), ended, received);
  return received;
}

// Leading zeros make the lists long enough for pages.
void MessagingWorkload::Push(const Done& done) {
  const int64_t number = ++last_number_;
  pushed_[number] = GatewayReply::kUnknown;
  clients_.Redis({{"RPUSH", "queue", absl::StrCat(std::string(1 + padding_, '0'), number)}},
                 [this, number, done](const GatewayReply& reply) {
                   pushed_[number] = reply.outcome;
                   done(reply);
                 });
}

void MessagingWorkload::Take(const Done& done) {
  const bool moves = random_.Chance(0.7);
  const std::string timeout = random_.Chance(0.8) ? "0" : "0.3";
  const auto ended = [this, moves, done](const std::string& replies) {
    --waiters_;
    world_.simulation().Trace(replies);
    const bool is_unknown = replies.empty() || absl::StartsWith(replies, "-ERR the command may");
    if (absl::StartsWith(replies, "-") && !is_unknown && !absl::StartsWith(replies, "-TRYAGAIN"))
      world_.Violation("no fault explains the reply to a blocking command: " + replies);
    if (is_unknown && !moves) ++unknown_pops_;
    for (const int64_t number : NumbersAfter("0", replies)) {
      (moves ? moved_ : popped_).insert(number);
      ++counts_["Redis element taken by a blocking command"];
    }
    done({});
  };
  const GatewayClients::Command move = {"BLMOVE", "queue", "moved", "LEFT", "RIGHT", timeout};
  const GatewayClients::Command pop = {"BLPOP", "queue", timeout};
  Connect({moves ? move : pop, {"QUIT"}}, ended) != nullptr ? void(++waiters_) : done({});
}

void MessagingWorkload::Publish(const Done& done) {
  const int64_t number = ++last_number_;
  clients_.Redis({{"PUBLISH", "channel", absl::StrCat("m", number)}},
                 [this, number, done](const GatewayReply& reply) {
                   if (reply.outcome == GatewayReply::kDone) published_.insert(number);
                   done(reply);
                 });
}

void MessagingWorkload::Subscribe(const Done& done) {
  const int64_t number = ++last_number_;
  const auto received = Connect({{"SUBSCRIBE", "channel", kExpiredChannel}},
                                [this, number, done](const std::string& replies) {
                                  subscribers_.erase(number);
                                  CheckReceived(replies);
                                  done({});
                                });
  received == nullptr ? done({}) : void(subscribers_[number] = received);
}

void MessagingWorkload::Copy(const Done& done) {
  const std::array<GatewayClients::Command, 3> commands = {{{"COPY", "moved", "copy", "REPLACE"},
                                                            {"LRANGE", "copy", "0", "-1"},
                                                            {"LRANGE", "kept", "0", "-1"}}};
  const size_t choice = random_.Below(commands.size() + 1);
  if (choice < commands.size()) return clients_.Redis({commands[choice]}, done);
  clients_.Redis({{"MULTI"}, {"RPUSH", "copy", "0"}, {"RENAME", "copy", "kept"}, {"EXEC"}}, done);
}

void MessagingWorkload::SetExpiring(const Done& done) {
  clients_.Redis({{"SET", absl::StrCat("k", ++last_number_), "1", "PX", "500"}}, done);
}

// A message whose outcome was unknown may arrive late or never, but not twice.
void MessagingWorkload::CheckReceived(const std::string& received) {
  world_.simulation().Trace(received);
  std::vector<int64_t> messages = NumbersAfter("m", received);
  std::vector<int64_t> all = NumbersAfter("k", received);
  counts_["Redis expiry announced"] += all.size();
  counts_["Redis message received"] += messages.size();
  all.insert(all.end(), messages.begin(), messages.end());
  if (std::set(all.begin(), all.end()).size() != all.size())
    world_.Violation("a subscriber got a message twice: " + received);
  std::erase_if(messages, [this](int64_t number) { return !published_.contains(number); });
  if (!messages.empty() &&
      !std::equal(messages.begin(), messages.end(), published_.find(messages.front()),
                  published_.upper_bound(messages.back()))) {
    world_.Violation("a subscriber got messages out of order or with a gap: " + received);
  }
}

void MessagingWorkload::CheckQueue() {
  std::multiset<int64_t> found = popped_;
  const std::vector<int64_t> moved = Insist({{"LRANGE", "moved", "0", "-1"}}).numbers;
  const std::vector<int64_t> queued = Insist({{"LRANGE", "queue", "0", "-1"}}).numbers;
  found.insert(moved.begin(), moved.end());
  found.insert(queued.begin(), queued.end());
  size_t lost = 0;
  for (const auto& [number, outcome] : pushed_) {
    const size_t count = found.count(number);
    if (count > (outcome == GatewayReply::kNotExecuted ? 0U : 1U) ||
        std::cmp_greater(moved_.count(number), std::count(moved.begin(), moved.end(), number))) {
      world_.Violation(
          absl::StrCat("element ", number, " was removed more often than it was pushed"));
    }
    if (count == 0 && outcome == GatewayReply::kDone) ++lost;
  }
  if (lost > unknown_pops_) {
    world_.Violation(absl::StrCat(lost, " elements are gone, but only ", unknown_pops_,
                                  " pops lost their reply"));
  }
}

void MessagingWorkload::Finish() {
  is_stopped_ = true;
  Await("a request of the messaging workload has no reply", [this] { return requests_ == 0; });
  for (int left = waiters_; left > 0; --left)
    clients_.Insist([this](const Done& done) { Push(done); });
  Await("a waiter sleeps beside an element", [this] { return waiters_ == 0; });
  CheckQueue();
  Insist({{"LRANGE", "kept", "0", "-1"}});
  Subscribe([](const GatewayReply&) {});
  const auto all_have = [this](const std::string& text) {
    return std::all_of(subscribers_.begin(), subscribers_.end(), [&text](const auto& each) {
      return absl::StrContains(*each.second, text) || absl::StartsWith(*each.second, "-TRYAGAIN");
    });
  };
  Await("a subscription is not confirmed", [&] { return all_have(kExpiredChannel); });
  world_.simulation().RunFor(std::chrono::seconds(3));  // every gateway has read the settings
  for (const auto& [prefix, step] :
       {std::pair("m", &MessagingWorkload::Publish), {"k", &MessagingWorkload::SetExpiring}}) {
    clients_.Insist([this, chosen = step](const Done& done) { (this->*chosen)(done); });
    const std::string line = absl::StrCat("\n", prefix, last_number_, "\r");
    Await("a subscriber misses the last message", [&] { return all_have(line); });
  }
  for (const auto& [number, received] : subscribers_) CheckReceived(*received);
  const auto exists = [this](const char* key) {
    return Insist({{"SELECT", "1"}, {"EXISTS", key}}).numbers == std::vector<int64_t>{1};
  };
  Await("a key is not evicted", [&] { return !exists("evictable"); });
  if (!exists("lasting")) world_.Violation("a key without an expiry was evicted");
}

}  // namespace ringleader::simulation
