// Protects the contract of common/net/network.h as gRPC keeps it: order, ends, refusals, bounds.
#include "common/net/grpc_network.h"

#include <gmock/gmock.h>
#include <grpcpp/generic/generic_stub.h>
#include <grpcpp/grpcpp.h>
#include <gtest/gtest.h>
#include <netinet/in.h>
#include <sys/resource.h>
#include <sys/socket.h>
#include <sys/wait.h>
#include <unistd.h>

#include <future>
#include <vector>

#include "absl/strings/match.h"
#include "common/base/mutex.h"
#include "common/net/in_process_calls.h"
#include "common/net/name_cache.h"

namespace ringleader {
namespace {

using ::testing::ElementsAre;
using ::testing::HasSubstr;

// What a client's handler saw, for the test's thread to wait on.
class Seen {
 public:
  void Message(std::string message) {
    MutexLock lock(mutex_);
    messages_.push_back(std::move(message));
    changed_.NotifyAll();
  }
  void End(const absl::Status& status) {
    MutexLock lock(mutex_);
    end_ = status;
    ended_ = true;
    changed_.NotifyAll();
  }
  absl::Status AwaitEnd() {
    MutexLock lock(mutex_);
    while (!ended_) changed_.Wait(lock);
    return end_;
  }
  std::vector<std::string> AwaitMessages(size_t count) {
    MutexLock lock(mutex_);
    while (messages_.size() < count && !ended_) changed_.Wait(lock);
    return messages_;
  }

 private:
  Mutex mutex_;
  Condition changed_;
  std::vector<std::string> messages_ ABSL_GUARDED_BY(mutex_);
  bool ended_ ABSL_GUARDED_BY(mutex_) = false;
  absl::Status end_ ABSL_GUARDED_BY(mutex_);
};

class Recorder : public CallHandler {
 public:
  explicit Recorder(std::shared_ptr<Seen> seen) : seen_(std::move(seen)) {}
  void OnMessage(std::string message) override { seen_->Message(std::move(message)); }
  void OnEnd(const absl::Status& status) override { seen_->End(status); }

 private:
  std::shared_ptr<Seen> seen_;
};

// Echoes each message; "fail" ends the call with an error; a finished client ends it well.
class EchoHandler : public CallHandler {
 public:
  EchoHandler(std::shared_ptr<Call> call, std::shared_ptr<Seen> seen)
      : call_(std::move(call)), seen_(std::move(seen)) {}
  void OnMessage(std::string message) override {
    if (message == "fail") {
      call_->Finish(absl::ResourceExhaustedError("no room"));
    } else {
      call_->Send(std::move(message));
    }
  }
  void OnPeerFinished() override { call_->Finish(absl::OkStatus()); }
  void OnEnd(const absl::Status& status) override { seen_->End(status); }

 private:
  std::shared_ptr<Call> call_;
  std::shared_ptr<Seen> seen_;
};

class EchoService : public Service {
 public:
  absl::StatusOr<std::unique_ptr<CallHandler>> Accept(const IncomingCall& incoming) override {
    if (incoming.method != "/test.Echo/Echo") {
      return absl::UnimplementedError(absl::StrCat("no method ", incoming.method));
    }
    last_call = incoming.call;
    for (const auto& [key, value] : incoming.metadata) {
      if (key == "greeting") incoming.call->Send(value);
    }
    return std::make_unique<EchoHandler>(incoming.call, server_seen);
  }
  std::shared_ptr<Seen> server_seen = std::make_shared<Seen>();
  std::weak_ptr<Call> last_call;
};

// Says that it was called, and stands still until it is let go.
class Stuck : public CallHandler {
 public:
  Stuck(std::shared_ptr<Seen> seen, std::shared_ptr<Seen> released)
      : seen_(std::move(seen)), released_(std::move(released)) {}
  void OnMessage(std::string message) override {
    seen_->Message(std::move(message));
    released_->AwaitMessages(1);
  }
  void OnEnd(const absl::Status& status) override { seen_->End(status); }

 private:
  std::shared_ptr<Seen> seen_;
  std::shared_ptr<Seen> released_;
};

class GrpcNetworkTest : public ::testing::Test {
 protected:
  void SetUp() override {
    auto listener = network_->Listen("127.0.0.1:0", &service_);
    ASSERT_TRUE(listener.ok()) << listener.status();
    listener_ = *std::move(listener);
    address_ = absl::StrCat("127.0.0.1:", listener_->port());
  }

  std::shared_ptr<Call> Start(const CallOptions& options = {},
                              absl::string_view method = "/test.Echo/Echo") {
    return network_->Start(address_, method, options, std::make_unique<Recorder>(seen_));
  }

