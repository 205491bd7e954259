// Protects the order and the independence of index deliveries.
#include "node/index/delivery_lanes.h"

#include <gtest/gtest.h>

#include <map>
#include <vector>

#include "common/env/random.h"
#include "model/codec/key_codec.h"

namespace ringleader {
namespace {

// A queue of changes to 16 tokens, and receivers with marks, joined by a network that the test
// drives.
class DeliveryLanesTest : public testing::TestWithParam<int> {
 protected:
  void Split(model::Token token) { marks_.emplace(token, ReceiverOf(token)->second); }
  void PublishMap() {
    auto tokens = std::make_shared<std::vector<model::Token>>();
    for (const auto& [token, mark] : marks_) tokens->push_back(token);
    lanes_.SetDestinations(tokens);
  }
  std::map<model::Token, uint64_t>::iterator ReceiverOf(model::Token token) {
    return std::prev(marks_.upper_bound(token));
  }
  void Read(const std::optional<DeliveryLanes::Span>& span) {
    if (!span.has_value()) return;
    QueueRun run{.after = span->first, .through = std::min(span->second, span->first + 8)};
    for (uint64_t sequence = run.after + 1; sequence <= run.through; ++sequence) {
      auto& change = run.changes.emplace_back().change;
      change.set_sequence(sequence);
      change.set_key(model::TableRange(6, {queue_[sequence - 1], UINT64_MAX}).start);
      change.mutable_key()->resize(model::kKeyPrefixBytes);
      change.mutable_entry()->resize(60'000);
    }
    lanes_.Add(std::move(run));
  }
  void Send() {
    now_.raw = now_.boot += std::chrono::milliseconds(20);
    lanes_.Retry();
    Read(lanes_.WantedAgain());
    Read(lanes_.WantedNew(queue_.size(), now_));
    for (auto& request : lanes_.TakeRequests(4, now_)) network_.push_back(std::move(request));
  }
  bool Receive(const data::v1::DeliverIndex& delivery) {
    const auto receiver = ReceiverOf(model::TokenInKey(delivery.changes(0).key()));
    for (const auto& change : delivery.changes()) {
      if (ReceiverOf(model::TokenInKey(change.key())) != receiver) return false;
    }
    if (receiver->second < delivery.after()) return false;
    for (const auto& change : delivery.changes()) {
      if (change.sequence() <= receiver->second) continue;
      receiver->second = change.sequence();
      applied_[model::TokenInKey(change.key())].push_back(change.sequence());
    }
    return true;
  }
  // Destinations below `first` do not answer.
  void Drain(model::Token first) {
    for (int round = 0; round < 2000; ++round) {
      Send();
      std::erase_if(network_, [&](const auto& each) {
        if (each.first.lane.second < first) return false;
        lanes_.Answered(each.first, Receive(each.second.deliver_index()));
        return true;
      });
    }
    std::map<model::Token, std::vector<uint64_t>> expected;
    for (size_t i = 0; i < queue_.size(); ++i) {
      if (queue_[i] >= first) expected[queue_[i]].push_back(i + 1);
    }
    EXPECT_EQ(applied_, expected);
  }

  Random random_{static_cast<uint64_t>(GetParam())};
  Instant now_;
  DeliveryLanes lanes_{3};
  std::vector<model::Token> queue_;
  std::map<model::Token, uint64_t> marks_ = {{0, 0}, {8, 0}};
  std::map<model::Token, std::vector<uint64_t>> applied_;
  std::vector<std::pair<DeliveryLanes::Ticket, data::v1::Request>> network_;
};

TEST_P(DeliveryLanesTest, EachChangeAppliesOnceAndInOrderThroughFaultsAndSplits) {
  for (int step = 0; step < 400; ++step) {
    if (random_.Chance(0.6)) queue_.push_back(random_.Below(16));
    if (random_.Chance(0.02)) Split(random_.Below(16));
    if (random_.Chance(0.1)) PublishMap();
    Send();
    if (network_.empty()) continue;
    std::swap(network_.back(), network_[random_.Below(network_.size())]);
    const auto& [ticket, request] = network_.back();
    lanes_.Answered(ticket,
                    random_.Chance(0.9) && Receive(request.deliver_index()) && random_.Chance(0.9));
    if (random_.Chance(0.9)) network_.pop_back();
    for (uint64_t sequence = 1; sequence <= lanes_.Delivered(); ++sequence)
      ASSERT_GE(ReceiverOf(queue_[sequence - 1])->second, sequence);
  }
  PublishMap();
  Drain(0);
  EXPECT_EQ(lanes_.Delivered(), queue_.size());
}

TEST_P(DeliveryLanesTest, ASilentDestinationHoldsUpNoOtherAndTakesBoundedMemory) {
  PublishMap();
  queue_.push_back(0);
  while (queue_.size() < 400) queue_.push_back(random_.Below(16));
  Drain(8);
  EXPECT_EQ(lanes_.Delivered(), 0U);
  EXPECT_LT(lanes_.HeldBytes(), 2U << 20);
  Drain(0);
  EXPECT_EQ(lanes_.Delivered(), queue_.size());
}

INSTANTIATE_TEST_SUITE_P(Seeds, DeliveryLanesTest, testing::Range(1, 11));

}  // namespace

}  // namespace ringleader
