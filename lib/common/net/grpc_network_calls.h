// The two sides of a call over gRPC's completion queues. Only grpc_network.cc includes this file.
#ifndef RINGLEADER_COMMON_NET_GRPC_NETWORK_CALLS_H_
#define RINGLEADER_COMMON_NET_GRPC_NETWORK_CALLS_H_

#include <google/protobuf/descriptor.h>
#include <grpcpp/alarm.h>
#include <grpcpp/channel.h>
#include <grpcpp/client_context.h>
#include <grpcpp/generic/async_generic_service.h>
#include <grpcpp/generic/generic_stub.h>

#include <algorithm>
#include <atomic>
#include <deque>
#include <functional>
#include <memory>
#include <optional>
#include <string>
#include <string_view>

#include "common/base/check.h"
#include "common/base/mutex.h"
#include "common/net/arrival_guard.h"
#include "common/net/grpc_errors.h"
#include "common/net/grpc_network_security.h"
#include "common/net/grpc_network_values.h"
#include "common/net/live_calls.h"
#include "common/net/network.h"
#include "common/net/probe_call.h"
#include "common/net/read_turns.h"

namespace ringleader::grpc_calls {

// One outstanding operation of a queue. Completed() is called once, on the queue's thread.
class Operation {
 public:
  virtual ~Operation() = default;
  virtual void Completed(bool ok) = 0;
};

// What both sides of a call share: the send queue and the count of operations under way.
//
// Invariants:
//   1. At most one Write, one Read and one end operation are outstanding.
//   2. `operations_` counts the outstanding ones; the call holds itself alive until it is zero and
//      the handler has had its OnEnd.
//   3. The handler is touched on the queue's thread only.
class GrpcCall : public Call, public std::enable_shared_from_this<GrpcCall> {
 public:
  GrpcCall(LiveCalls& live, uint64_t queue_bytes_max)
      : live_(live), queue_bytes_max_(queue_bytes_max) {}

  bool Send(std::string message) override {
    MutexLock lock(mutex_);
    if (ended_ || finishing_.has_value()) return false;
    if (!queue_.empty() && queued_bytes_ + message.size() > queue_bytes_max_) return false;
    queued_bytes_ += message.size();
    queue_.push_back(std::move(message));
    if (started_ && !writing_ && !awaits_finish_) WriteNext();
    return true;
  }

  void Finish(absl::Status status) override {
    MutexLock lock(mutex_);
    if (ended_ || finishing_.has_value()) return;
    finishing_ = std::move(status);
    OnFinishing();
  }

  uint64_t queued_bytes() const override {
    MutexLock lock(mutex_);
    return queued_bytes_;
  }

 protected:
  // Embedded in the call, one a kind: an operation costs no allocation.
  template <typename Owner>
  class Step : public Operation {
   public:
    Step(Owner* owner, void (Owner::*completed)(bool)) : owner_(owner), completed_(completed) {}
    void Completed(bool ok) override { (owner_->*completed_)(ok); }

   private:
    Owner* const owner_;
    void (Owner::*const completed_)(bool);
  };

  virtual void StartWrite(grpc::ByteBuffer buffer, grpc::WriteOptions options)
      ABSL_EXCLUSIVE_LOCKS_REQUIRED(mutex_) = 0;
  // Finish was called: do what can be done now.
  virtual void OnFinishing() ABSL_EXCLUSIVE_LOCKS_REQUIRED(mutex_) = 0;
  // The queue is empty and Finish was called.
  virtual void OnDrained() ABSL_EXCLUSIVE_LOCKS_REQUIRED(mutex_) = 0;

  void WriteNext() ABSL_EXCLUSIVE_LOCKS_REQUIRED(mutex_) {
    writing_ = true;
    grpc::WriteOptions options;
    if (queue_.size() > 1)
      options.set_buffer_hint();  // the next follows at once: one syscall for both
    Began();
    written_bytes_ = queue_.front().size();
    std::string message = std::move(queue_.front());
    queue_.pop_front();
    StartWrite(ToBuffer(std::move(message)), options);
  }