  EchoService service_;
  InProcessCalls in_process_{SystemThreads()};
  std::unique_ptr<Network> network_ = NewGrpcNetwork({});
  std::unique_ptr<Listener> listener_;
  std::string address_;
  std::shared_ptr<Seen> seen_ = std::make_shared<Seen>();
};

// The parameter is true for calls within the process. No socket has their address.
class NetworkTest : public GrpcNetworkTest, public ::testing::WithParamInterface<bool> {
 protected:
  void SetUp() override {
    if (GetParam()) network_ = in_process_.Wrap(std::move(network_), "127.0.0.1:2");
    GrpcNetworkTest::SetUp();
    if (GetParam()) address_ = "127.0.0.1:2";
  }
};

INSTANTIATE_TEST_SUITE_P(GrpcAndInProcess, NetworkTest, ::testing::Bool());

TEST_P(NetworkTest, MessagesArriveInOrderAndTheServersStatusEndsTheCall) {
  auto call = Start({.metadata = {{"greeting", "hello"}}});
  std::vector<std::string> expected = {"hello"};
  for (int i = 0; i < 2000; ++i) {
    expected.push_back(absl::StrCat(i));
    ASSERT_TRUE(call->Send(expected.back()));
  }
  call->Finish(absl::OkStatus());
  EXPECT_EQ(seen_->AwaitEnd(), absl::OkStatus());
  EXPECT_EQ(seen_->AwaitMessages(0), expected);
  EXPECT_EQ(service_.server_seen->AwaitEnd(), absl::OkStatus());
  EXPECT_FALSE(call->Send("late"));
}

// Protects servers from clients that do not read: such a call does not end by Finish, and ends by
// Cancel.
TEST_F(GrpcNetworkTest, CancelEndsACallThatIsNotRead) {
  const auto released = std::make_shared<Seen>();
  const auto client = NewGrpcNetwork({});  // a thread of its own
  client->Start(address_, "/test.Echo/Echo", {.metadata = {{"greeting", "hello"}}},
                std::make_unique<Stuck>(seen_, released));
  seen_->AwaitMessages(1);
  const std::shared_ptr<Call> served = service_.last_call.lock();
  for (int i = 0; i < 60; ++i) ASSERT_TRUE(served->Send(std::string(1 << 20, 'x')));
  served->Finish(absl::OkStatus());
  EXPECT_GT(served->queued_bytes(), 0u);
  served->Cancel();
  EXPECT_EQ(service_.server_seen->AwaitEnd().code(), absl::StatusCode::kCancelled);
  EXPECT_EQ(served->queued_bytes(), 0u);
  released->Message("go on");
}

// Protects memory: a message of some KiB may stand for gigabytes once it is inflated.
TEST_F(GrpcNetworkTest, ACompressedCallIsRefusedAsUnimplemented) {
  const std::string zeros(8 << 20, '\0');
  const grpc::Slice slice(zeros);
  const grpc::ByteBuffer request(&slice, 1);
  grpc::ChannelArguments arguments;
  arguments.SetMaxReceiveMessageSize(-1);
  grpc::GenericStub stub(
      grpc::CreateCustomChannel(address_, grpc::InsecureChannelCredentials(), arguments));
  grpc::ClientContext context;
  context.set_compression_algorithm(GRPC_COMPRESS_GZIP);
  grpc::CompletionQueue queue;
  const auto call = stub.PrepareUnaryCall(&context, "/test.Echo/Echo", request, &queue);
  call->StartCall();
  grpc::ByteBuffer echoed;
  grpc::Status status;
  call->Finish(&echoed, &status, nullptr);
  void* tag = nullptr;
  bool ok = false;
  ASSERT_TRUE(queue.Next(&tag, &ok));
  EXPECT_EQ(status.error_code(), grpc::StatusCode::UNIMPLEMENTED) << status.error_message();
}

TEST_P(NetworkTest, AnErrorOfTheServerReachesTheClientWhole) {
  auto call = Start();
  call->Send("fail");
  EXPECT_EQ(seen_->AwaitEnd(), absl::ResourceExhaustedError("no room"));
}

TEST_P(NetworkTest, AnUnknownMethodIsRefusedByName) {
  Start({}, "/test.Echo/Nothing");
  const absl::Status end = seen_->AwaitEnd();
  EXPECT_EQ(end.code(), absl::StatusCode::kUnimplemented);
  EXPECT_THAT(std::string(end.message()), HasSubstr("/test.Echo/Nothing"));
}

TEST_P(NetworkTest, NobodyListeningIsUnavailable) {
  network_->Start("127.0.0.1:1", "/test.Echo/Echo", {}, std::make_unique<Recorder>(seen_));
  EXPECT_EQ(seen_->AwaitEnd().code(), absl::StatusCode::kUnavailable);
}

TEST_P(NetworkTest, ACancelledCallEndsOnBothSides) {
  auto call = Start();
  call->Send("one");
  EXPECT_THAT(seen_->AwaitMessages(1), ElementsAre("one"));
  call->Finish(absl::CancelledError("enough"));
  EXPECT_EQ(seen_->AwaitEnd().code(), absl::StatusCode::kCancelled);
  EXPECT_EQ(service_.server_seen->AwaitEnd().code(), absl::StatusCode::kCancelled);
}

TEST_P(NetworkTest, ATimeoutEndsACallThatNobodyAnswers) {
  Start({.timeout = std::chrono::milliseconds(30)});
  EXPECT_EQ(seen_->AwaitEnd().code(), absl::StatusCode::kDeadlineExceeded);
}

TEST_F(GrpcNetworkTest, AFullSendQueueRefusesAndStaysBounded) {
  auto call = Start({.send_queue_bytes_max = 1 << 20});
  int refused = 0;
  for (int i = 0; i < 200; ++i) {
    if (!call->Send(std::string(1 << 18, 'x'))) ++refused;
    EXPECT_LE(call->queued_bytes(), (1u << 20) + (1u << 18));
  }
  EXPECT_GT(refused, 0);
}

TEST_P(NetworkTest, TheSendQueueIsBoundedWhileTheCallersThreadIsBusy) {
  const auto released = std::make_shared<Seen>();
  const auto call =
      network_->Start(address_, "/test.Echo/Echo",
                      {.metadata = {{"greeting", "hello"}}, .send_queue_bytes_max = 1 << 20},
                      std::make_unique<Stuck>(seen_, released));
  seen_->AwaitMessages(1);
  int sent = 0;
  while (sent < 100 && call->Send(std::string(1 << 18, 'x'))) ++sent;
  EXPECT_EQ(sent, 4);
  released->Message("go on");
  EXPECT_EQ(seen_->AwaitMessages(5).size(), 5u);
}

// Protects every lane to a peer that goes away while much is under way to it: its call ends, or
// nobody would ever start another one.
TEST_F(GrpcNetworkTest, ACallWithAFullSendQueueEndsWhenItsServerIsGone) {
  for (int round = 0; round < 200; ++round) {
    seen_ = std::make_shared<Seen>();
    auto call = Start({.send_queue_bytes_max = 1 << 20});
    while (call->Send(std::string(1 << 18, 'x'))) {
    }
    listener_.reset();
    call->Cancel();
    EXPECT_FALSE(seen_->AwaitEnd().ok());
    SetUp();
  }
}

TEST_F(GrpcNetworkTest, AMessagePastGrpcsDefaultLimitArrives) {
  auto call = Start();
  const std::string large(10 << 20, 'x');
  ASSERT_TRUE(call->Send(large));
  EXPECT_TRUE(seen_->AwaitMessages(1).at(0) == large);
}

TEST_F(GrpcNetworkTest, ATakenPortIsAnErrorThatNamesIt) {
  const auto second = network_->Listen(address_, &service_);
  EXPECT_EQ(second.status().code(), absl::StatusCode::kFailedPrecondition);
  EXPECT_THAT(std::string(second.status().message()), HasSubstr(address_));
}

// Protects a server from having had too many connections once: it takes new ones when there are
// descriptors again. (CVE-2023-4785: gRPC by itself would not.)
TEST_F(GrpcNetworkTest, AProcessWithoutDescriptorsListensOn) {
  const int next = dup(0);
  ASSERT_GE(next, 0);
  close(next);
  rlimit before;
  ASSERT_EQ(getrlimit(RLIMIT_NOFILE, &before), 0);
  // The connections come from another process: this one could not open them.
  int go[2];
  ASSERT_EQ(pipe(go), 0);
  const pid_t child = fork();
  ASSERT_GE(child, 0);
  if (child == 0) {
    sockaddr_in to{};
    to.sin_family = AF_INET;
    to.sin_port = htons(static_cast<uint16_t>(listener_->port()));
    to.sin_addr.s_addr = htonl(INADDR_LOOPBACK);
    char byte;
    if (read(go[0], &byte, 1) != 1) _exit(1);
    for (int i = 0; i < 50; ++i) {
      const int opened = socket(AF_INET, SOCK_STREAM, 0);
      if (connect(opened, reinterpret_cast<const sockaddr*>(&to), sizeof to) != 0) _exit(2);
    }
    usleep(300'000);
    _exit(0);
  }
  rlimit few = before;
  few.rlim_cur = static_cast<rlim_t>(next) + 12;
  ASSERT_EQ(setrlimit(RLIMIT_NOFILE, &few), 0);
  ASSERT_EQ(write(go[1], "x", 1), 1);
  int ended = -1;
  ASSERT_EQ(waitpid(child, &ended, 0), child);
  EXPECT_EQ(ended, 0);
  ASSERT_EQ(setrlimit(RLIMIT_NOFILE, &before), 0);
  auto call = Start({.timeout = std::chrono::seconds(20)});
  ASSERT_TRUE(call->Send("one"));
  EXPECT_THAT(seen_->AwaitMessages(1), ElementsAre("one"));
}

// Protects clusters on machines that reach the world by a proxy.
TEST_F(GrpcNetworkTest, NoProxyIsAsked) {
  ASSERT_EQ(setenv("http_proxy", "http://127.0.0.1:9", 1), 0);
  auto call = Start({.timeout = std::chrono::seconds(20)});
  ASSERT_TRUE(call->Send("one"));
  EXPECT_THAT(seen_->AwaitMessages(1), ElementsAre("one"));
  unsetenv("http_proxy");
}

TEST_P(NetworkTest, StoppingTheListenerEndsItsCalls) {
  auto call = Start();
  call->Send("one");
  seen_->AwaitMessages(1);
  listener_.reset();
  EXPECT_FALSE(seen_->AwaitEnd().ok());
  EXPECT_FALSE(service_.server_seen->AwaitEnd().ok());
}

TEST_P(NetworkTest, DestroyingTheNetworkEndsItsCalls) {
  auto call = Start();
  call->Send("one");
  seen_->AwaitMessages(1);
  listener_.reset();
  network_.reset();
  EXPECT_FALSE(seen_->AwaitEnd().ok());
  EXPECT_FALSE(call->Send("late"));
}

// The first lookup succeeds, the second hangs, the third fails, and the rest find a new address.
TEST(NameCacheTest, KeepsAnAddressThroughAnOutageAndFollowsAChange) {
  std::promise<void> release;
  const auto lookups = std::make_shared<std::atomic<int>>();
  NameCache names({.resolve = [lookups, released = release.get_future().share()](
                                  const std::string&) -> HostAddresses {
    const int lookup = ++*lookups;
    if (lookup == 2) released.wait();
    if (lookup == 3) return absl::UnavailableError("no answer");
    return std::vector<std::string>{lookup < 3 ? "10.0.0.1" : "10.0.0.2"};
  }});
  Instant now;
  const auto find = [&](bool is_doubted) {
    return names.Find("peer", is_doubted, now).value_or(std::vector<std::string>{"none"})[0];
  };
  const auto look_up = [&] {
    now.raw += std::chrono::seconds(1);
    now.boot += std::chrono::seconds(1);
    const int before = *lookups;
    std::string known = find(/*is_doubted=*/true);
    while (*lookups == before) usleep(1000);
    usleep(20'000);
    return known;
  };
  EXPECT_EQ(look_up(), "none");
  std::promise<void> resolved;
  names.AfterFirstLookup("peer", [&resolved] { resolved.set_value(); });
  resolved.get_future().wait();
  for (int lookup = 2; lookup <= 4; ++lookup) EXPECT_EQ(look_up(), "10.0.0.1");
  while (find(/*is_doubted=*/false) != "10.0.0.2") usleep(1000);
  release.set_value();
  usleep(20'000);
  EXPECT_EQ(find(/*is_doubted=*/false), "10.0.0.2") << "an older answer has replaced a newer one";
}

// gRPC alone would need hours for this many lookups of a name that does not exist.
TEST(GrpcLookupTest, AnUnknownNameIsLookedUpWithoutAGrowingPause) {
  constexpr int kQuestions = 200;
  const int resolver = socket(AF_INET, SOCK_DGRAM | SOCK_NONBLOCK, 0);
  sockaddr_in address{.sin_family = AF_INET, .sin_addr = {htonl(INADDR_LOOPBACK)}};
  auto* const any = reinterpret_cast<sockaddr*>(&address);
  socklen_t length = sizeof(address);
  ASSERT_EQ(bind(resolver, any, length), 0);
  ASSERT_EQ(getsockname(resolver, any, &length), 0);
  const std::string target =
      absl::StrCat("dns://127.0.0.1:", ntohs(address.sin_port), "/gone.invalid.:1");
  const auto network = NewGrpcNetwork({.reconnect_max = std::chrono::microseconds(100)});
  int questions = 0;
  for (int round = 0; round < 6000 && questions < kQuestions; ++round) {
    network->Start(target, "/test.Echo/Echo", {},
                   std::make_unique<Recorder>(std::make_shared<Seen>()));
    usleep(10'000);
    unsigned char packet[512];
    for (ssize_t size; (size = recvfrom(resolver, packet, sizeof(packet), 0, any, &length)) > 0;
         ++questions) {
      packet[2] |= 0x80;  // a response
      packet[3] = 0x83;   // NXDOMAIN
      sendto(resolver, packet, static_cast<size_t>(size), 0, any, length);
    }
  }
  close(resolver);
  EXPECT_GE(questions, kQuestions);
}

}  // namespace
}  // namespace ringleader
