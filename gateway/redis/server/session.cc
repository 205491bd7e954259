#include "gateway/redis/server/session.h"

#include <algorithm>
#include <utility>

#include "absl/strings/str_cat.h"
#include "common/base/logging.h"
#include "common/net/connection_pacer.h"
#include "gateway/redis/execution/own_jobs.h"
#include "gateway/redis/execution/stepped_delete.h"
#include "gateway/redis/execution/watches.h"
#include "gateway/redis/execution/write_throttle.h"
#include "gateway/redis/server/client_commands.h"
#include "gateway/redis/server/command_activity.h"
#include "gateway/redis/server/server_commands.h"
#include "redis/commands/descriptions.h"

namespace ringleader::redis {
namespace {

// No further command of a pipeline joins a job that has reached one of these.
constexpr size_t kPipelineRequestsMax = 100;
constexpr size_t kPipelineBytesMax = 1 << 20;
// A read that needs more pages leaves the connection's thread.
constexpr size_t kInlinePagesMax = 16;
constexpr size_t kWaitedKeyOverheadBytes = 512;
// A read that has failed sooner than this has not waited for the end of an outage.
constexpr Duration kImmediateFailureMax = std::chrono::seconds(1);
// These apply to the last request that a command sent to a node. A command waits for several such
// rounds, so with a higher bound it would time out before new connections are held back.
constexpr Duration kLateQueueing = std::chrono::milliseconds(25);
constexpr Duration kReportedQueueing = std::chrono::milliseconds(50);
// A client that closes its connection sooner than this may never have wanted a reply.
constexpr Duration kClientTimeoutMin = std::chrono::milliseconds(500);
// The commands of fewer connections are slow for another reason than each other.
constexpr uint64_t kOverloadingConnectionsMin = 64;

// Stands for a request that the parser has discarded.
constexpr const char* kOversizedRequest = "oversized request";

bool ConcernsAllClients(const Request& request) {
  return request.command->name == "client" &&
         (IsWord(request.arguments[1], "list") || IsWord(request.arguments[1], "kill") ||
          IsWord(request.arguments[1], "unblock"));
}

bool ReadsOneKey(const Request& request) {
  const KeyPositions& keys = request.command->keys;
  return (request.command->flags & ~kCostly) == kReads && keys.first == 1 &&
         (keys.last == 1 || request.arguments.size() == 2);
}

bool IsTouch(const Request& request) { return request.command->name == "touch"; }

}  // namespace

void Session::Add(Arguments request) {
  pending_bytes_ += BytesOf(request);
  pending_.push_back(std::move(request));
}

void Session::AddOversized() { Add({kOversizedRequest}); }

Arguments Session::TakePending() {
  Arguments request = std::move(pending_.front());
  pending_.pop_front();
  pending_bytes_ -= BytesOf(request);
  return request;
}

void Session::GiveBack(Arguments request) {
  pending_bytes_ += BytesOf(request);
  pending_.push_front(std::move(request));
}

void Session::Run(size_t output_bytes_max) {
  if (is_waiting_ || pending_.empty()) return;
  if (gathering_.AwaitsMoreThan(pending_.size())) {
    const Command* const newest = ResolveCommand(pending_.back()).value_or(nullptr);
    if (newest != nullptr && newest->Has(kScript)) return;
  }
  gathering_.End(server_.engine.executor);
  client_.active = began_ = server_.engine.clock.Now();
  while (!is_waiting_ && !has_quit_ && !pending_.empty() && output_.size() < output_bytes_max) {
    BeginCommand();
    const absl::Status status = Dispatch(TakePending());
    if (!status.ok()) Refuse(status);
    if (is_muted_) std::string().swap(discarded_);
  }
  RecordLatency();
}

void Session::BeginCommand() {
  is_muted_ = client_.reply_mode != ReplyMode::kOn;
  if (client_.reply_mode == ReplyMode::kSkipsNext) client_.reply_mode = ReplyMode::kOn;
  if (tracked_ != nullptr && !multi_.has_value())
    tracked_->BeginCommand(IsWord(pending_.front()[0], "client"));
}

void Session::Refuse(const absl::Status& error) {
  if (!IsOutage(error)) {
    tally_.NoteError(error.message());
    return ReplyWriter(replies(), client_.protocol).Error(error.message());
  }
  has_quit_ = true;
  tally_.NoteOutage();
  server_.counters.unanswered.Add();
  const int64_t now_s = server_.engine.clock.WallMicros() / 1'000'000;
  if (server_.counters.outage_logged_s.exchange(now_s) != now_s)
    LogWarning("closing the Redis connection of ", client_.address,
               " without a reply: ", error.message());
}

void Session::RecordLatency() {
  if (!tally_.has_untimed_calls()) return;
  const Duration latency = WaiterElapsed(began_, server_.engine.clock.Now());
  tally_.RecordLatency(latency);
  const auto& pacer = server_.counters.pacer;
  const Duration queueing = std::exchange(queueing_, {});
  if (pacer != nullptr && pacer->NoteRequest(queueing > kLateQueueing) &&
      queueing > kReportedQueueing && server_.counters.connections >= kOverloadingConnectionsMin)
    server_.activity.NoteOverload(serving::Subjects::OfRedisKey(client_.database, "").table());
}

const ClientState& Session::client() {
  client_.details = {.queued_commands = multi_.has_value() ? std::ssize(*multi_) : -1,
                     .watched_keys = watches_.size(),
                     .redirect = tracked_ == nullptr ? -1 : tracked_->redirect(),
                     .pending_bytes = pending_bytes_,
                     .running_bytes = running_bytes_,
                     .multi_bytes = multi_bytes(),
                     .output_bytes = output_.size(),
                     .held_bytes = held_bytes()};
  return client_;
}

void Session::NoteClose(Duration silence) {
  if (is_waiting_ &&
      std::min(silence, WaiterElapsed(began_, server_.engine.clock.Now())) >= kClientTimeoutMin) {
    *has_given_up_ = true;
  }
}

void Session::Quit() {
  NoteDeparture();
  if (tracked_ != nullptr) tracked_->End();
  if (!client_.name.empty()) ++server_.counters.name_changes;
  has_quit_ = true;
  if (is_blocked() || (subscriptions_ != nullptr && subscriptions_->is_changing()))
    is_waiting_ = false;
  EndBlocking();
  EndSubscriptions();
  EndTransaction();
  if (redirect_target_ != nullptr) redirect_target_->End();
}

void Session::Resume(const absl::Status& status) {
  if (!status.ok()) Refuse(status);
  is_waiting_ = false;
  running_bytes_ = 0;
  if (is_muted_) std::string().swap(discarded_);
  RecordLatency();
  resumed_();
}

absl::StatusOr<const Command*> Session::Accept(const Arguments& arguments) {
  if (arguments[0] == kOversizedRequest) {
    return Refusal(absl::StrCat("a request may have at most ", kRequestBytesMax,
                                " bytes, and a string ", kStringBytesMax, "; nothing was changed"));
  }
  // A web page can make a browser send an HTTP request, with commands in its body, to this port.
  if (IsWord(arguments[0], "post") || IsWord(arguments[0], "host:")) {
    has_quit_ = true;
    return Refusal("this port serves the Redis protocol, not HTTP");
  }
  ASSIGN_OR_RETURN(const Command* const command, ResolveCommand(arguments));
  const absl::string_view name = command->name;
  if (!client_.login.is_open() && name != "auth" && name != "hello" && name != "quit" &&
      name != "reset") {
    RETURN_IF_ERROR(client_.login.Refresh());
  }
  return command;
}

absl::Status Session::Dispatch(Arguments arguments) {
  const absl::StatusOr<const Command*> accepted = Accept(arguments);
  tally_.Begin(accepted.ok() ? *accepted : FindCommand(arguments[0]));
  if (!accepted.ok() && multi_.has_value()) multi_->Fail();
  if (!accepted.ok()) return accepted.status();
  const Command& command = **accepted;
  Request request{&command, std::move(arguments)};
  client_.last_command = DescriptionOf(request).name;
  if (client_.is_subscribed() && client_.protocol == 2) {
    ASSIGN_OR_RETURN(const bool has_run, RunWhileSubscribed(request));
    if (has_run) return absl::OkStatus();
  }
  if (multi_.has_value() && MultiQueue::Takes(command)) return Enqueue(std::move(request));
  if (command.Has(kSession) && !ConcernsAllClients(request)) {
    tally_.Count(command);
    const std::string name = client_.name;
    absl::Status status = RunSessionCommand(request);
    if (client_.name != name) ++server_.counters.name_changes;
    return status;
  }
  RETURN_IF_ERROR(
      Admit(request, client_.database, client_.login.guard(), server_.engine.databases));
  if (command.Has(kServer | kSession) || DeletesInSteps(request)) {
    StartServerCommand(std::move(request));
  } else if (!HasKeys(command)) {
    RunAlone(request, std::nullopt);
  } else if (ReadsOneKey(request)) {
    ReadOneKey(std::move(request));
  } else {
    SubmitPipeline(std::move(request));
  }
  return absl::OkStatus();
}

void Session::StartServerCommand(Request request) {
  is_waiting_ = true;
  running_bytes_ = BytesOf(request.arguments);
  RunCall([this, &request](const std::shared_ptr<gateway::GatewayCall>& call, bool) {
    const Command& command = *request.command;
    auto done = [self = shared_from_this(), &command, call](absl::StatusOr<std::string> reply) {
      std::string& replies = self->replies();
      if (reply.ok()) replies.empty() ? replies = std::move(*reply) : replies += *reply;
      self->server_.engine.executor.Post([self, &command, call, status = reply.status()] {
        self->tally_.Count(command);
        NoteIfSlow(self->server_, self->client_, {&command, {""}}, self->began_, nullptr);
        self->Resume(status);
        call->End({});
      });
    };
    RunServerCommand(command, ServerCallPtr(new ServerCall{
                                  server_, client_, std::move(request.arguments), done, call}));
  });
}

// A waiting call starts at once, because the connection's later commands wait in its socket. The
// connection counts the bytes of the requests, and CommandTally counts each command.
void Session::RunCall(gateway::GatewayCall::Handler start) {
  gateway::GatewayCall::Run(server_.calls,
                            {.policy = gateway::CallPolicy::kWaiting,
                             .is_counted = false,
                             .unread_bytes = writing_bytes_ + output_.size()},
                            server_.engine.executor, std::move(start));
}

bool Session::RunAlone(const Request& request, std::optional<Slot> slot) {
  Engine& engine = server_.engine;
  int64_t now_ms = slot.has_value() ? 0 : engine.store.RoughlyNow();
  if (slot.has_value() && slot->value.has_value() && slot->value->changes_ms() != 0) {
    now_ms = engine.store.Now().value_or(0);
    // That time lags by a response's delay, so a node judges a key that may have expired.
    if (now_ms == 0 || IsExpired(slot->value->changes_ms(), engine.store.LatestNow())) return false;
  }
  // A stream reports how long its entries have been pending.
  if (slot.has_value() && slot->value.has_value() &&
      std::holds_alternative<StreamLog>(slot->value->data) && now_ms == 0)
    now_ms = engine.store.RoughlyNow();
  const bool is_tracked = slot.has_value() && is_tracking();
  UsedKey used;
  if (is_tracked) {
    used = {.key = {client_.database, request.arguments[1]},
            .item_version = slot->item_version,
            .is_read = true,
            .digest = DigestOf(*slot)};
  }
  SharedState& shared = engine.store.shared();
  Keyspace keyspace(now_ms, now_ms == 0 ? 0 : engine.store.LatestNow(), &shared.pages);
  const bool has_key = slot.has_value();
  if (has_key) {
    Key key{client_.database, request.arguments[1]};
    if (slot->value.has_value() && (client_.touches_keys || IsTouch(request))) shared.NoteUse(key);
    if (slot->value.has_value() && slot->value->space().generation != 0)
      keyspace.pages().Limit(kInlinePagesMax);
    keyspace.Add(std::move(key), *std::move(slot));
  }
  const size_t reply_at = replies().size();
  ReplyWriter reply(replies(), client_.protocol);
  const bool has_run = RunCommand(
      *request.command,
      {request.arguments, keyspace, reply, client_.database, engine.random, client_.login.guard()});
  if (!has_run) return false;
  if (reply.has_overflowed()) {
    reply.Reset();
    reply.Error(ReplyTooLarge().message());
  }
  if (const size_t bytes = replies().size() - reply_at;
      bytes > gateway::CallMemory::kSmallBytesMax && has_key && !HasRoomForReply(bytes)) {
    reply.Reset();
    replies().shrink_to_fit();
    return false;
  }
  if (is_tracked) tracked_->Note(used);
  if (keyspace.hits() > 0) engine.counters.hits.Add();
  if (keyspace.misses() > 0) engine.counters.misses.Add();
  if (!request.command->Has(kSession)) tally_.Count(*request.command);
  if (replies()[reply_at] == '-') tally_.NoteError(replies().c_str() + reply_at + 1);
  if (HasKeys(*request.command)) CountKeysOfCommand(server_, client_.database, request);
  return true;
}

bool Session::HasRoomForReply(size_t bytes) {
  gateway::CallMemory::Charge charge(server_.calls->memory(), gateway::CallPolicy::kWaiting,
                                     writing_bytes_ + replies().size() - bytes);
  if (charge.TryCover(bytes)) return true;
  refused_bytes_ = bytes;
  return false;
}

std::string Session::BeginWrite() {
  std::string bytes =
      subscriptions_ == nullptr ? std::exchange(output_, {}) : subscriptions_->TakeOutput();
  writing_bytes_ = bytes.size();
  return bytes;
}

// Only a read that goes alone can bring a lease, but a pipeline of such reads would be slow. After
// one miss, the rest of the pipeline therefore goes as one job.
void Session::ReadOneKey(Request request) {
  Store& store = server_.engine.store;
  const Key key{client_.database, request.arguments[1]};
  if (store.shared().large_keys.HasFlat(key)) return SubmitPipeline(std::move(request));
  if (std::optional<Slot> cached = store.FindCached(key)) {
    if (!RunAlone(request, std::move(cached))) return SubmitPipeline(std::move(request));
    server_.counters.databases[client_.database].AddHits(serving::HitPlace::kGateway, 1);
    return server_.counters.leased_reads.Add();
  }
  if (std::exchange(has_missed_, false) && !pending_.empty())
    return SubmitPipeline(std::move(request));
  is_waiting_ = true;
  running_bytes_ = BytesOf(request.arguments);
  auto take = [self = shared_from_this(),
               request = std::move(request)](absl::StatusOr<Slot> slot) mutable {
    const absl::Status status = slot.status();
    if (absl::IsResourceExhausted(status) && status == LacksMemory())
      self->refused_bytes_ = self->server_.engine.store.last_dropped_bytes();
    const bool may_wait =
        absl::IsUnavailable(status) &&
        WaiterElapsed(self->began_, self->server_.engine.clock.Now()) < kImmediateFailureMax;
    if (may_wait || absl::IsResourceExhausted(status) || absl::IsNotFound(status) ||
        (status.ok() && !self->RunAlone(request, *std::move(slot))))
      return self->SubmitPipeline(std::move(request));
    if (status.ok())
      NoteIfSlow(self->server_, self->client_, request, self->began_,
                 client::TimingScope::current());
    self->queueing_ = self->server_.engine.store.last_queueing();
    self->has_missed_ = !self->pending_.empty();
    self->Resume(status);
  };
  store.Get(key, std::move(take), /*may_drop=*/true);
}

void Session::SubmitPipeline(Request first) {
  Job job;
  size_t bytes = BytesOf(first.arguments);
  job.requests.push_back(std::move(first));
  // A command has a job of its own if it may block, or if CLIENT has made an exception for it.
  const bool blocks = job.requests[0].command->Has(kBlocks);
  if (blocks) job.has_left = has_left_;
  const bool is_exception = (is_muted_ && client_.reply_mode == ReplyMode::kOn) ||
                            (is_tracking() && tracked_->is_excepted());
  const size_t count_max =
      blocks || is_exception ? 1 : std::min(kPipelineRequestsMax, fitting_requests_);
  while (!pending_.empty() && job.requests.size() < count_max) {
    const Command* const command = ResolveCommand(pending_.front()).value_or(nullptr);
    bytes += BytesOf(pending_.front());
    if (command == nullptr || command->Has(kSession | kServer | kBlocks) ||
        bytes > kPipelineBytesMax)
      break;
    Request next{command, TakePending()};
    if (!Admit(next, client_.database, client_.login.guard(), server_.engine.databases).ok()) {
      GiveBack(std::move(next.arguments));
      break;
    }
    job.requests.push_back(std::move(next));
  }
  Submit(std::move(job));
}

void Session::Submit(Job job) {
  is_waiting_ = true;
  for (const Request& request : job.requests) running_bytes_ += BytesOf(request.arguments);
  job.database = client_.database;
  job.protocol = client_.protocol;
  job.principal = client_.login.principal();
  job.guard = client_.login.guard();
  job.filter = client_.login.Filter();
  job.reports_keys = is_tracking();
  job.touches_keys = client_.touches_keys || std::ranges::any_of(job.requests, IsTouch);
  const auto writes = [](const Request& each) { return each.command->Has(kWrites); };
  if (is_tracking() && std::ranges::any_of(job.requests, writes)) tracked_->BeginWrites();
  job.expected_bytes = std::exchange(refused_bytes_, 0);
  job.submitted = began_;
  // If the awaited job was only slow, the client may still be reading, and the rest runs too.
  if (!*has_given_up_) job.has_given_up = has_given_up_;
  // The call's charge covers the replies until the connection has counted them as unread.
  job.done = [self = shared_from_this()](Job& ended) {
    const std::shared_ptr<gateway::GatewayCall> call = ended.call;
    self->JobEnded(ended);
    call->End({});
  };
  RunCall([this, &job](std::shared_ptr<gateway::GatewayCall> call, bool) {
    job.call = std::move(call);
    const auto shared = std::make_shared<Job>(std::move(job));
    WhenRoomFor(server_.engine, *shared,
                [this, shared] { PrepareAndSubmit(server_, client_, shared); });
  });
}

void Session::JobEnded(Job& job) {
  queueing_ = job.queueing;
  if (!job.outage.ok()) {
    tally_.NoteOutageOf(job);
    EndBlocking();
    return Resume(job.outage);
  }
  // Only the gateway can skip a key that has changed its type, so the first try may be a leader's.
  if (blocked_ != nullptr && !job.has_waited && absl::StartsWith(job.output, "-WRONGTYPE"))
    return Submit({.requests = std::move(job.requests), .has_waited = true, .has_left = has_left_});
  if (job.wait.has_value() && !has_quit_) {
    if (blocked_ == nullptr) tally_.Count(*job.requests[0].command, /*is_timed=*/false);
    if (is_tracking()) tracked_->EndWrites();
    return Block(*std::move(job.wait));
  }
  const size_t reply_bytes = job.output.size();
  fitting_requests_ = 1 + kPipelineRepliesBytesMax * job.taken / (reply_bytes + 1);
  for (; job.requests.size() > job.taken; job.requests.pop_back())
    GiveBack(std::move(job.requests.back().arguments));
  CountCommandsOf(job);
  if (!job.wait.has_value())
    replies().empty() ? replies() = std::move(job.output) : replies() += job.output;
  if (is_tracking()) {
    for (const UsedKey& used : job.used) tracked_->Note(used);
    tracked_->EndWrites();
  }
  client_.database = job.final_database;
  if (job.is_of_scripts()) {
    gathering_.Begin(server_.engine.executor,
                     std::min(job.taken + pending_.size(), kPipelineRequestsMax),
                     WaiterElapsed(began_, server_.engine.clock.Now()),
                     [self = shared_from_this()] { self->resumed_(); });
  }
  EndBlocking();
  Resume();
}

void Session::CountCommandsOf(const Job& job) {
  if (blocked_ == nullptr) {
    for (const Request& request : job.requests) tally_.Count(*request.command);
  }
  tally_.NoteErrorsOf(job);
  if (!job.requests.empty())
    NoteIfSlow(server_, client_, job.requests[0], began_, job.timing.get());
  // After a SELECT in the job, a key might be shown to the readers of another database.
  for (const Request& request : job.requests) {
    if (request.command->name == "select") break;
    CountKeysOfCommand(server_, client_.database, request);
  }
}

void Session::Block(Wait wait) {
  if (blocked_ == nullptr) {
    blocked_ = std::make_shared<BlockedCommand>(
        server_, client_.id, [weak = weak_from_this()](std::optional<Arguments> arguments) {
          if (const std::shared_ptr<Session> self = weak.lock())
            self->Unblock(std::move(arguments));
        });
  }
  client_.is_blocked = true;
  // The command's arguments and its keys are each held once more, with their bookkeeping.
  running_bytes_ = 2 * BytesOf(wait.arguments) + wait.keys.size() * kWaitedKeyOverheadBytes;
  const std::shared_ptr<BlockedCommand> blocked = blocked_;
  blocked->Sleep(std::move(wait));
  if (blocked->is_asleep()) resumed_();  // the client may have left in the meantime
}

// The caller's rights may have changed while it waited. A command that waits is not refused for
// OOM.
void Session::Unblock(std::optional<Arguments> arguments) {
  began_ = server_.engine.clock.Now();
  absl::Status status;
  if (arguments.has_value()) {
    Request request = RequestOf(*std::move(arguments));
    status = client_.login.Refresh();
    if (status.ok()) status = AuthorizeKeys(request, client_.database, client_.login.guard());
    if (status.ok()) return SubmitPipeline(std::move(request));
  } else if (is_interrupted_) {
    status = absl::CancelledError("UNBLOCKED client unblocked via CLIENT UNBLOCK");
  } else {
    ReplyWriter(replies(), client_.protocol).NullArray();
  }
  EndBlocking();
  Resume(status);
}

void Session::Interrupt(bool as_error) {
  const std::shared_ptr<BlockedCommand> blocked = blocked_;
  if (blocked == nullptr) return;
  is_interrupted_ = as_error;
  blocked->TimeOut();
}

void Session::EndBlocking() {
  is_interrupted_ = false;
  if (blocked_ != nullptr) std::exchange(blocked_, nullptr)->End();
  client_.is_blocked = false;
}

std::function<void(Subscriptions::Event)> Session::MessageListener() {
  return [weak = weak_from_this()](Subscriptions::Event event) {
    const std::shared_ptr<Session> self = weak.lock();
    if (self == nullptr) return;
    self->is_dropped_ |= event == Subscriptions::Event::kDropped;
    event == Subscriptions::Event::kConfirmed ? self->Resume() : self->resumed_();
  };
}

void Session::OpenRedirectTarget() {
  if (redirect_target_ == nullptr)
    redirect_target_ =
        std::make_shared<RedirectTarget>(server_, client_, output_, MessageListener());
  redirect_target_->Open();
}

absl::Status Session::StartSubscriptionCommand(const Request& request) {
  if (subscriptions_ == nullptr)
    subscriptions_ = std::make_shared<Subscriptions>(server_, client_, output_, MessageListener());
  RETURN_IF_ERROR(subscriptions_->Start(request));
  if (std::ranges::count(request.arguments, kInvalidationChannel) > 0) OpenRedirectTarget();
  is_waiting_ = true;
  running_bytes_ = 2 * BytesOf(request.arguments);
  return absl::OkStatus();
}

void Session::EndSubscriptions() {
  if (subscriptions_ != nullptr) std::exchange(subscriptions_, nullptr)->End();
}

absl::StatusOr<bool> Session::RunWhileSubscribed(const Request& request) {
  const absl::string_view name = request.command->name;
  if (request.command->Has(kSubscribes) || name == "quit" || name == "reset") return false;
  if (name != "ping") {
    return Refusal(absl::StrCat("Can't execute '", name,
                                "': only (P|S)SUBSCRIBE / (P|S)UNSUBSCRIBE / PING / QUIT / RESET "
                                "are allowed in this context"));
  }
  if (request.arguments.size() > 2) return WrongArity(name);
  tally_.Count(*request.command);
  ReplyWriter reply(replies(), client_.protocol);
  reply.Array(2);
  reply.Bulk("pong");
  reply.Bulk(request.arguments.size() == 2 ? request.arguments[1] : "");
  return true;
}

absl::Status Session::Enqueue(Request request) {
  RETURN_IF_ERROR(multi_->Add(std::move(request), client_, server_.engine.databases));
  if (const Request* const caching = multi_->last_caching()) {
    ReplyWriter reply(multi_->last_reply(), client_.protocol);
    const absl::Status status = tracked().RunQueuedCaching(caching->arguments, reply);
    if (!status.ok()) reply.Error(status.message());
  }
  ReplyWriter(replies(), client_.protocol).Simple("QUEUED");
  return absl::OkStatus();
}

absl::Status Session::RunSessionCommand(const Request& request) {
  const absl::string_view name = request.command->name;
  if (name == "auth") return RunAuth(request.arguments, client_, replies());
  if (name == "hello") return RunHello(server_, request.arguments, client_, replies());
  if (name == "client") return RunClientCommand(request.arguments);
  if (request.command->Has(kSubscribes)) return StartSubscriptionCommand(request);
  if (name == "exec") return Exec();
  if (name == "watch") {
    if (multi_.has_value()) return Refusal("WATCH inside MULTI is not allowed");
    // A client may have sent its EXEC before it sees that WATCH has failed.
    absl::Status started = StartWatch(request);
    has_lost_watch_ |= !started.ok();
    return started;
  }
  if (name == "select") {
    RunAlone(request, std::nullopt);
    return absl::OkStatus();
  }
  if (name == "multi") {
    if (multi_.has_value()) return Refusal("MULTI calls can not be nested");
    multi_.emplace(client_.database);
  } else if (name == "discard" && !multi_.has_value()) {
    return Refusal("DISCARD without MULTI");
  } else {
    EndTransaction();
  }
  if (name == "reset") {
    EndSubscriptions();
    if (tracked_ != nullptr) tracked_->End();
    client_.reply_mode = ReplyMode::kOn;
    is_muted_ = false;
    client_.login.LogOut();
    client_.protocol = 2;
    client_.database = 0;
    client_.touches_keys = true;
    client_.is_spared = false;
    if (redirect_target_ != nullptr) redirect_target_->End();
    client_.name.clear();
  }
  has_quit_ = name == "quit";
  ReplyWriter(replies(), client_.protocol).Simple(name == "reset" ? "RESET" : "OK");
  return absl::OkStatus();
}

absl::Status Session::RunClientCommand(const Arguments& arguments) {
  if (IsWord(arguments[1], "id")) OpenRedirectTarget();
  if (!TrackedKeys::Handles(arguments)) {
    client();
    // CLIENT REPLY ON has a reply, although it begins muted.
    return RunClient(arguments, client_, IsWord(arguments[1], "reply") ? output_ : replies());
  }
  RETURN_IF_ERROR(tracked().Run(arguments, ReplyWriter(replies(), client_.protocol)));
  if (!tracked_->awaits_target()) return absl::OkStatus();
  is_waiting_ = true;
  tracked_->AwaitTarget([self = shared_from_this()](const absl::Status& status) {
    if (status.ok()) ReplyWriter(self->replies(), self->client_.protocol).Ok();
    self->Resume(status);
  });
  return absl::OkStatus();
}

TrackedKeys& Session::tracked() {
  if (tracked_ == nullptr)
    tracked_ = std::make_shared<TrackedKeys>(server_, client_, output_, resumed_);
  return *tracked_;
}

void Session::EndTransaction() {
  multi_.reset();
  watches_.clear();
  has_lost_watch_ = false;
  if (std::exchange(watched_bytes_, 0) > 0) --server_.counters.watching_clients;
}

absl::Status Session::Exec() {
  if (!multi_.has_value()) return Refusal("EXEC without MULTI");
  const bool has_failed = multi_->has_failed();
  const bool has_lost_watch = has_lost_watch_;
  Job job = multi_->TakeJob();
  job.watches = std::move(watches_);
  EndTransaction();
  if (has_failed)
    return absl::AbortedError("EXECABORT Transaction discarded because of previous errors.");
  has_lost_watch ? ReplyWriter(replies(), client_.protocol).NullArray() : Submit(std::move(job));
  return absl::OkStatus();
}

absl::Status Session::StartWatch(const Request& request) {
  RETURN_IF_ERROR(AuthorizeKeys(request, client_.database, client_.login.guard()));
  if (watches_.size() + request.arguments.size() - 1 > kTransactionKeysMax)
    return Refusal(absl::StrCat("a connection may watch at most ", kTransactionKeysMax, " keys"));
  if (watched_bytes_ == 0) ++server_.counters.watching_clients;
  watched_bytes_ += BytesOf(request.arguments);
  std::vector<Key> keys;
  for (const size_t at : request.KeyArguments())
    keys.push_back({client_.database, request.arguments[at]});
  is_waiting_ = true;
  ReadWatches(server_.engine, std::move(keys),
              [self = shared_from_this()](absl::StatusOr<Watches> watches) {
                self->has_lost_watch_ |= !watches.ok();
                if (!watches.ok()) return self->Resume(watches.status());
                self->watches_.merge(*watches);
                ReplyWriter(self->replies(), self->client_.protocol).Ok();
                self->Resume();
              });
  return absl::OkStatus();
}

}  // namespace ringleader::redis
