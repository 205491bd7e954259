// The serving end of a stream, as a channel sees it.
#include "client/serving/data_server.h"

#include <gtest/gtest.h>

#include <map>
#include <string>
#include <vector>

#include "absl/strings/str_cat.h"
#include "client/routing/channel.h"
#include "common/base/check.h"
#include "tests/unit/client/router_world.h"

namespace ringleader::client {
namespace {

struct Answers {
  std::map<data::v1::Error, int> reads, writes;
};

// 400 gets of 200 KB at once, as a batch sends them, and one small write; all are answered in one
// turn, as a partition does it. The client reads all that comes: its write must not be in doubt.
Answers AskForMuch(const serving::DataServerOptions& options) {
  simulation::Simulation simulation(1);
  simulation::SimulatedNetwork network(simulation);
  simulation::SimulatedClock clock(simulation, 1.0);
  simulation::SimulatedThreads threads(simulation, std::chrono::microseconds(5));
  const auto applier = threads.Start("applier");
  const auto executor = threads.Start("ring-client");
  const auto server_end = network.NewEndpoint(1, [] { return false; });
  auto client_end = network.NewEndpoint(2, [] { return false; });
  serving::DataServer server(clock, options, [&](std::vector<serving::DataRequest> requests) {
    applier->Post([requests = std::move(requests)]() mutable {
      for (serving::DataRequest& each : requests) {
        Response response;
        response.set_id(each.request.id());
        if (each.request.has_get()) response.set_item(std::string(200'000, 'x'));
        each.respond(std::move(response));
      }
    });
  });
  auto listener = server_end->Listen("node-1:1", &server);
  CHECK_OK(listener);
  auto channel = std::make_shared<Channel>(*client_end, *executor, "node-1:1", ChannelOptions());
  Answers answers;
  executor->Post([&] {
    Request write = UpdateOf(1);
    EXPECT_NE(channel->Submit(&write,
                              [&](const Completion& done) {
                                EXPECT_EQ(done.fate, Fate::kAnswered) << done.status;
                                ++answers.writes[done.response.error()];
                              }),
              0u);
    for (int i = 0; i < 400; ++i) {
      Request get = GetRequest("users", KeyItem(i), {});
      EXPECT_NE(channel->Submit(&get,
                                [&](const Completion& done) {
                                  EXPECT_EQ(done.fate, Fate::kAnswered) << done.status;
                                  ++answers.reads[done.response.error()];
                                }),
                0u);
    }
  });
  simulation.RunFor(seconds(5));
  executor->Stop();
  channel.reset();
  client_end.reset();
  applier->Stop();
  return answers;
}

TEST(DataServerTest, ManyLargeAnswersAtOnceDontEndTheStream) {
  Answers answers = AskForMuch({});
  EXPECT_EQ(answers.writes[data::v1::ERROR_NONE], 1);
  EXPECT_GE(answers.reads[data::v1::ERROR_NONE], 300);
  EXPECT_EQ(answers.reads[data::v1::ERROR_NONE] + answers.reads[data::v1::ERROR_RESOURCE_EXHAUSTED],
            400);
}

// Protects a server's memory from many clients that don't read: once all streams together have too
// many answers waiting, each may have a 64th of its own bound, and writes are answered as before.
TEST(DataServerTest, AnswersOfAllStreamsAreBounded) {
  Answers answers = AskForMuch({.all_answers_bytes_max = 1 << 20});
  EXPECT_EQ(answers.writes[data::v1::ERROR_NONE], 1);
  EXPECT_GE(answers.reads[data::v1::ERROR_NONE], 1);
  EXPECT_LE(answers.reads[data::v1::ERROR_NONE], 20);
  EXPECT_EQ(answers.reads[data::v1::ERROR_NONE] + answers.reads[data::v1::ERROR_RESOURCE_EXHAUSTED],
            400);
}

// A call whose peer reads nothing: all that is sent stays.
class UnreadCall : public Call {
 public:
  bool Send(std::string message) override {
    messages.push_back(std::move(message));
    return true;
  }
  void Finish(absl::Status status) override { ended = std::move(status); }
  void Cancel() override { is_cancelled = true; }
  uint64_t queued_bytes() const override { return 0; }

  std::vector<std::string> messages;
  bool is_cancelled = false;
  absl::Status ended;
};

// A server whose every get finds an item of `item_bytes`, and calls to it that nobody reads.
class UnreadCallsTest : public testing::Test {
 protected:
  std::shared_ptr<UnreadCall> Open(absl::string_view method) {
    const auto call = std::make_shared<UnreadCall>();
    const CallMetadata metadata;
    const std::string path = absl::StrCat(serving::kDataServicePrefix, method);
    auto handler = server_.Accept({.method = path, .metadata = metadata, .peer = "", .call = call});
    CHECK_OK(handler);
    handlers_[call.get()] = *std::move(handler);
    return call;
  }
  void Close(const std::shared_ptr<UnreadCall>& call) {
    handlers_.at(call.get())->OnEnd(absl::OkStatus());
    handlers_.erase(call.get());
  }
  void Tell(const std::shared_ptr<UnreadCall>& call, std::string message) {
    handlers_.at(call.get())->OnMessage(std::move(message));
  }
  void Ask(const std::shared_ptr<UnreadCall>& stream) {
    data::v1::RequestFrame frame;
    *frame.add_requests() = GetRequest("users", KeyItem(1), {});
    Tell(stream, frame.SerializeAsString());
  }
  // By a call of its own; true: the item came, and no refusal.
  bool GetsItem() {
    calls_.push_back(Open("Execute"));
    Tell(calls_.back(), GetRequest("users", KeyItem(1), {}).SerializeAsString());
    Response response;
    CHECK(calls_.back()->messages.size() == 1);
    CHECK(response.ParseFromString(calls_.back()->messages[0]));
    return response.error() == data::v1::ERROR_NONE;
  }
  int ItemsOf(int calls) {
    int items = 0;
    for (int i = 0; i < calls; ++i) items += GetsItem();
    return items;
  }

  size_t item_bytes_ = 60'000;
  std::vector<std::shared_ptr<UnreadCall>> calls_;

 private:
  simulation::Simulation simulation_{1};
  simulation::SimulatedClock clock_{simulation_, 1.0};
  serving::DataServer server_{clock_,
                              {.stream_requests_max = 10, .all_answers_bytes_max = 1'000'000},
                              [this](std::vector<serving::DataRequest> requests) {
                                for (serving::DataRequest& each : requests) {
                                  Response response;
                                  response.set_item(std::string(item_bytes_, 'x'));
                                  each.respond(std::move(response));
                                }
                              }};
  std::map<UnreadCall*, std::unique_ptr<CallHandler>> handlers_;
};

// Protects a server's memory from callers that don't read, and those who read little from them.
TEST_F(UnreadCallsTest, WhatTheyHoldIsBounded) {
  item_bytes_ = 100'000;
  EXPECT_EQ(ItemsOf(100), 10);
  item_bytes_ = 10'000;
  EXPECT_GT(ItemsOf(10), 9);
  item_bytes_ = 60'000;
  EXPECT_LT(ItemsOf(100), 17);
  EXPECT_FALSE(GetsItem());
  for (const auto& call : calls_) Close(call);
  EXPECT_TRUE(GetsItem());
}

// What a coordinator takes it puts into a frame to a node: that has to be read there.
TEST_F(UnreadCallsTest, WhatIsNestedTooDeeplyForAFrameIsNotRead) {
  std::string nested;
  for (int i = 0; i < 99; ++i) nested += "\xa3\x06";
  for (int i = 0; i < 99; ++i) nested += "\xa4\x06";
  const auto call = Open("Execute");
  Request request;
  ASSERT_TRUE(request.ParseFromString(nested));
  Tell(call, GetRequest("users", KeyItem(1), {}).SerializeAsString() + nested);
  EXPECT_TRUE(call->messages.empty());
  EXPECT_TRUE(absl::IsInvalidArgument(call->ended));
}

// Nor may refusals pile up without end: only the stream that doesn't read them is ended.
TEST_F(UnreadCallsTest, RefusalsEndAStreamThatNobodyReads) {
  ItemsOf(100);
  const auto deaf = Open("Exchange"), other = Open("Exchange");
  int asked = 0;
  for (; asked < 1000 && !deaf->is_cancelled; ++asked) Ask(deaf);
  EXPECT_GT(asked, 20);
  EXPECT_LT(asked, 30);
  for (int i = 0; i < 5; ++i) Ask(other);
  EXPECT_FALSE(other->is_cancelled);
}

}  // namespace
}  // namespace ringleader::client
