#include "gateway/redis/server/connections.h"

#include <algorithm>
#include <cstdlib>
#include <utility>
#include <vector>

#include "common/net/connection_pacer.h"
#include "gateway/redis/execution/scans.h"
#include "gateway/redis/server/session.h"
#include "gateway/workers/buffer_limits.h"

namespace ringleader::redis {
namespace {

constexpr size_t kPendingBytesMax = 1 << 20;
constexpr size_t kStrangerBytesMax = 16 << 10;
constexpr size_t kAllConnectionsBytesMax = 256 << 20;
constexpr size_t kPublishedBytesStep = 256 << 10;
// A connection needs no turn while its requests have at most this many bytes.
constexpr size_t kUnqueuedBytesMax = 64 << 10;
constexpr Duration kTurnReviewPeriod = std::chrono::milliseconds(100);
constexpr Duration kDrainReadingMax = std::chrono::seconds(2);
constexpr Duration kLoginTimeMax = std::chrono::seconds(30);
// The ids of a gateway count up from a random number below this. They are therefore unique in the
// cluster, and JavaScript's numbers hold them exactly.
constexpr uint64_t kFirstClientIdMax = uint64_t{1} << 52;
// A connection with CLIENT NO-EVICT is closed for memory only if no other holds this much.
constexpr size_t kEvictedBytesMin = 64 << 10;

uint64_t AllConnectionsBytesMax() {
  return gateway::BufferLimit(kAllConnectionsBytesMax, 64 << 20);
}

std::string AddressText(const std::string& ip, int port) {
  return absl::StrCat(absl::StrContains(ip, ':') ? "[" + ip + "]" : ip, ":", port);
}

}  // namespace

class Connections::Connection : public std::enable_shared_from_this<Connection> {
 public:
  Connection(Connections& owner, uint64_t id, std::shared_ptr<Stream> stream)
      : owner_(owner), id_(id), stream_(std::move(stream)) {}

  void Start();
  void Advance();
  // Closes the connection for lack of memory.
  void Evict();
  void Close();
  Session* session() const { return session_.get(); }
  // The connection with the highest rank is the first to be closed for memory.
  std::pair<bool, size_t> eviction_rank() const {
    return {held_bytes_ >= kEvictedBytesMin && !session_->is_spared(), held_bytes_};
  }

 private:
  bool is_admitted() const { return session_ != nullptr && session_->is_admitted(); }
  void Read();
  void StartSession();
  void Received(absl::string_view bytes);
  bool IsDrained() const;
  // Returns false while a large request has to wait for its turn.
  bool HasTurn(bool is_backed_up);
  void AwaitTurn();
  void ReviewTurn(const Instant& began);
  void EndTurn();
  size_t request_bytes() const {
    return parser_.buffered_bytes() + session_->pending_bytes() + session_->multi_bytes();
  }
  void Write();
  // Counts large replies in the budget, which cuts the connection if they stay unread.
  void CountUnread(size_t bytes);

