#include "gateway/redis/server/session.h"

#include <utility>

#include "absl/strings/str_cat.h"
#include "gateway/redis/execution/watches.h"
#include "gateway/redis/server/client_commands.h"
#include "gateway/redis/server/server_commands.h"

namespace ringleader::redis {
namespace {

// No further command of a pipeline joins a job that has reached one of these.
constexpr size_t kPipelineRequestsMax = 100;
constexpr size_t kPipelineBytesMax = 1 << 20;

bool HasKeys(const Command& command) { return command.keys.first + command.keys.count_at != 0; }

bool ReadsOneKey(const Request& request) {
  const KeyPositions& keys = request.command->keys;
  return request.command->flags == kReads && keys.first == 1 &&
         (keys.last == 1 || request.arguments.size() == 2);
}

bool IsQueuedInMulti(absl::string_view name) {
  return name != "exec" && name != "discard" && name != "multi" && name != "watch" &&
         name != "quit" && name != "reset";
}

}  // namespace

void Session::Add(Arguments request) {
  pending_bytes_ += BytesOf(request);
  pending_.push_back(std::move(request));
}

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
  began_ = server_.engine.clock.Now();
  while (!is_waiting_ && !has_quit_ && !pending_.empty() && output_.size() < output_bytes_max) {
    const absl::Status status = Dispatch(TakePending());
    if (!status.ok()) ReplyWriter(output_, client_.protocol).Error(status.message());
  }
  RecordLatency();
}

void Session::Count(const Command& command) {
  server_.counters.commands[&command - AllCommands().data()].Add();
  ++unrecorded_;
}

void Session::RecordLatency() {
  if (unrecorded_ == 0) return;
  const Duration elapsed = WaiterElapsed(began_, server_.engine.clock.Now());
  for (; unrecorded_ > 0; --unrecorded_) server_.counters.latency.Observe(elapsed);
}

void Session::Resume(const absl::Status& status) {
  if (!status.ok()) ReplyWriter(output_, client_.protocol).Error(status.message());
  is_waiting_ = false;
  running_bytes_ = 0;
  RecordLatency();
  resumed_();
}

