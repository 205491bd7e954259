#include "client/serving/data_server.h"

#include <deque>
#include <string>
#include <utility>

#include "absl/strings/str_cat.h"
#include "access/call_guard.h"
#include "access/request_authorization.h"
#include "client/protocol/timing.h"
#include "client/serving/activity/table_metrics.h"
#include "client/serving/parse_request.h"
#include "common/base/coding.h"
#include "common/base/mutex.h"
#include "common/env/executor.h"
#include "google/protobuf/io/coded_stream.h"
#include "google/protobuf/wire_format_lite.h"
#include "ringleader/model/v1/model.pb.h"

namespace ringleader::serving {
namespace {

constexpr uint32_t kStreamRetryAfterMs = 20;
constexpr uint32_t kShortDeadlineMs = 10'000;  // a request without a timeout gets as long
constexpr uint64_t kAnswerBytes = 256;         // in memory, beside what it holds
constexpr uint64_t kSmallAnswerBytes = 64 << 10;
// The budget has a lock, so it counts the answers of a stream in steps.
constexpr uint64_t kUnreadStepBytes = 16 << 10;

// Returns null without a budget.
std::unique_ptr<flow::ByteBudget::Reader> ReaderOf(const DataServerOptions& options,
                                                   const IncomingCall& incoming) {
  if (options.budget == nullptr) return nullptr;
  return std::make_unique<flow::ByteBudget::Reader>(options.budget, incoming.peer,
                                                    [call = incoming.call] { call->Cancel(); });
}

uint64_t BytesOf(const data::v1::Response& answer) { return answer.ByteSizeLong() + kAnswerBytes; }

bool IsRead(const data::v1::Request& request) {
  return TableAccessOf(request) == TableAccess::kRead;
}

// Before it is parsed, as a parsed request takes a hundred times the two bytes of an empty one.
bool FitsFrame(const std::string& message, const DataServerOptions& options) {
  if (message.size() > options.request_bytes_max) return false;
  google::protobuf::io::CodedInputStream input(reinterpret_cast<const uint8_t*>(message.data()),
                                               static_cast<int>(message.size()));
  for (uint64_t fields = 0; uint32_t tag = input.ReadTag(); ++fields) {
    if (fields >= options.frame_requests_max) return false;
    if (!google::protobuf::internal::WireFormatLite::SkipField(&input, tag)) return false;
  }
  return true;
}

data::v1::Response Full(uint64_t id, absl::string_view message) {
  data::v1::Response full;
  full.set_error(data::v1::ERROR_RESOURCE_EXHAUSTED);
  full.set_message(std::string(message));
  full.set_id(id);
  full.set_retry_after_ms(kStreamRetryAfterMs);
  return full;
}

// Answers the requests that the caller may not make, and returns the others. A stream stays open
// when its credentials fail: ending it would leave the outcome of the caller's writes unknown.
std::vector<DataRequest> KeepAuthorized(access::CallGuard* guard,
                                        std::vector<DataRequest> requests) {
  if (guard == nullptr) return requests;
  const absl::StatusOr<access::CallerPtr> caller = guard->Authenticate("ringleader:Data");
  std::vector<DataRequest> allowed;
  allowed.reserve(requests.size());
  for (DataRequest& each : requests) {
    const absl::Status status =
        caller.ok() ? access::AuthorizeRequest(guard->authorizer(), *caller, each.request)
                    : caller.status();
    if (status.ok()) {
      allowed.push_back(std::move(each));
    } else {
      each.respond(access::RefusalResponse(each.request.id(), status));
    }
  }
  return allowed;
}

// Calls `record` while the response has the id by which `ringctl slow` shows its request.
void UnderTraceId(uint64_t trace_id, data::v1::Response& response, const auto& record) {
  const uint64_t id = response.id();
  if (trace_id != 0) response.set_id(trace_id);
  record();
  response.set_id(id);
}

}  // namespace

// The answering side of one stream, shared by the handler and by the requests under way. Send may
// be called by any thread.
//
// `flushing_`: a frame is being sent, or a flush is posted; either takes what has gathered.
class DataServer::Stream : public std::enable_shared_from_this<Stream> {
 public:
  Stream(const IncomingCall& incoming, const DataServerOptions& options, std::shared_ptr<Held> held)
      : call_(incoming.call),
        options_(options),
        held_(std::move(held)),
        reader_(ReaderOf(options, incoming)) {}
  // Requests that were destroyed without an answer hold their place until now.
  ~Stream() {
    held_->request_bytes -= bytes_;
    held_->answer_bytes -= answers_bytes_;
  }

