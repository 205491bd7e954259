#include "common/http/http_server.h"

#include <pthread.h>

#include <algorithm>

#include "absl/strings/ascii.h"
#include "absl/strings/match.h"
#include "absl/strings/str_cat.h"
#include "common/base/status.h"
#include "common/env/turn.h"
#include "common/http/http_server_internal.h"
#include "common/net/address.h"

namespace ringleader {
namespace {

constexpr absl::string_view kTooMuchToDo = "the server has too much to do";
// New connections are paced only if refusals on the open ones have not kept the sockets empty.
constexpr Duration kLateSocketWait = std::chrono::milliseconds(500);

// The connection whose request this thread is passing to the handler. A response that the handler
// gives at once is already on the strand.
thread_local const void* dispatching = nullptr;

}  // namespace

// The callback that a handler gets.
class HttpServer::Connection::Responder {
 public:
  Responder(std::shared_ptr<Connection> connection, uint64_t id)
      : connection_(std::move(connection)), id_(id) {}
  Responder(Responder&&) = default;  // leaves null behind
  Responder& operator=(Responder&&) = delete;
  ~Responder() {
    if (connection_ != nullptr) (*this)({.status = 500, .body = "no answer was given\n"});
  }

  void operator()(HttpResponse response) {
    CHECK(connection_ != nullptr) << "a request is answered once";
    if (dispatching == connection_.get())
      return std::exchange(connection_, nullptr)->Enqueue(id_, std::move(response));
    // Outlive the task, if that is dropped and was the last that had the connection.
    const std::shared_ptr<Core> core = connection_->core_;
    const Strand strand = connection_->strand();
    // A large response counts while it waits for the strand.
    std::unique_ptr<flow::ByteBudget::Charge> held;
    const HttpServerOptions& options = core->options();
    if (response.body.size() > options.uncounted_body_bytes && options.budget && options.budget()) {
      held = std::make_unique<flow::ByteBudget::Charge>(options.budget(),
                                                        flow::ByteBudget::Use::kWork);
      held->Set(response.body.size());
    }
    core->Post(strand, [connection = std::move(connection_), id = id_, charge = std::move(held),
                        response = std::move(response)]() mutable {
      connection->Answer(id, std::move(response));
    });
  }