absl::StatusOr<const Command*> Session::Accept(const Arguments& arguments) {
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
  if (!accepted.ok() && multi_.has_value()) multi_->has_failed = true;
  if (!accepted.ok()) return accepted.status();
  const Command& command = **accepted;
  Request request{&command, std::move(arguments)};
  if (multi_.has_value() && IsQueuedInMulti(command.name)) {
    absl::Status queued = Enqueue(std::move(request));
    multi_->has_failed |= !queued.ok();
    return queued;
  }
  if (command.Has(kSession)) {
    Count(command);
    return RunSessionCommand(request);
  }
  RETURN_IF_ERROR(
      Admit(request, client_.database, client_.login.guard(), server_.engine.databases));
  if (command.Has(kServer)) {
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
  const Command& command = *request.command;
  auto done = [self = shared_from_this(), &command](const absl::StatusOr<std::string>& reply) {
    if (reply.ok()) self->output_ += *reply;
    self->server_.engine.executor.Post([self, &command, status = reply.status()] {
      self->Count(command);
      self->Resume(status);
    });
  };
  RunServerCommand(
      command, ServerCallPtr(new ServerCall{server_, client_, std::move(request.arguments), done}));
}

bool Session::RunAlone(const Request& request, std::optional<Slot> slot) {
  Engine& engine = server_.engine;
  int64_t now_ms = slot.has_value() ? 0 : engine.store.RoughlyNow();
  if (slot.has_value() && slot->value.has_value() && slot->value->expires_ms != 0) {
    now_ms = engine.store.Now().value_or(0);
    if (now_ms == 0 || IsExpired(slot->value->expires_ms, now_ms)) return false;
  }
  Keyspace keyspace(now_ms, now_ms == 0 ? 0 : engine.store.LatestNow());
  if (slot.has_value()) keyspace.Add({client_.database, request.arguments[1]}, *std::move(slot));
  ReplyWriter reply(output_, client_.protocol);
  const bool has_run = RunCommand(
      *request.command,
      {request.arguments, keyspace, reply, client_.database, engine.random, client_.login.guard()});
  CHECK(has_run) << request.command->name;
  if (reply.has_overflowed()) {
    reply.Reset();
    reply.Error(ReplyTooLarge().message());
  }
  if (keyspace.hits() > 0) engine.counters.hits.Add();
  if (keyspace.misses() > 0) engine.counters.misses.Add();
  if (!request.command->Has(kSession)) Count(*request.command);
  return true;
}

// Only a read that goes alone can bring a lease, but a pipeline of such reads would be slow. After
// one miss, the rest of the pipeline therefore goes as one job.
void Session::ReadOneKey(Request request) {
  Store& store = server_.engine.store;
  const Key key{client_.database, request.arguments[1]};
  if (store.IsLarge(key)) return SubmitPipeline(std::move(request));
  if (std::optional<Slot> cached = store.FindCached(key)) {
    if (!RunAlone(request, std::move(cached))) return SubmitPipeline(std::move(request));
    return server_.counters.leased_reads.Add();
  }
  if (std::exchange(has_missed_, false) && !pending_.empty())
    return SubmitPipeline(std::move(request));
  is_waiting_ = true;
  running_bytes_ = BytesOf(request.arguments);
  store.Get(key, [self = shared_from_this(),
                  request = std::move(request)](absl::StatusOr<Slot> slot) mutable {
    const absl::Status status = slot.status();
    if (absl::IsResourceExhausted(status) ||
        (status.ok() && !self->RunAlone(request, *std::move(slot))))
      return self->SubmitPipeline(std::move(request));
    self->has_missed_ = !self->pending_.empty();
    self->Resume(status);
  });
}

void Session::SubmitPipeline(Request first) {
  Job job;
  size_t bytes = BytesOf(first.arguments);
  job.requests.push_back(std::move(first));
  while (!pending_.empty() && job.requests.size() < kPipelineRequestsMax) {
    const Command* const command = ResolveCommand(pending_.front()).value_or(nullptr);
    bytes += BytesOf(pending_.front());
    if (command == nullptr || command->Has(kSession | kServer) || bytes > kPipelineBytesMax) break;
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
  job.done = [self = shared_from_this()](Job& ended) {
    self->output_ += ended.output;
    self->client_.database = ended.final_database;
    for (; ended.requests.size() > ended.taken; ended.requests.pop_back())
      self->GiveBack(std::move(ended.requests.back().arguments));
    for (const Request& request : ended.requests) self->Count(*request.command);
    self->Resume();
  };
  server_.jobs.Submit({&server_.engine, &server_.scheduler}, std::make_shared<Job>(std::move(job)));
}

absl::Status Session::Enqueue(Request request) {
  const Command& command = *request.command;
  if (command.run == nullptr && !command.Has(kScript))
    return Refusal("Command not allowed inside a transaction");
  RETURN_IF_ERROR(
      Admit(request, multi_->database, client_.login.guard(), server_.engine.databases));
  if (command.name == "select")
    multi_->database = DatabaseOf(request.arguments[1]).value_or(multi_->database);
  const size_t bytes = BytesOf(request.arguments);
  if (multi_bytes_ + bytes > kRequestBytesMax)
    return Refusal(absl::StrCat("a transaction may queue at most ", kRequestBytesMax, " bytes"));
  multi_bytes_ += bytes;
  multi_->requests.push_back(std::move(request));
  ReplyWriter(output_, client_.protocol).Simple("QUEUED");
  return absl::OkStatus();
}

absl::Status Session::RunSessionCommand(const Request& request) {
  const absl::string_view name = request.command->name;
  if (name == "auth") return RunAuth(request.arguments, client_, output_);
  if (name == "hello") return RunHello(request.arguments, client_, output_);
  if (name == "client") return RunClient(request.arguments, client_, output_);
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
    multi_ = Multi{.database = client_.database};
  } else if (name == "discard" && !multi_.has_value()) {
    return Refusal("DISCARD without MULTI");
  } else {
    EndTransaction();
  }
  if (name == "reset") {
    client_.login.LogOut();
    client_.protocol = 2;
    client_.database = 0;
    client_.name.clear();
  }
  has_quit_ = name == "quit";
  ReplyWriter(output_, client_.protocol).Simple(name == "reset" ? "RESET" : "OK");
  return absl::OkStatus();
}

void Session::EndTransaction() {
  multi_.reset();
  watches_.clear();
  has_lost_watch_ = false;
  multi_bytes_ = watched_bytes_ = 0;
}

absl::Status Session::Exec() {
  if (!multi_.has_value()) return Refusal("EXEC without MULTI");
  const bool has_failed = multi_->has_failed;
  const bool has_lost_watch = has_lost_watch_;
  Job job{.requests = std::move(multi_->requests), .is_exec = true, .watches = std::move(watches_)};
  EndTransaction();
  if (has_failed)
    return absl::AbortedError("EXECABORT Transaction discarded because of previous errors.");
  has_lost_watch ? ReplyWriter(output_, client_.protocol).NullArray() : Submit(std::move(job));
  return absl::OkStatus();
}

absl::Status Session::StartWatch(const Request& request) {
  RETURN_IF_ERROR(AuthorizeKeys(request, client_.database, client_.login.guard()));
  if (watches_.size() + request.arguments.size() - 1 > kTransactionKeysMax)
    return Refusal(absl::StrCat("a connection may watch at most ", kTransactionKeysMax, " keys"));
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
                ReplyWriter(self->output_, self->client_.protocol).Ok();
                self->Resume();
              });
  return absl::OkStatus();
}

}  // namespace ringleader::redis