  // False: the stream, or the server, has enough to do.
  bool Begin(uint64_t bytes) {
    MutexLock lock(mutex_);
    if (requests_ >= options_.stream_requests_max ||
        (requests_ > 0 && bytes_ + bytes > options_.stream_bytes_max)) {
      return false;
    }
    const uint64_t all_before = held_->request_bytes.fetch_add(bytes);
    if (all_before > 0 && all_before + bytes > options_.all_bytes_max) {
      held_->request_bytes -= bytes;
      return false;
    }
    ++requests_;
    bytes_ += bytes;
    return true;
  }

  // Answers a request that Begin has let in with `bytes`; 0 if it has not. Reads whose answers find
  // no room are to be asked again: all may come at once, and the peer not be slow.
  void Send(const data::v1::Response& response, uint64_t bytes, bool is_read) {
    std::string answer = response.SerializeAsString();
    bool overflow = false;
    const bool has_room = reader_ == nullptr || reader_->MakeRoom();
    {
      MutexLock lock(mutex_);
      if (bytes > 0) {
        --requests_;
        bytes_ -= bytes;
        held_->request_bytes -= bytes;
      }
      if (ended_) return;
      const bool is_crowded = held_->answer_bytes > options_.all_answers_bytes_max;
      const uint64_t answers_max = options_.answers_bytes_max / (is_crowded ? 64 : 1);
      // One alone always goes: a page may be larger than a crowded server's share.
      const uint64_t gathered = answers_bytes_ + answer.size() + kAnswerBytes;
      const bool is_refused = is_read && ((answers_bytes_ > 0 && gathered > answers_max) ||
                                          (!has_room && gathered > kUnreadStepBytes));
      if (is_refused) {
        answer =
            Full(response.id(), "too many bytes of answers wait to be sent").SerializeAsString();
      }
      answers_bytes_ += answer.size() + kAnswerBytes;
      held_->answer_bytes += answer.size() + kAnswerBytes;
      answers_.push_back(std::move(answer));
      // On a crowded server a refusal ends no stream for its bytes; thousands that wait do.
      const uint64_t ends_above =
          2 * options_.answers_bytes_max / (is_crowded && !is_refused ? 8 : 1);
      overflow = (answers_.size() > 1 && answers_bytes_ > ends_above) ||
                 (is_refused && answers_.size() > 2 * options_.stream_requests_max);
      CountUnread();
      if (!overflow && !flushing_) FlushSoon();
      if (overflow) ended_ = true;
      FinishIfDone();
    }
    if (overflow) call_->Cancel();  // to finish it would wait for a peer that does not read
  }

  void Idle() {
    MutexLock lock(mutex_);
    flushing_ = false;
    frame_bytes_ = 0;
    CountUnread();
    if (!ended_ && !answers_.empty()) SendFrame();
    FinishIfDone();
  }

  // The peer sends no more: the call ends once everything is answered and sent.
  void PeerFinished() {
    MutexLock lock(mutex_);
    peer_finished_ = true;
    FinishIfDone();
  }

  // The call is over: what is still to come is nobody's.
  void Close() {
    MutexLock lock(mutex_);
    ended_ = true;
    answers_.clear();
    held_->answer_bytes -= std::exchange(answers_bytes_, 0);
    frame_bytes_ = 0;
    CountUnread();
  }

 private:
  void CountUnread() ABSL_EXCLUSIVE_LOCKS_REQUIRED(mutex_) {
    const uint64_t bytes = (answers_bytes_ + frame_bytes_) / kUnreadStepBytes * kUnreadStepBytes;
    if (reader_ != nullptr && std::exchange(counted_bytes_, bytes) != bytes) reader_->Set(bytes);
  }

  // An executor that stops before the flush runs is one of a process that ends.
  void FlushSoon() ABSL_EXCLUSIVE_LOCKS_REQUIRED(mutex_) {
    Executor* const executor = Executor::Current();
    if (executor == nullptr) return SendFrame();
    flushing_ = true;
    executor->Post([self = shared_from_this()] { self->Idle(); });
  }

  void FinishIfDone() ABSL_EXCLUSIVE_LOCKS_REQUIRED(mutex_) {
    if (!peer_finished_ || ended_ || requests_ > 0 || !answers_.empty()) return;
    ended_ = true;
    call_->Finish(absl::OkStatus());
  }

  void SendFrame() ABSL_EXCLUSIVE_LOCKS_REQUIRED(mutex_) {
    constexpr char kResponsesTag = 0x0A;  // ResponseFrame.responses: field 1, length-delimited
    std::string frame;
    uint64_t frame_bytes = 0;
    while (!answers_.empty() && frame_bytes < options_.frame_bytes_max) {
      const uint64_t bytes = answers_.front().size() + kAnswerBytes;
      frame_bytes += bytes;
      answers_bytes_ -= bytes;
      held_->answer_bytes -= bytes;
      frame.push_back(kResponsesTag);
      PutLengthPrefixed(answers_.front(), frame);
      answers_.pop_front();
    }
    flushing_ = true;
    frame_bytes_ = frame_bytes;
    // Refused only when the call has ended: nobody waits for the answers any more.
    if (!call_->Send(std::move(frame))) ended_ = true;
  }

