#include "tests/simulation/key_value/service_worker.h"

#include <utility>

#include "absl/strings/str_cat.h"
#include "gateway/key_value/key_value_service.h"
#include "gateway/key_value/method_table.h"
#include "tests/simulation/key_value/key_value_worker.h"

namespace ringleader::simulation {
namespace {

using std::chrono::milliseconds;
using std::chrono::seconds;

// It is longer than the term of an offer, and the worker sometimes uses all of it.
constexpr seconds kServiceTerm{6};

bool IsDefinite(const absl::Status& status) {
  return status.ok() || absl::IsFailedPrecondition(status) || absl::IsInvalidArgument(status) ||
         absl::IsNotFound(status);
}

template <typename Message>
Message Parsed(const std::string& bytes) {
  Message message;
  CHECK(message.ParseFromString(bytes));
  return message;
}

uint64_t NumberIn(const std::string& text) { return text.empty() ? 0 : std::stoull(text); }

bool MayShare(const char* method) {
  return gateway::KeyValueMethod::Find(method)->sharing != gateway::KeyValueMethod::Sharing::kNever;
}

}  // namespace

ServiceWorker::ServiceWorker(ClusterWorld& world, HostId host,
                             std::function<void(const KeyValueEvent&)> record)
    : world_(world),
      record_(std::move(record)),
      random_(world.simulation().random().Fork()),
      id_(random_.Next()),
      threads_(world.simulation(), world.options().task_time_max, "service-worker"),
      executor_(threads_.Start("worker")),
      network_(world.network().NewEndpoint(host, nullptr)),
      calls_(*network_, *executor_),
      shared_calls_(*network_, *executor_, random_.Fork()) {
  for (const HostId each : world.Hosts(MachineKind::kCoordinator))
    servers_.push_back(world.machine(each).address);
  for (const auto loop :
       {&ServiceWorker::Increment, &ServiceWorker::CompareAndSet, &ServiceWorker::WatchCounter,
        &ServiceWorker::WatchPair, &ServiceWorker::AwaitOffer})
    Later(100, loop);
}

ServiceWorker::~ServiceWorker() { executor_->Stop(); }

template <typename Response, typename Request>
void ServiceWorker::Ask(const char* method, Request request,
                        std::function<void(const absl::StatusOr<Response>&)> done) {
  if constexpr (requires { request.call(); }) {
    kv::v1::Call& call = *request.mutable_call();
    const bool counts = call.id().empty() || call.attempt() > 0;
    if (call.id().empty()) call.set_id(absl::StrCat(random_.Next()));
    // The retry policy of gRPC sends an attempt again unchanged, and a caller need not count.
    if (counts && random_.Chance(0.7)) call.set_attempt(call.attempt() + 1);
  }
  const std::string& server = servers_[random_.Below(servers_.size())];
  const milliseconds timeout(random_.Chance(0.1) ? 2 : 2000);
  const auto take = [this, method, request, done](const absl::StatusOr<std::string>& answer) {
    if (IsDefinite(answer.status()) && !random_.Chance(0.2))
      return answer.ok() ? done(Parsed<Response>(*answer)) : done(answer.status());
    executor_->PostAfter(milliseconds(random_.Below(50)),
                         [this, method, request, done] { Ask<Response>(method, request, done); });
  };
  const std::string bytes = request.SerializeAsString();
  if (!MayShare(method) || random_.Chance(0.3)) {
    return calls_.Call(server, absl::StrCat(gateway::kKeyValuePrefix, method), bytes,
                       {.timeout = timeout}, take);
  }
  // Copies of an attempt make a batch. Each may be the one that applies.
  for (uint64_t copies = random_.Chance(0.3) ? random_.Below(4) : 0; copies > 0; --copies)
    shared_calls_.Start(server, method, bytes, timeout, {.done = [](const auto&) {}});
  shared_calls_.Start(server, method, bytes, timeout, {.done = take});
}

void ServiceWorker::Listen(const char* method, const google::protobuf::MessageLite& request,
                           std::function<void(const std::string&)> take, Task ended) {
  const std::string& server = servers_[random_.Below(servers_.size())];
  const milliseconds timeout(is_stopped_ ? 600'000 : random_.Between(1, 8000));
  if (MayShare(method) && random_.Chance(0.6)) {
    const auto end = std::make_shared<Task>(std::move(ended));
    return shared_calls_.Start(server, method, request.SerializeAsString(), timeout,
                               {std::move(take), [end](const auto&) { std::move (*end)(); }});
  }
  const auto call = network_->Start(
      server, absl::StrCat(gateway::kKeyValuePrefix, method), {.timeout = timeout},
      std::make_unique<PostingHandler>(*executor_, std::move(take), std::move(ended)));
  call->Send(request.SerializeAsString());
  call->Finish(absl::OkStatus());
}

void ServiceWorker::Record(Kind kind, uint64_t number, std::optional<Duration> time) const {
  record_({kind, id_, number, time.value_or(now()).count()});
}

void ServiceWorker::Later(int64_t pause_ms_max, void (ServiceWorker::*step)()) {
  executor_->PostAfter(milliseconds(random_.Between(1, pause_ms_max)), std::bind_front(step, this));
}

bool ServiceWorker::EndsLoop() {
  loops_ -= is_stopped_ ? 1 : 0;
  return is_stopped_;
}

void ServiceWorker::Increment() {
  if (EndsLoop()) return;
  kv::v1::IncrementRequest request;
  request.set_bucket(KeyValueWorker::kPairs);
  request.set_key(KeyValueWorker::kSum);
  Record(Kind::kIncrementing, 0);
  Ask<kv::v1::IncrementResponse>("Increment", request, [this](const auto& sum) {
    Record(sum.ok() ? Kind::kIncremented : Kind::kNotIncremented, sum.ok() ? sum->value() : 0);
    Later(1000, &ServiceWorker::Increment);
  });
}

// The winner of a compare-and-set must hear that it has won, however often it has asked.
void ServiceWorker::CompareAndSet() {
  if (EndsLoop()) return;
  kv::v1::GetRequest get;
  get.set_bucket(KeyValueWorker::kBucket);
  get.set_key(KeyValueWorker::kCounter);
  Ask<kv::v1::Value>("Get", get, [this, get](const absl::StatusOr<kv::v1::Value>& old) {
    if (!old.ok()) return Later(500, &ServiceWorker::CompareAndSet);
    if (random_.Chance(0.4)) return Update(*old, "");
    const uint64_t next = NumberIn(old->value()) + 1;
    kv::v1::PutRequest put;
    put.set_bucket(get.bucket());
    put.set_key(get.key());
    put.set_value(absl::StrCat(next));
    put.set_if_version(old->version());
    Record(Kind::kTried, next);
    const auto record = [this, next](const auto& written) {
      Record(written.ok() ? Kind::kAdded : Kind::kRefused, next);
      Later(2000, &ServiceWorker::CompareAndSet);
    };
    if (random_.Chance(0.5)) return Ask<kv::v1::Done>("Put", put, record);
    kv::v1::CommitRequest commit;
    commit.set_bucket(put.bucket());
    commit.add_conditions()->set_key(put.key());
    commit.mutable_conditions(0)->set_version(put.if_version());
    commit.add_writes()->set_key(put.key());
    commit.mutable_writes(0)->set_value(put.value());
    Ask<kv::v1::Done>("Commit", commit, record);
  });
}

// The function takes a while, and sometimes outlasts its turn.
void ServiceWorker::Update(const kv::v1::Value& old, const std::string& ticket) {
  const uint64_t next = NumberIn(old.value()) + 1;
  kv::v1::UpdateRequest request;
  request.set_bucket(KeyValueWorker::kBucket);
  request.set_key(KeyValueWorker::kCounter);
  request.set_if_version(old.version());
  request.set_value(absl::StrCat(next));
  request.set_ticket(ticket);
  const auto take = [this, next](const absl::StatusOr<kv::v1::UpdateResponse>& step) {
    Record(step.ok() && step->applied() ? Kind::kAdded : Kind::kRefused, next);
    if (!step.ok() || step->applied()) return Later(2000, &ServiceWorker::CompareAndSet);
    Update(step->current(), step->ticket());
  };
  Record(Kind::kTried, next);
  executor_->PostAfter(
      milliseconds(random_.Below(random_.Chance(0.2) ? 1500 : 20)),
      [this, request, take] { Ask<kv::v1::UpdateResponse>("Update", request, take); });
}

void ServiceWorker::WatchCounter() {
  kv::v1::WatchRequest request;
  request.set_bucket(KeyValueWorker::kBucket);
  request.set_key(KeyValueWorker::kCounter);
  Listen(
      "Watch", request,
      [this](const std::string& bytes) {
        const uint64_t number = NumberIn(Parsed<kv::v1::WatchResponse>(bytes).state().value());
        Record(Kind::kSawKey, number);
        Record(Kind::kSawQuery, number);  // the history expects both kinds of every worker
      },
      [this] { Later(20, &ServiceWorker::WatchCounter); });
}

void ServiceWorker::WatchPair() {
  kv::v1::WatchPrefixRequest request;
  request.set_bucket(KeyValueWorker::kPairs);
  request.set_prefix("pair/");
  request.set_heartbeats(true);
  Listen(
      "WatchPrefix", request,
      [this](const std::string& bytes) {
        const auto message = Parsed<kv::v1::WatchPrefixResponse>(bytes);
        if (message.reset()) pair_.clear();
        for (const kv::v1::Entry& entry : message.entries()) pair_[entry.key()] = entry.value();
        for (const std::string& key : message.deleted()) pair_.erase(key);
        if (message.more()) return;
        const std::string& first = pair_[KeyValueWorker::kFirstOfPair];
        Record(first == pair_[KeyValueWorker::kLastOfPair] ? Kind::kSawPair : Kind::kTornPair,
               NumberIn(first));
      },
      [this] { Later(20, &ServiceWorker::WatchPair); });
}

void ServiceWorker::AwaitOffer() {
  if (EndsLoop()) return;
  kv::v1::LockRequest request;
  request.mutable_lock()->set_name("checked");
  request.set_term_ms(kServiceTerm / milliseconds(1));
  if (!wait_.has_offer()) *request.mutable_place() = wait_.place();
  wait_.clear_offer();
  is_granted_ = false;
  Listen(
      "Lock", request,
      [this](const std::string& bytes) { wait_.MergeFrom(Parsed<kv::v1::LockResponse>(bytes)); },
      [this] {
        // A late renewal finds the offer lost, or still wins.
        Later(random_.Chance(0.1) ? 5000 : 2,
              wait_.has_offer() ? &ServiceWorker::Renew : &ServiceWorker::AwaitOffer);
      });
}

void ServiceWorker::Renew() {
  kv::v1::RenewRequest request;
  *request.mutable_holding() = wait_.offer();
  request.set_term_ms(kServiceTerm / milliseconds(1));
  Ask<kv::v1::Done>("Renew", request, [this, sent = now()](const auto& renewed) {
    if (!renewed.ok()) return Later(200, &ServiceWorker::AwaitOffer);
    held_until_ = sent + kServiceTerm;
    renew_at_ = random_.Chance(0.3) ? held_until_ : sent + kServiceTerm / 3;
    if (!std::exchange(is_granted_, true)) {
      Record(Kind::kAcquired, wait_.token());
      release_at_ = now() + milliseconds(random_.Between(0, random_.Chance(0.5) ? 100 : 8000));
    }
    Hold();
  });
}

void ServiceWorker::Hold() {
  if (now() < held_until_) Record(Kind::kHeld, wait_.token());
  if (now() < std::min(held_until_, release_at_))
    return Later(50, now() < renew_at_ ? &ServiceWorker::Hold : &ServiceWorker::Renew);
  kv::v1::UnlockRequest request;
  *request.mutable_holding() = wait_.offer();
  request.set_remove(random_.Chance(0.3));
  Ask<kv::v1::Done>("Unlock", request,
                    [this](const auto&) { Later(500, &ServiceWorker::AwaitOffer); });
}

}  // namespace ringleader::simulation