  void WriteCompleted(bool ok) {
    bool idle = false;
    {
      MutexLock lock(mutex_);
      writing_ = false;
      queued_bytes_ -= written_bytes_;
      if (!ok) {
        DropQueue();
      } else if (!queue_.empty()) {
        WriteNext();
      } else if (finishing_.has_value()) {
        OnDrained();
      } else {
        idle = true;
      }
    }
    if (idle && handler_ != nullptr) handler_->OnSendIdle();
    Ended();
  }

  // The peer is gone: what is queued can't be sent any more.
  void DropQueue() ABSL_EXCLUSIVE_LOCKS_REQUIRED(mutex_) {
    ended_ = true;
    queue_.clear();
    queued_bytes_ = 0;
    written_bytes_ = 0;
  }

  void Began() ABSL_EXCLUSIVE_LOCKS_REQUIRED(mutex_) { ++operations_; }

  // The call's first operation is about to start: until the last has ended, the call holds itself.
  void HoldSelf() ABSL_EXCLUSIVE_LOCKS_REQUIRED(mutex_) {
    self_ = shared_from_this();
    live_.Enter();
  }

  // One operation is over; with the last one the call lets go of itself.
  void Ended() {
    std::shared_ptr<GrpcCall> last_hold;
    {
      MutexLock lock(mutex_);
      CHECK_GT(operations_, 0);
      if (--operations_ > 0) return;
      CHECK(handler_ == nullptr) << "a call's last operation ended before its OnEnd";
      last_hold = std::move(self_);
    }
    LiveCalls& live = live_;
    last_hold = nullptr;  // may destroy this
    live.Leave();
  }

  void TellEnd(const absl::Status& status) {
    {
      MutexLock lock(mutex_);
      DropQueue();
    }
    if (handler_ == nullptr) return;
    handler_->OnEnd(status);
    handler_ = nullptr;
  }

  LiveCalls& live_;  // outlives every call that holds itself

  mutable Mutex mutex_;
  bool started_ ABSL_GUARDED_BY(mutex_) = false;
  bool writing_ ABSL_GUARDED_BY(mutex_) = false;
  bool awaits_finish_ ABSL_GUARDED_BY(mutex_) = false;  // before it writes its only message
  bool ended_ ABSL_GUARDED_BY(mutex_) = false;
  int operations_ ABSL_GUARDED_BY(mutex_) = 0;
  std::optional<absl::Status> finishing_ ABSL_GUARDED_BY(mutex_);
  std::deque<std::string> queue_ ABSL_GUARDED_BY(mutex_);
  uint64_t queued_bytes_ ABSL_GUARDED_BY(mutex_) = 0;
  uint64_t written_bytes_ ABSL_GUARDED_BY(mutex_) = 0;
  std::shared_ptr<GrpcCall> self_ ABSL_GUARDED_BY(mutex_);
  const uint64_t queue_bytes_max_;

  std::unique_ptr<CallHandler> handler_;  // the queue's thread only
  grpc::ByteBuffer received_;             // the queue's thread only
};

class ClientCall : public GrpcCall {
 public:
  ClientCall(LiveCalls& live, absl::string_view address, const CallOptions& options,
             std::unique_ptr<CallHandler> handler)
      : GrpcCall(live, options.send_queue_bytes_max), address_(address) {
    handler_ = std::move(handler);
    for (const auto& [key, value] : options.metadata) context_.AddMetadata(key, value);
    if (options.timeout > Duration(0)) {
      context_.set_deadline(std::chrono::system_clock::now() +
                            std::chrono::duration_cast<std::chrono::microseconds>(options.timeout));
    }
  }

  using FindChannel = std::function<absl::StatusOr<std::shared_ptr<grpc::Channel>>()>;

  void Start(const std::shared_ptr<grpc::Channel>& channel, const std::string& method,
             grpc::CompletionQueue* queue) {
    MutexLock lock(mutex_);
    HoldSelf();
    Open(channel, method, queue);
  }

  // Starts the call after Wake, or else after `wait_max` or at its deadline. If `find` then returns
  // an error, the call ends with it.
  void StartLater(Duration wait_max, FindChannel find, const std::string& method,
                  grpc::CompletionQueue* queue) {
    wait_ = std::make_unique<Wait>(Wait{std::move(find), method, queue, grpc::Alarm()});
    const std::chrono::system_clock::time_point end =
        std::chrono::system_clock::now() +
        std::chrono::duration_cast<std::chrono::microseconds>(wait_max);
    MutexLock lock(mutex_);
    HoldSelf();
    Began();
    wait_->alarm.Set(queue, std::min(end, context_.deadline()), &on_waited_);
  }