  const std::shared_ptr<Call> call_;
  const DataServerOptions options_;
  const std::shared_ptr<Held> held_;
  const std::unique_ptr<flow::ByteBudget::Reader> reader_;
  Mutex mutex_;
  uint64_t frame_bytes_ ABSL_GUARDED_BY(mutex_) = 0;         // of the frame that is being sent
  uint64_t counted_bytes_ ABSL_GUARDED_BY(mutex_) = 0;       // by `reader_`
  std::deque<std::string> answers_ ABSL_GUARDED_BY(mutex_);  // serialized
  uint64_t answers_bytes_ ABSL_GUARDED_BY(mutex_) = 0;
  uint64_t requests_ ABSL_GUARDED_BY(mutex_) = 0;
  uint64_t bytes_ ABSL_GUARDED_BY(mutex_) = 0;
  bool flushing_ ABSL_GUARDED_BY(mutex_) = false;
  bool peer_finished_ ABSL_GUARDED_BY(mutex_) = false;
  bool ended_ ABSL_GUARDED_BY(mutex_) = false;
};

class DataServer::ExchangeHandler : public CallHandler {
 public:
  ExchangeHandler(DataServer& server, const IncomingCall& incoming)
      : server_(server),
        guard_(access::CallGuard::For(server.options_.authorizer, incoming)),
        call_(incoming.call),
        stream_(std::make_shared<Stream>(incoming, server.options_, server.held_)) {}

  void OnMessage(std::string message) override {
    if (!FitsFrame(message, server_.options_)) {
      call_->Finish(absl::InvalidArgumentError("a frame of too many requests or bytes"));
      return;
    }
    data::v1::RequestFrame frame;
    if (!ParseRequest(message, &frame)) {
      call_->Finish(absl::InvalidArgumentError("a frame can't be parsed"));
      return;
    }
    const Instant now = server_.clock_.Now();
    std::vector<DataRequest> requests;
    requests.reserve(frame.requests().size());
    for (data::v1::Request& request : *frame.mutable_requests()) {
      const uint64_t bytes = request.ByteSizeLong() + 1;  // none is free
      if (!stream_->Begin(bytes)) {
        stream_->Send(Full(request.id(), "too many requests or bytes wait for their answers"), 0,
                      /*is_read=*/false);
        continue;
      }
      const size_t operation = DataOperation(request.operation_case());
      const bool is_read = IsRead(request);
      const bool enters = client::EntersCluster(request);
      const uint64_t trace_id = request.trace_id();
      std::shared_ptr<TableCounts> table = server_.CountsOf(request);
      requests.push_back({std::move(request), now,
                          [&server = server_, stream = stream_, bytes, operation, is_read, enters,
                           trace_id, now, table = std::move(table)](data::v1::Response&& response) {
                            UnderTraceId(trace_id, response, [&] {
                              server.Record(operation, enters, is_read, table.get(), now, response);
                            });
                            stream->Send(response, bytes, is_read);
                          }});
      requests.back().has_left = has_left_;
    }
    server_.handle_(KeepAuthorized(guard_.get(), std::move(requests)));
  }

  void OnSendIdle() override { stream_->Idle(); }
  void OnPeerFinished() override { stream_->PeerFinished(); }
  void OnEnd(const absl::Status&) override {
    *has_left_ = true;
    stream_->Close();
  }

 private:
  DataServer& server_;
  const std::shared_ptr<access::CallGuard> guard_;  // null: the caller is trusted
  const std::shared_ptr<Call> call_;
  const std::shared_ptr<Stream> stream_;
  const std::shared_ptr<std::atomic<bool>> has_left_ = std::make_shared<std::atomic<bool>>(false);
};

class DataServer::ExecuteHandler : public CallHandler {
 public:
  ExecuteHandler(DataServer& server, const IncomingCall& incoming)
      : server_(server),
        guard_(access::CallGuard::For(server.options_.authorizer, incoming)),
        call_(incoming.call),
        timeout_(incoming.timeout),
        waits_(std::make_shared<Waiting>(server.held_, ReaderOf(server.options_, incoming))) {}