  Connections& owner_;
  const uint64_t id_;
  const std::shared_ptr<Stream> stream_;
  RequestParser parser_{kStrangerBytesMax};
  std::shared_ptr<Session> session_;  // null until the first bytes show whether TLS is in use
  std::string last_words_;            // a protocol error, which follows all other replies
  gateway::CallMemory::Charge turn_{owner_.server_.calls->memory(), gateway::CallPolicy::kAlone};
  enum class Turn : uint8_t { kNone, kAwaited, kReading, kRunning } turn_state_ = Turn::kNone;
  TimerId turn_timer_ = 0;
  std::optional<flow::ByteBudget::Reader> reader_;
  size_t unread_bytes_ = 0;  // that `reader_` counts
  size_t held_bytes_ = 0;    // its part of the owner's sum
  TimerId login_timer_ = 0;
  bool is_reading_ = false;
  bool has_input_ended_ = false;
  bool is_closed_ = false;
};

void Connections::Connection::Start() {
  Server& server = owner_.server_;
  if (server.authenticator != nullptr) {
    login_timer_ = server.engine.executor.PostAfter(kLoginTimeMax, [self = shared_from_this()] {
      if (!self->is_admitted()) self->Close();
    });
  }
  Read();
}

void Connections::Connection::Read() {
  is_reading_ = true;
  const Clock& clock = owner_.server_.engine.clock;
  stream_->Read([self = shared_from_this(), &clock, asked = clock.Now()](absl::string_view bytes) {
    self->is_reading_ = false;
    if (self->is_closed_ || self->owner_.has_stopped_reading_) return;
    if (self->session_ == nullptr) self->StartSession();
    self->has_input_ended_ = bytes.empty();
    if (bytes.empty()) self->session_->NoteClose(WaiterElapsed(asked, clock.Now()));
    self->Received(bytes);
    self->Advance();
  });
}

// The stream delivers plain bytes in a secured cluster only while --tls gives such callers full
// access.
void Connections::Connection::StartSession() {
  Server& server = owner_.server_;
  Login login(stream_->is_tls() ? server.authenticator : nullptr, stream_->peer_ip());
  const HostPort local = stream_->local_address();
  ClientState client{.id = id_,
                     .login = std::move(login),
                     .address = AddressText(stream_->peer_ip(), stream_->peer_port()),
                     .local_address = AddressText(local.host, local.port),
                     .descriptor = stream_->descriptor(),
                     .connected = server.engine.clock.Now()};
  session_ = std::make_shared<Session>(server, std::move(client), [weak = weak_from_this()] {
    if (const auto self = weak.lock()) self->Advance();
  });
}

void Connections::Connection::Received(absl::string_view bytes) {
  owner_.server_.counters.received_bytes.Add(bytes.size());
  while (!bytes.empty()) {
    parser_.set_delete_bytes_max(is_admitted() ? KeyListBytesMax() : 0);
    parser_.set_request_bytes_max(is_admitted() ? kRequestBytesMax : kStrangerBytesMax);
    absl::StatusOr<Arguments> request = parser_.Next(bytes);
    // Closing with unread input would reset the connection and lose the error.
    if (absl::IsOutOfRange(request.status()) && is_admitted()) {
      session_->AddOversized();
      continue;
    }
    if (!request.ok()) {
      ReplyWriter(last_words_, 2).Error(request.status().message());
      has_input_ended_ = true;
      return;
    }
    if (request->empty()) return;
    session_->Add(*std::move(request));
    // An AUTH raises the limit for the request after it.
    if (!is_admitted()) session_->Run(kStrangerBytesMax);
  }
}

bool Connections::Connection::IsDrained() const {
  if (!owner_.is_draining_ || !session_->is_idle()) return false;
  return owner_.has_stopped_reading_ || (parser_.buffered_bytes() == 0 && !session_->is_in_multi());
}

void Connections::Connection::Advance() {
  if (is_closed_) return;
  if (session_ == nullptr) return Close();  // only Drain advances a connection that sent nothing
  if (session_->is_dropped()) return Close();
  const size_t unsent_max = is_admitted()
                                ? gateway::BufferLimit(kReplyBytesMax, kPipelineRepliesBytesMax)
                                : kStrangerBytesMax;
  if (session_->writing_bytes() < unsent_max) session_->Run(unsent_max - session_->writing_bytes());
  // Nothing is popped for a client that is known to have left.
  if (has_input_ended_) session_->NoteDeparture();
  if (session_->is_blocked() && (has_input_ended_ || owner_.is_draining_)) session_->Quit();
  const bool is_over =
      session_->has_quit() || (has_input_ended_ && session_->is_idle()) || IsDrained();
  if (is_over) session_->output() += std::exchange(last_words_, {});
  if (session_->writing_bytes() == 0 && !session_->output().empty()) Write();
  if (is_over && session_->writing_bytes() == 0) return Close();
  const size_t pending_max = is_admitted() ? kPendingBytesMax : kStrangerBytesMax;
  // Many clients send a whole pipeline before they read a reply. If the gateway stopped reading
  // from one whose replies have piled up, both would wait forever. The memory limit bounds this.
  const bool is_backed_up = session_->writing_bytes() + session_->output().size() >= unsent_max;
  const bool has_room = HasTurn(is_backed_up) && (session_->pending_bytes() < pending_max ||
                                                  (is_backed_up && is_admitted()));
  if (!is_reading_ && !has_input_ended_ && !is_over && has_room && !owner_.has_stopped_reading_)
    Read();
  const size_t held = parser_.buffered_bytes() + session_->held_bytes() + session_->writing_bytes();
  owner_.held_bytes_ += held - std::exchange(held_bytes_, held);
  CountUnread(session_->writing_bytes() + session_->output().size());
  if (unread_bytes_ != 0) reader_->MakeRoom();
  owner_.EnforceMemoryLimit();
}

bool Connections::Connection::HasTurn(bool is_backed_up) {
  const size_t wanted_bytes = request_bytes() + parser_.awaited_bytes();
  // A connection that waits for its client, or for another one, has to be read.
  const bool is_free =
      is_backed_up || session_->is_blocked() || !is_admitted() || !owner_.IsCrowded();
  const bool is_idle = session_->is_idle();
  if (turn_state_ == Turn::kReading && !is_idle) turn_state_ = Turn::kRunning;
  if (is_free || (turn_state_ == Turn::kRunning && is_idle) ||
      wanted_bytes + session_->running_bytes() <= kUnqueuedBytesMax)
    EndTurn();
  if (is_free || wanted_bytes <= kUnqueuedBytesMax) return true;
  if (turn_state_ == Turn::kNone && is_idle && !is_reading_) AwaitTurn();
  return turn_state_ == Turn::kReading;
}

void Connections::Connection::AwaitTurn() {
  Server& server = owner_.server_;
  const auto begin = [self = shared_from_this(), &server] {
    self->turn_state_ = Turn::kReading;
    self->is_closed_ ? self->EndTurn() : self->ReviewTurn(server.engine.clock.Now());
  };
  if (turn_.TryCover(kUnqueuedBytesMax)) return begin();
  turn_state_ = Turn::kAwaited;
  ++server.counters.turn_waiters;
  turn_.Await(server.engine.executor, [self = shared_from_this(), &server, begin] {
    --server.counters.turn_waiters;
    begin();
    self->Advance();
  });
}

// While others wait, a client must send as fast as ByteBudget requires it to read.
void Connections::Connection::ReviewTurn(const Instant& began) {
  Engine& engine = owner_.server_.engine;
  turn_timer_ = engine.executor.PostAfter(kTurnReviewPeriod, [self = shared_from_this(), began] {
    using flow::ByteBudget;
    const Server& server = self->owner_.server_;
    const size_t bytes = self->request_bytes();
    const bool is_crowded = self->owner_.IsCrowded();
    const bool is_stalled =
        self->turn_state_ == Turn::kReading && server.counters.turn_waiters > 0 &&
        WaiterElapsed(began, server.engine.clock.Now()) >=
            ByteBudget::kStallMin + ByteBudget::kStallPerMiB * static_cast<int64_t>(bytes >> 20);
    if (is_crowded && !is_stalled) return self->ReviewTurn(began);
    self->EndTurn();
    if (is_crowded && bytes > ByteBudget::kLightClientBytesMax) self->Evict();
  });
}

void Connections::Connection::EndTurn() {
  if (turn_state_ == Turn::kNone || turn_state_ == Turn::kAwaited) return;
  turn_state_ = Turn::kNone;
  owner_.server_.engine.executor.Cancel(turn_timer_);
  turn_.Release();
}

void Connections::Connection::CountUnread(size_t bytes) {
  if (bytes < kEvictedBytesMin) bytes = 0;
  if (bytes == unread_bytes_) return;
  if (!reader_.has_value()) {
    reader_.emplace(owner_.budget_, session_->client().address,
                    [&executor = owner_.server_.engine.executor, weak = weak_from_this()] {
                      executor.Post([weak] {
                        // The budget no longer counts the replies, so NO-EVICT cannot spare them.
                        if (const auto self = weak.lock()) self->Evict();
                      });
                    });
  }
  reader_->Set(bytes);
  if (bytes < unread_bytes_) owner_.server_.calls->memory()->GrantWaiting();
  owner_.unread_bytes_ += bytes - std::exchange(unread_bytes_, bytes);
}

void Connections::Connection::Evict() {
  if (is_closed_) return;
  owner_.server_.counters.dropped_connections.Add();
  owner_.server_.counters.evicted_connections.Add();
  Close();
}

void Connections::Connection::Write() {
  std::string bytes = session_->BeginWrite();
  owner_.server_.counters.sent_bytes.Add(bytes.size());
  stream_->Write(std::move(bytes), [self = shared_from_this()](bool is_written) {
    self->session_->EndWrite();
    self->CountUnread(0);
    is_written ? self->Advance() : self->Close();
  });
}

void Connections::Connection::Close() {
  if (std::exchange(is_closed_, true)) return;
  const auto self = shared_from_this();
  stream_->Close();
  if (session_ != nullptr) {
    session_->Quit();
    session_->DropReplies();
  }
  owner_.server_.engine.executor.Cancel(login_timer_);
  CountUnread(0);
  owner_.held_bytes_ -= held_bytes_;
  owner_.PublishHeldBytes();
  EndTurn();
  owner_.connections_.erase(id_);
  --owner_.server_.counters.connections;
  if (const auto& pacer = owner_.server_.counters.pacer) pacer->NoteClosed();
}

Connections::Connections(Server& server, size_t threads)
    : server_(server), threads_(threads), budget_(server.calls->budget()) {}

bool Connections::IsCrowded() const {
  return std::cmp_greater(server_.counters.held_bytes.load(), AllConnectionsBytesMax() / 4);
}

void Connections::Add(std::shared_ptr<Stream> stream) {
  if (++server_.counters.connections > server_.connections_max()) {
    --server_.counters.connections;
    server_.counters.dropped_connections.Add();
    server_.counters.rejected_connections.Add();
    return stream->Write("-ERR max number of clients reached\r\n", [](bool) {});
  }
  const uint64_t id = server_.engine.store.shared().origin % kFirstClientIdMax +
                      ++server_.counters.accepted_connections;
  const auto connection = std::make_shared<Connection>(*this, id, std::move(stream));
  connections_[id] = connection;
  connection->Start();
}

void Connections::Drain() {
  is_draining_ = true;
  AdvanceAll();
  server_.engine.executor.PostAfter(kDrainReadingMax, [this] {
    has_stopped_reading_ = true;
    AdvanceAll();
  });
}

std::vector<std::shared_ptr<Connections::Connection>> Connections::All() const {
  std::vector<std::shared_ptr<Connection>> all;
  all.reserve(connections_.size());
  for (const auto& [id, connection] : connections_) all.push_back(connection);
  return all;
}

void Connections::AdvanceAll() {
  for (const auto& connection : All()) connection->Advance();
}

void Connections::Visit(uint64_t caller, const ClientVisitor& visit) {
  for (const auto& connection : All()) {
    Session* const session = connection->session();
    const ClientFate fate = session == nullptr ? ClientFate::kStays : visit(session->client());
    if (fate == ClientFate::kClosed) {
      session->client().id == caller ? session->Quit() : connection->Close();
    } else if (fate != ClientFate::kStays) {
      session->Interrupt(/*as_error=*/fate == ClientFate::kUnblocked);
    }
  }
}

// Small changes stay unpublished, so that the threads do not write one cache line for each command.
void Connections::PublishHeldBytes() {
  const size_t work = (held_bytes_ - unread_bytes_) / kPublishedBytesStep * kPublishedBytesStep;
  work_.Set(work);
  const int64_t change = static_cast<int64_t>(held_bytes_) - static_cast<int64_t>(published_bytes_);
  if (std::cmp_less(std::abs(change), kPublishedBytesStep)) return;
  server_.counters.held_bytes += change;
  published_bytes_ = held_bytes_;
}

void Connections::CloseAll() {
  while (!connections_.empty()) connections_.begin()->second->Close();
}

void Connections::EnforceMemoryLimit() {
  PublishHeldBytes();
  const uint64_t bytes_max = AllConnectionsBytesMax();
  while (held_bytes_ > bytes_max / threads_ &&
         std::cmp_greater(server_.counters.held_bytes.load(), bytes_max)) {
    const auto largest = std::max_element(
        connections_.begin(), connections_.end(), [](const auto& a, const auto& b) {
          return a.second->eviction_rank() < b.second->eviction_rank();
        });
    largest->second->Evict();
  }
}

}  // namespace ringleader::redis