  void Wake() {
    if (wait_ != nullptr) wait_->alarm.Cancel();
  }

  void Cancel() override {
    is_cancelled_ = true;
    context_.TryCancel();
    Wake();
  }

 private:
  struct Wait {
    FindChannel find;
    std::string method;
    grpc::CompletionQueue* queue;
    grpc::Alarm alarm;
  };

  void Open(const std::shared_ptr<grpc::Channel>& channel, const std::string& method,
            grpc::CompletionQueue* queue) ABSL_EXCLUSIVE_LOCKS_REQUIRED(mutex_) {
    channel_ = channel;
    stub_.emplace(channel);
    is_probe_ = method == kProbeMethod;
    context_.set_initial_metadata_corked(is_probe_);
    stream_ = stub_->PrepareCall(&context_, method, queue);
    Began();
    stream_->StartCall(&on_started_);
    if (!is_probe_) return;
    // A corked start has no completion, so the first read takes its place.
    started_ = true;
    stream_->Read(&received_, &on_read_);
    if (!queue_.empty()) WriteNext();
  }

  void Waited(bool /*has_expired*/) {
    if (is_cancelled_) {
      TellEnd(absl::CancelledError("the call was cancelled"));
    } else if (const auto channel = wait_->find(); !channel.ok()) {
      TellEnd(channel.status());
    } else {
      MutexLock lock(mutex_);
      Open(*channel, wait_->method, wait_->queue);
    }
    Ended();
  }

  void StartWrite(grpc::ByteBuffer buffer, grpc::WriteOptions options) override
      ABSL_EXCLUSIVE_LOCKS_REQUIRED(mutex_) {
    if (is_probe_) options.set_last_message();
    stream_->Write(buffer, options, &on_written_);
  }

  void OnFinishing() override ABSL_EXCLUSIVE_LOCKS_REQUIRED(mutex_) {
    if (!finishing_->ok()) {
      Cancel();
    } else if (started_ && !writing_ && queue_.empty()) {
      OnDrained();
    }
  }

  void OnDrained() override ABSL_EXCLUSIVE_LOCKS_REQUIRED(mutex_) {
    if (is_probe_) return;
    Began();
    stream_->WritesDone(&on_writes_done_);
  }

  void Started(bool ok) {
    {
      MutexLock lock(mutex_);
      started_ = true;
      if (ok) {
        Began();
        stream_->Read(&received_, &on_read_);
        if (!queue_.empty()) {
          WriteNext();
        } else if (finishing_.has_value() && finishing_->ok()) {
          OnDrained();
        }
      } else {
        AwaitStatus();
      }
    }
    Ended();
  }

  void Read(bool ok) {
    if (ok) handler_->OnMessage(FromBuffer(received_));
    {
      MutexLock lock(mutex_);
      if (ok) {
        Began();
        stream_->Read(&received_, &on_read_);
      } else {
        AwaitStatus();
      }
    }
    Ended();
  }

  void AwaitStatus() ABSL_EXCLUSIVE_LOCKS_REQUIRED(mutex_) {
    Began();
    stream_->Finish(&status_, &on_status_);
  }

  void StatusCame(bool) {
    TellEnd(ShortenCallError(address_, FromGrpc(status_)));
    Ended();
  }

  void WritesWereDone(bool) { Ended(); }