  void OnMessage(std::string message) override {
    DataRequest pending;
    if (std::exchange(asked_, true) || message.size() > server_.options_.request_bytes_max) {
      call_->Finish(absl::InvalidArgumentError("one request a call, of bounded size"));
      return;
    }
    if (!ParseRequest(message, &pending.request)) {
      call_->Finish(absl::InvalidArgumentError("the request can't be parsed"));
      return;
    }
    pending.received = server_.clock_.Now();
    pending.has_left = {waits_, &waits_->has_left};
    // The deadline of the call may come before the request's own.
    const uint64_t left_ms = std::chrono::ceil<std::chrono::milliseconds>(timeout_).count();
    const uint32_t own_ms = pending.request.timeout_ms();
    if (left_ms != 0 && left_ms < (own_ms == 0 ? kShortDeadlineMs : own_ms))
      pending.request.set_timeout_ms(static_cast<uint32_t>(left_ms));
    pending.respond =
        [&server = server_, call = call_, received = pending.received, waits = waits_,
         trace_id = pending.request.trace_id(), is_read = IsRead(pending.request),
         enters = client::EntersCluster(pending.request), table = server_.CountsOf(pending.request),
         operation = DataOperation(pending.request.operation_case())](data::v1::Response response) {
          UnderTraceId(trace_id, response, [&] {
            server.Record(operation, enters, is_read, table.get(), received, response);
          });
          // Small ones have as much again: callers that don't read large ones must not keep others
          // from reading.
          const uint64_t answers_max = server.options_.all_answers_bytes_max *
                                       (BytesOf(response) > kSmallAnswerBytes ? 1 : 2);
          if (is_read && (waits->held->answer_bytes > answers_max ||
                          (BytesOf(response) > kUnreadStepBytes && waits->reader != nullptr &&
                           !waits->reader->MakeRoom()))) {
            response = Full(response.id(), "too many bytes of answers wait to be sent");
          }
          waits->Hold(BytesOf(response));
          // Refused when the caller is gone.
          if (call->Send(response.SerializeAsString())) call->Finish(absl::OkStatus());
        };
    std::vector<DataRequest> requests;
    requests.push_back(std::move(pending));
    server_.handle_(KeepAuthorized(guard_.get(), std::move(requests)));
  }
  void OnEnd(const absl::Status&) override { waits_->has_left = true; }

 private:
  // An answer counts until its call has ended: its caller may not read it.
  struct Waiting {
    Waiting(std::shared_ptr<Held> all, std::unique_ptr<flow::ByteBudget::Reader> own)
        : held(std::move(all)), reader(std::move(own)) {}
    ~Waiting() { held->answer_bytes -= bytes; }
    void Hold(uint64_t more) {
      bytes += more;
      held->answer_bytes += more;
      if (reader != nullptr && more > kUnreadStepBytes) reader->Set(more);
    }
    const std::shared_ptr<Held> held;
    const std::unique_ptr<flow::ByteBudget::Reader> reader;
    std::atomic<uint64_t> bytes = 0;
    std::atomic<bool> has_left = false;
  };

  DataServer& server_;
  const std::shared_ptr<access::CallGuard> guard_;  // null: the caller is trusted
  const std::shared_ptr<Call> call_;
  const Duration timeout_;
  const std::shared_ptr<Waiting> waits_;
  bool asked_ = false;
};

std::shared_ptr<TableCounts> DataServer::CountsOf(const data::v1::Request& request) const {
  if (options_.tables == nullptr || !client::EntersCluster(request)) return nullptr;
  return options_.tables->Find(request);
}

void DataServer::Record(size_t operation, bool enters, bool is_read, TableCounts* table,
                        const Instant& received, const data::v1::Response& response) {
  const Duration elapsed = HolderElapsed(received, clock_.Now());
  metrics_.Record(operation, static_cast<size_t>(response.error()), elapsed);
  if (const auto result = table == nullptr ? std::nullopt : TableResultOf(response))
    table->Record(is_read ? TableAccess::kRead : TableAccess::kWrite, *result, elapsed);
  if (enters && elapsed >= client::kSlowRequestMin && options_.on_slow)
    options_.on_slow(operation, elapsed, response);
}

absl::StatusOr<std::unique_ptr<CallHandler>> DataServer::Accept(const IncomingCall& incoming) {
  // Requests hold items as bytes, so nothing else links the message that reflection must describe.
  google::protobuf::LinkMessageReflection<model::v1::Item>();
  const absl::string_view method = incoming.method.substr(
      incoming.method.substr(0, kDataServicePrefix.size()) == kDataServicePrefix
          ? kDataServicePrefix.size()
          : incoming.method.size());
  if (method == "Exchange") return std::make_unique<ExchangeHandler>(*this, incoming);
  if (method == "Execute") return std::make_unique<ExecuteHandler>(*this, incoming);
  return absl::UnimplementedError(absl::StrCat("no method ", incoming.method));
}

}  // namespace ringleader::serving