 private:
  std::shared_ptr<Connection> connection_;
  uint64_t id_;
};

void HttpServer::Connection::Start(AcceptedSocket::Transport transport) {
  Error failed;
  socket_.non_blocking(true, failed);  // for WriteAtOnce
  if (failed) return Close();
  if (transport == AcceptedSocket::kPlain) return Read();
  if (transport == AcceptedSocket::kRefusedPlain) {
    return Refuse(400, "this port requires TLS: use https://");
  }
  InspectSocket();
  if (*has_left_) return Close();
  SSL* const session = core_->tls()->NewSession();
  if (session == nullptr) return Close();
  Expect(read_deadline_, core_->options().request_max);
  stream_.StartTls(session, [self = shared_from_this()](const Error& error) {
    if (error) return self->Close();
    self->role_ = self->stream_.peer_role();
    self->Read();
  });
}

// Whatever waits for the peer ends with the connection when the deadline passes.
void HttpServer::Connection::Expect(Deadline& deadline, Duration after) {
  const TimerClock::time_point due = TimerClock::now() + after;
  deadline.due = due;
  if (!deadline.is_timer_set || due < deadline.timer.expiry()) SetTimer(deadline, due);
}

void HttpServer::Connection::SetTimer(Deadline& deadline, TimerClock::time_point at) {
  deadline.is_timer_set = true;
  deadline.timer.expires_at(at);
  deadline.timer.async_wait([self = shared_from_this(), &deadline](const Error& error) {
    if (!error && !self->closed_) self->TimerFired(deadline);
  });
}

void HttpServer::Connection::TimerFired(Deadline& deadline) {
  deadline.is_timer_set = false;
  if (!deadline.due.has_value()) return;
  if (*deadline.due > TimerClock::now()) return SetTimer(deadline, *deadline.due);
  if (&deadline == &read_deadline_) {
    // A connection that waits for its answers is not idle.
    if (!receiving_ && !lingering_ && !open_.empty())
      return Expect(deadline, core_->options().idle_max);
    if (InterruptSlowRequest()) return;
  }
  if (!lingering_) ++core_->timed_out;
  Close();
}

// Cancels the read, whose handler then refuses the request. If the cancellation falls between two
// reads of the parser, the next deadline closes the connection.
bool HttpServer::Connection::InterruptSlowRequest() {
  if (!receiving_ || lingering_ || !core_->options().refusal) return false;
  if (std::exchange(is_late_, true)) return false;
  Error ignored;
  socket_.cancel(ignored);
  Expect(read_deadline_, kLinger);
  return true;
}

void HttpServer::Connection::Read() {
  const HttpServerOptions& options = core_->options();
  if (closed_ || reading_ || no_more_reads_) return;
  if (open_.size() >= options.pipeline_max) return;
  if (!open_.empty() && open_bytes_ >= options.body_bytes_max) return;
  reading_ = true;
  // A pipelined request gets a task of its own, which bounds the stack and lets others take turns.
  if (buffer_.size() > 0) {
    receiving_ = true;
    return asio::post(strand(), [self = shared_from_this()] {
      self->lingering_ ? self->Discard() : self->ReadHeader();
    });
  }
  Expect(read_deadline_, options.idle_max);
  stream_.async_read_some(buffer_.prepare(kReadBytes),
                          [self = shared_from_this()](const Error& error, size_t bytes) {
                            if (self->lingering_) return error ? self->Close() : self->Discard();
                            self->buffer_.commit(bytes);
                            if (error) return self->ReadFailed(error);
                            self->ReadHeader();
                          });
}

void HttpServer::Connection::ReadHeader() {
  if (closed_) return;
  receiving_ = true;
  is_late_ = false;
  parser_.emplace();
  parser_->header_limit(core_->options().header_bytes_max);
  parser_->body_limit(core_->options().body_bytes_max);
  Expect(read_deadline_, is_replaced ? Duration(kLinger) : core_->options().request_max);
  const Error malformed = ParseBuffered();
  if (malformed || parser_->is_header_done()) return HeaderRead(malformed);
  http::async_read_header(
      stream_, buffer_, *parser_,
      [self = shared_from_this()](const Error& error, size_t) { self->HeaderRead(error); });
}

// Most requests arrive in one piece, and each asynchronous step would cost more than their parsing.
Error HttpServer::Connection::ParseBuffered() {
  Error error;
  if (buffer_.size() > 0 && !parser_->is_done())
    buffer_.consume(parser_->put(buffer_.data(), error));
  return error == http::error::need_more ? Error() : error;
}

HttpServer::Connection::Open& HttpServer::Connection::AddOpen(uint64_t memory_bytes) {
  Open& open = open_.emplace_back();
  open.id = next_id_++;
  open.memory_bytes = memory_bytes;
  open_bytes_ += memory_bytes;
  return open;
}

void HttpServer::Connection::HeaderRead(const Error& error) {
  if (closed_ || finishing_) return;
  if (lingering_) return Close();
  if (error) return ReadFailed(error);
  const auto length = parser_->content_length();
  const HttpServerOptions& options = core_->options();
  uint64_t bytes = length ? *length : (parser_->chunked() ? options.body_bytes_max : 0);
  if (options.body_bytes_per_second != 0 && bytes >= options.body_bytes_per_second) {
    const std::chrono::seconds extra(static_cast<int64_t>(bytes / options.body_bytes_per_second));
    Expect(read_deadline_, options.request_max + extra);
  }
  if (bytes <= options.uncounted_body_bytes || parser_->chunked()) bytes = 0;
  const auto expect = parser_->get()[http::field::expect];
  if (!core_->TakeMemory(bytes)) {
    const bool stays_open = options.refusal && expect.empty() && parser_->keep_alive();
    return stays_open ? ThrottleBody(bytes) : Refuse(503, kTooMuchToDo);
  }
  Open& open = AddOpen(bytes);
  body_open_ = true;
  open.head_only = parser_->get().method() == http::verb::head;
  if (absl::EqualsIgnoreCase(absl::string_view(expect.data(), expect.size()), "100-continue")) {
    open.out.push_back("HTTP/1.1 100 Continue\r\n\r\n");
    Write();
  }
  const Error malformed = ParseBuffered();
  if (parser_->chunked()) return ChunksRead(malformed);
  if (malformed || parser_->is_done()) return BodyRead(malformed);
  http::async_read(
      stream_, buffer_, *parser_,
      [self = shared_from_this()](const Error& failed, size_t) { self->BodyRead(failed); });
}

// Drops the rest of a body for which there is no memory, and then refuses its request. The
// connection stays open, because a new one would cost more.
void HttpServer::Connection::ThrottleBody(uint64_t bytes_left) {
  if (closed_ || finishing_) return;
  if (lingering_) return Close();
  const size_t buffered = std::min<uint64_t>(bytes_left, buffer_.size());
  buffer_.consume(buffered);
  if (buffered < bytes_left) {
    return stream_.async_read_some(
        buffer_.prepare(kReadBytes),
        [self = shared_from_this(), left = bytes_left - buffered](const Error& error, size_t read) {
          self->buffer_.commit(read);
          error ? self->ReadFailed(error) : self->ThrottleBody(left);
        });
  }
  ++core_->refused;
  reading_ = receiving_ = false;
  read_deadline_.due.reset();
  Answer(AddOpen(0).id, core_->options().refusal(503, kTooMuchToDo));
  Read();
}

// A chunked body has no announced length, so its memory is counted as it arrives.
void HttpServer::Connection::ChunksRead(const Error& error) {
  if (closed_ || finishing_ || lingering_ || error) return BodyRead(error);
  Open& open = open_.back();
  if (const uint64_t bytes = parser_->get().body().size();
      bytes > core_->options().uncounted_body_bytes) {
    if (!core_->TakeMemory(bytes - open.memory_bytes)) {
      parser_.reset();
      return Refuse(503, kTooMuchToDo);
    }
    open_bytes_ += bytes - std::exchange(open.memory_bytes, bytes);
  }
  if (parser_->is_done()) return BodyRead(error);
  parser_->eager(true);
  http::async_read_some(
      stream_, buffer_, *parser_,
      [self = shared_from_this()](const Error& failed, size_t) { self->ChunksRead(failed); });
}

void HttpServer::Connection::BodyRead(const Error& error) {
  if (closed_ || finishing_) return;
  if (lingering_) return Close();
  if (error) return ReadFailed(error);
  reading_ = receiving_ = body_open_ = false;
  read_deadline_.due.reset();
  Dispatch(open_.back());
  Write();
  Read();
}

void HttpServer::Connection::Dispatch(Open& open) {
  const bool keep_alive = parser_->keep_alive() && !is_replaced;
  auto message = parser_->release();
  HttpRequest request;
  request.method = std::string(message.method_string());
  request.target = std::string(message.target());
  request.headers.reserve(static_cast<size_t>(std::distance(message.begin(), message.end())));
  for (const auto& field : message) {
    const auto name = field.name_string();
    const auto value = field.value();
    request.headers.emplace_back(absl::AsciiStrToLower(absl::string_view(name.data(), name.size())),
                                 std::string(value.data(), value.size()));
  }
  request.body = std::move(message.body());
  request.peer = peer_;
  request.source_ip = source_ip_;
  request.is_tls = stream_.is_tls();
  request.role = role_;
  request.socket_wait = InspectSocket();
  // The first request may have waited for the pacer itself.
  if (open.id > 0) core_->pacer.NoteRequest(/*is_late=*/request.socket_wait > kLateSocketWait);
  request.has_left = has_left_;
  open.close_after = !keep_alive;
  if (!keep_alive) no_more_reads_ = true;
  quiet_since_ = 0;
  ++core_->requests;
  dispatching = this;
  core_->handler()(std::move(request), Responder(shared_from_this(), open.id));
  dispatching = nullptr;
}

void HttpServer::Connection::ReadFailed(const Error& error) {
  if (closed_) return;
  if (is_late_ && error == asio::error::operation_aborted) {
    ++core_->timed_out;
    return Refuse(408, "the request did not arrive in time");
  }
  if (error == http::error::end_of_stream || error == asio::error::eof ||
      (error == asio::ssl::error::stream_truncated && !receiving_)) {
    // It may have closed its side and still wait for what it asked before.
    *has_left_ = true;
    reading_ = receiving_ = false;
    no_more_reads_ = true;
    read_deadline_.due.reset();
    if (open_.empty() && !write_under_way_) Close();
    return;
  }
  if (error == http::error::header_limit || error == http::error::buffer_overflow) {
    return Refuse(431, "the request's header is too long");
  }
  if (error == http::error::body_limit) {
    return Refuse(413, absl::StrCat("the request's body is longer than ",
                                    core_->options().body_bytes_max, " bytes"));
  }
  const bool broken = error == http::error::partial_message ||
                      error.category() != Error(http::error::bad_target).category();
  if (broken) return Close();
  Refuse(400, absl::StrCat("malformed request: ", error.message()));
}

// The last answer of this connection: where the next request would begin is unknown.
void HttpServer::Connection::Refuse(int status, absl::string_view why) {
  ++core_->refused;
  const uint64_t id = body_open_ ? open_.back().id : AddOpen(0).id;
  reading_ = receiving_ = body_open_ = false;
  no_more_reads_ = true;
  read_deadline_.due.reset();
  const auto& refusal = core_->options().refusal;
  HttpResponse response = refusal ? refusal(status, why)
                                  : HttpResponse{.status = status, .body = absl::StrCat(why, "\n")};
  response.close = true;
  Answer(id, std::move(response));
}

void HttpServer::Connection::Answer(uint64_t id, HttpResponse response) {
  Enqueue(id, std::move(response));
  Write();
}

void HttpServer::Connection::Enqueue(uint64_t id, HttpResponse response) {
  if (closed_ || open_.empty() || id < open_.front().id) return;
  Open& open = open_[id - open_.front().id];
  CHECK(!open.answered);
  open.answered = true;
  const HttpServerOptions& options = core_->options();
  if (response.body.size() > options.uncounted_body_bytes && options.budget) CountUnsent(response);
  open.close_after |= response.close;
  const auto reason = http::obsolete_reason(http::int_to_status(response.status));
  open.out.push_back(EncodeHead(response, {reason.data(), reason.size()}, open.close_after,
                                SystemClock().WallMicros()));
  if (!open.head_only && !response.body.empty()) open.out.push_back(std::move(response.body));
}

void HttpServer::Connection::CountUnsent(HttpResponse& response) {
  if (!unsent_.has_value()) {
    std::shared_ptr<flow::ByteBudget> budget = core_->options().budget();
    if (budget == nullptr) return;
    unsent_.emplace(std::move(budget), peer_, [weak = weak_from_this()] {
      if (const auto self = weak.lock())
        self->core_->Post(self->strand(), [self] { self->Close(); });
    });
  }
  if (unsent_->MakeRoom() || !response.is_repeatable)
    return unsent_->Set(unsent_bytes_ += response.body.size());
  response = core_->options().refusal(503, "too many responses are waiting for their clients");
}

void HttpServer::Connection::Write() {
  if (closed_ || write_under_way_) return;
  writing_.clear();
  while (!open_.empty() && !close_after_write_) {
    Open& front = open_.front();
    for (std::string& piece : front.out) writing_.push_back(std::move(piece));
    front.out.clear();
    if (!front.answered) break;
    close_after_write_ = front.close_after;
    open_bytes_ -= front.memory_bytes;
    core_->GiveMemory(front.memory_bytes);
    open_.pop_front();
  }
  // A peer that does not take its answer counts as quiet.
  if (open_.empty()) quiet_since_ = core_->NextTurn();
  if (writing_.empty()) {
    if (no_more_reads_ && open_.empty()) Linger();
    return;
  }
  write_under_way_ = true;
  std::vector<asio::const_buffer> pieces;
  for (const std::string& piece : writing_) pieces.push_back(asio::buffer(piece));
  if (WriteAtOnce(pieces)) return Written({});
  Expect(write_deadline_, core_->options().write_max);
  asio::async_write(stream_, pieces, [self = shared_from_this()](const Error& error, size_t) {
    self->Written(error);
  });
}

// Removes from `pieces` the bytes that the socket takes without waiting, and returns whether that
// was all. After an error, the asynchronous write fails too and reports it.
bool HttpServer::Connection::WriteAtOnce(std::vector<asio::const_buffer>& pieces) {
  if (stream_.is_tls()) return false;
  Error ignored;
  size_t written = socket_.write_some(pieces, ignored);
  for (asio::const_buffer& piece : pieces) {
    const size_t taken = std::min(written, piece.size());
    piece += taken;
    written -= taken;
  }
  std::erase_if(pieces, [](const asio::const_buffer& piece) { return piece.size() == 0; });
  return pieces.empty();
}

void HttpServer::Connection::Written(const Error& error) {
  if (closed_) return;
  write_under_way_ = false;
  write_deadline_.due.reset();
  if (error) return Close();
  writing_.clear();
  const auto is_unsent = [](const Open& open) { return open.answered; };
  if (unsent_bytes_ != 0 && std::none_of(open_.begin(), open_.end(), is_unsent)) {
    unsent_->Set(unsent_bytes_ = 0);
  }
  if (close_after_write_) return Linger();
  if (open_.empty() && reading_ && !receiving_) Expect(read_deadline_, core_->options().idle_max);
  Write();
  Read();
}

void HttpServer::Connection::Linger() {
  if (closed_ || std::exchange(lingering_, true)) return;
  Error error;
  socket_.shutdown(Tcp::socket::shutdown_send, error);
  if (error || finishing_) return Close();
  no_more_reads_ = true;
  Expect(read_deadline_, kLinger);
  if (!reading_) Discard();  // otherwise the read under way goes on with it
}

void HttpServer::Connection::Discard() {
  if (closed_) return;
  buffer_.clear();
  socket_.async_read_some(buffer_.prepare(kReadBytes),
                          [self = shared_from_this()](const Error& error, size_t) {
                            if (error) return self->Close();
                            self->Discard();
                          });
}

void HttpServer::Connection::Finish() {
  if (closed_) return;
  finishing_ = no_more_reads_ = true;
  if (std::exchange(body_open_, false)) {  // never complete, never answered
    open_bytes_ -= open_.back().memory_bytes;
    core_->GiveMemory(open_.back().memory_bytes);
    open_.pop_back();
  }
  if (lingering_ || (open_.empty() && !write_under_way_)) return Close();
  if (!open_.empty()) open_.back().close_after = true;
}

void HttpServer::Connection::Close() {
  if (std::exchange(closed_, true)) return;
  *has_left_ = true;
  for (const Open& open : open_) core_->GiveMemory(open.memory_bytes);
  open_.clear();
  if (unsent_bytes_ != 0) unsent_->Set(unsent_bytes_ = 0);
  read_deadline_.timer.cancel();
  write_deadline_.timer.cancel();
  Error ignored;
  socket_.close(ignored);
  core_->Closed(this);
}

// --- The server
// -----------------------------------------------------------------------------------

absl::Status HttpServer::Core::Listen(absl::string_view address) {
  RETURN_IF_ERROR(ParseAddress(address).status());
  ASSIGN_OR_RETURN(acceptor_,
                   SocketAcceptor::Bind(address, {.policy = options_.policy,
                                                  .pending_max = options_.connections_max,
                                                  .pending_time_max = options_.idle_max,
                                                  .unacknowledged_max = Duration(0),
                                                  .server_screens = true,
                                                  .passes_plain = options_.passes_plain,
                                                  .pacer = &pacer}));
  port_ = acceptor_->port();
  for (int i = 0; i < options_.threads; ++i) {
    threads_.emplace_back([this] {
      Turn turn;
      RunInTurns(io_, turn);
    });
    pthread_setname_np(threads_.back().native_handle(), "http");
  }
  acceptor_->Start([this](const AcceptedSocket& accepted) { Accepted(accepted); });
  return absl::OkStatus();
}

bool HttpServer::Core::TakeMemory(uint64_t bytes) {
  if (bytes == 0) return true;
  if (memory_bytes_.fetch_add(bytes) + bytes <= options_.memory_bytes_max) return true;
  memory_bytes_ -= bytes;
  return false;
}

void HttpServer::Core::Post(const Strand& strand, absl::AnyInvocable<void()> task) {
  MutexLock lock(mutex_);
  if (!stopped_) asio::post(strand, std::move(task));
}

void HttpServer::Core::ForAll(void (Connection::*act)()) {
  MutexLock lock(mutex_);
  for (const auto& [key, connection] : connections_) {
    asio::post(connection->strand(), [connection = connection, act] { ((*connection).*act)(); });
  }
}

void HttpServer::Core::Stop() {
  {
    MutexLock lock(mutex_);
    if (std::exchange(stopping_, true)) return;
  }
  acceptor_ = nullptr;
  ForAll(&Connection::Finish);
  {
    const Instant begun = SystemClock().Now();
    MutexLock lock(mutex_);
    while (!connections_.empty()) {
      const Duration left = options_.drain_max - HolderElapsed(begun, SystemClock().Now());
      if (left <= Duration(0)) break;
      changed_.WaitFor(lock, left);
    }
  }
  ForAll(&Connection::Close);
  {
    MutexLock lock(mutex_);
    stopped_ = true;
  }
  work_.reset();
  for (std::thread& thread : threads_) thread.join();
  threads_.clear();
  handler_ = nullptr;
}

HttpServerStatistics HttpServer::Core::statistics() const {
  MutexLock lock(mutex_);
  return {.connections = connections_.size(),
          .accepted = accepted_,
          .turned_away = turned_away_,
          .requests = requests,
          .refused = refused,
          .timed_out = timed_out};
}

absl::StatusOr<std::unique_ptr<HttpServer>> HttpServer::Start(absl::string_view address,
                                                              const HttpServerOptions& options,
                                                              HttpHandler handler) {
  auto core = std::make_shared<Core>(options, std::move(handler));
  RETURN_IF_ERROR(core->Listen(address));
  return std::unique_ptr<HttpServer>(new HttpServer(std::move(core)));
}

HttpServer::~HttpServer() { Stop(); }
void HttpServer::Stop() { core_->Stop(); }
int HttpServer::port() const { return core_->port(); }
HttpServerStatistics HttpServer::statistics() const { return core_->statistics(); }

}  // namespace ringleader