  const std::string address_;
  // A probe's headers, its one message and its end leave in one packet. TCP repairs the loss of one
  // among several packets within milliseconds, so that loss would not show in the round trip.
  bool is_probe_ = false;
  std::shared_ptr<grpc::Channel> channel_;
  grpc::ClientContext context_;
  std::optional<grpc::GenericStub> stub_;
  std::unique_ptr<grpc::GenericClientAsyncReaderWriter> stream_;
  grpc::Status status_;
  std::unique_ptr<Wait> wait_;  // set before the caller gets the call; null: it started at once
  std::atomic<bool> is_cancelled_ = false;
  Step<ClientCall> on_waited_{this, &ClientCall::Waited};
  Step<ClientCall> on_started_{this, &ClientCall::Started};
  Step<ClientCall> on_read_{this, &ClientCall::Read};
  Step<ClientCall> on_written_{this, &ClientCall::WriteCompleted};
  Step<ClientCall> on_writes_done_{this, &ClientCall::WritesWereDone};
  Step<ClientCall> on_status_{this, &ClientCall::StatusCame};
};

// Decides on a call that has arrived, and returns its handler.
using AdmitCall = std::function<absl::StatusOr<std::unique_ptr<CallHandler>>(
    const grpc::GenericServerContext&, std::shared_ptr<Call>)>;

// The bounds of a listener on the requests that it receives. Each may be null.
struct ArrivalBounds {
  std::unique_ptr<ReadTurns> turns;
  std::unique_ptr<ArrivalGuard> guard;
};

class ServerCall : public GrpcCall, private ReadTurns::Reader {
 public:
  ServerCall(LiveCalls& live, grpc::AsyncGenericService& generic, const AdmitCall& admit,
             const ArrivalBounds& bounds, grpc::ServerCompletionQueue* queue)
      : GrpcCall(live, /*queue_bytes_max=*/64 << 20),
        generic_(generic),
        admit_(admit),
        bounds_(bounds),
        completions_(queue) {}

  void Cancel() override { context_.TryCancel(); }

  // Waits for the next call to arrive on this queue, and takes it.
  void Await() {
    context_.AsyncNotifyWhenDone(&on_done_);
    MutexLock lock(mutex_);
    HoldSelf();
    Began();
    generic_.RequestCall(&context_, &stream_, completions_, completions_, &on_arrived_);
  }

 private:
  void StartWrite(grpc::ByteBuffer buffer, grpc::WriteOptions options) override
      ABSL_EXCLUSIVE_LOCKS_REQUIRED(mutex_) {
    if (arrival_.has_value()) arrival_->CountSent(buffer.Length());
    stream_.Write(buffer, options, &on_written_);
  }

  void OnFinishing() override ABSL_EXCLUSIVE_LOCKS_REQUIRED(mutex_) {
    if (!started_ || writing_) return;
    if (queue_.empty()) return OnDrained();
    if (queue_.size() > 1) return WriteNext();
    Began();
    const grpc::ByteBuffer only = ToBuffer(std::move(queue_.front()));
    DropQueue();
    stream_.WriteAndFinish(only, {}, ToGrpc(*finishing_), &on_finished_);
  }

  // The response and the status of such a call go out in one packet.
  static bool IsUnaryKeyValueMethod(std::string_view method) {
    static const auto* const service =
        google::protobuf::DescriptorPool::generated_pool()->FindServiceByName(
            "ringleader.kv.v1.KeyValue");
    constexpr std::string_view kPrefix = "/ringleader.kv.v1.KeyValue/";
    if (service == nullptr || !method.starts_with(kPrefix)) return false;
    method.remove_prefix(kPrefix.size());
    const auto* described = service->FindMethodByName(std::string(method));
    return described != nullptr && !described->server_streaming();
  }

  // Other calls come from the cluster's own servers, or are streams that always read.
  static bool HasOneRequest(std::string_view method) {
    if (method == "/ringleader.kv.v1.KeyValue/Exchange") return false;
    return method.starts_with("/ringleader.kv.v1.KeyValue/") ||
           method == "/ringleader.data.v1.Data/Execute";
  }

  void OnDrained() override ABSL_EXCLUSIVE_LOCKS_REQUIRED(mutex_) {
    Began();
    stream_.Finish(ToGrpc(*finishing_), &on_finished_);
  }

  void Arrived(bool ok) {
    if (!ok) return Ended();  // the server is shutting down
    std::make_shared<ServerCall>(live_, generic_, admit_, bounds_, completions_)->Await();
    auto handler = admit_(context_, shared_from_this());
    has_one_request_ = HasOneRequest(context_.method());
    needs_turn_ = bounds_.turns != nullptr && handler.ok() && has_one_request_;
    {
      MutexLock lock(mutex_);
      if (bounds_.guard != nullptr && handler.ok()) Guard();
      Began();  // on_done_, which comes once a call has arrived
      started_ = true;
      awaits_finish_ = IsUnaryKeyValueMethod(context_.method());
      if (handler.ok()) {
        handler_ = *std::move(handler);
        Began();
        if (!needs_turn_) BeginReading();
        if (!queue_.empty()) WriteNext();
      } else if (!finishing_.has_value()) {
        finishing_ = handler.status();
      }
      if (finishing_.has_value() && !writing_) OnDrained();
    }
    if (needs_turn_) ReadInTurn(true);
    Ended();
  }

  // The wait for a turn and the first read are one operation.
  void ReadInTurn(bool /*has_slept*/) {
    if (done_) return Ended();
    if (!bounds_.turns->Ask(*this, context_.peer(), SystemClock().Now())) return;
    MutexLock lock(mutex_);
    BeginReading();
  }
  void Sleep() override {
    if (!alarm_.has_value()) alarm_.emplace();
    alarm_->Set(completions_, std::chrono::system_clock::now() + std::chrono::milliseconds(250),
                &on_turn_);
  }
  void Wake() override { alarm_->Cancel(); }
  void LeaveTurns() {
    if (std::exchange(needs_turn_, false)) bounds_.turns->Leave(*this, SystemClock().Now());
  }

  void Guard() {
    arrival_.emplace(*bounds_.guard, ParseGrpcPeer(context_.peer()), [weak = weak_from_this()] {
      if (const auto call = weak.lock()) static_cast<ServerCall&>(*call).Cut();
    });
  }

  // Earlier messages of a stream may have been applied, so its status promises nothing.
  void Cut() {
    const char* const reason =
        "this connection's requests are too large or too many for the server's memory; send "
        "smaller or fewer ones at once, or raise the server's --memory";
    Finish(has_one_request_ ? absl::ResourceExhaustedError(reason)
                            : absl::UnavailableError(reason));
    // The status would wait behind the unread messages, and gRPC would go on receiving.
    if (queued_bytes() > 0) Cancel();
  }

  void BeginReading() ABSL_EXCLUSIVE_LOCKS_REQUIRED(mutex_) {
    if (arrival_.has_value()) arrival_->BeginReading();
    stream_.Read(&received_, &on_read_);
  }

  void Read(bool ok) {
    LeaveTurns();
    if (arrival_.has_value() && !ok) arrival_->EndReading();
    if (arrival_.has_value() && ok && !arrival_->Take(received_.Length(), has_one_request_))
      return Ended();
    if (handler_ != nullptr) {
      if (ok) {
        handler_->OnMessage(FromBuffer(received_));
      } else if (!done_) {
        handler_->OnPeerFinished();
      }
    }
    if (ok) {
      MutexLock lock(mutex_);
      Began();
      stream_.Read(&received_, &on_read_);
    }
    Ended();
  }

  void Finished(bool) { Ended(); }

  void Done(bool) {
    done_ = true;
    LeaveTurns();
    std::optional<absl::Status> given;
    {
      MutexLock lock(mutex_);
      arrival_.reset();
      given = finishing_;
    }
    if (context_.IsCancelled() || !given.has_value()) {
      TellEnd(absl::CancelledError("the caller went away or cancelled the call"));
    } else {
      TellEnd(*given);
    }
    Ended();
  }

  grpc::AsyncGenericService& generic_;
  const AdmitCall& admit_;
  const ArrivalBounds& bounds_;
  grpc::ServerCompletionQueue* const completions_;
  grpc::GenericServerContext context_;
  grpc::GenericServerAsyncReaderWriter stream_{&context_};
  // Only the queue's thread uses these two.
  bool done_ = false;
  bool needs_turn_ = false;
  bool has_one_request_ = false;      // set at the arrival
  std::optional<grpc::Alarm> alarm_;  // under the lock of the turns
  // The queue's thread sets and resets it under the lock.
  std::optional<ArrivalGuard::Receiver> arrival_;
  Step<ServerCall> on_turn_{this, &ServerCall::ReadInTurn};
  Step<ServerCall> on_arrived_{this, &ServerCall::Arrived};
  Step<ServerCall> on_read_{this, &ServerCall::Read};
  Step<ServerCall> on_written_{this, &ServerCall::WriteCompleted};
  Step<ServerCall> on_finished_{this, &ServerCall::Finished};
  Step<ServerCall> on_done_{this, &ServerCall::Done};
};

}  // namespace ringleader::grpc_calls

#endif  // RINGLEADER_COMMON_NET_GRPC_NETWORK_CALLS_H_
