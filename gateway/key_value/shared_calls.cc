#include "gateway/key_value/shared_calls.h"

#include <utility>

#include "common/env/executor.h"

namespace ringleader::gateway {
namespace {

constexpr int kSharedCallsMax = 64;
constexpr size_t kSharedResponseBytesMax = 16 << 10;
// A client on a slow link sees progress with each message.
constexpr uint64_t kResultsMessageBytes = 16 << 10;
// The budget has a lock, so it counts the results in steps.
constexpr uint64_t kUnreadResultsStep = 4 << 10;

uint64_t BytesOfResult(const kv::v1::CallResult& result) {
  return result.response().size() + result.message().size();
}

}  // namespace

// Its handler sends at most one response and then finishes, on one thread.
class SharedCalls::Part : public Call {
 public:
  Part(std::shared_ptr<SharedCalls> owner, uint32_t index) : owner_(std::move(owner)) {
    result_.set_index(index);
  }

  bool Send(std::string message) override {
    message.size() > kSharedResponseBytesMax ? result_.set_is_too_large(true)
                                             : result_.set_response(std::move(message));
    return true;
  }
  void Finish(absl::Status status) override {
    result_.set_code(static_cast<uint32_t>(status.code()));
    if (!status.ok()) result_.set_message(std::string(status.message()));
    owner_->Deliver(std::move(result_));
  }
  void Cancel() override { owner_->stream_->Cancel(); }
  uint64_t queued_bytes() const override { return 0; }

 private:
  const std::shared_ptr<SharedCalls> owner_;
  kv::v1::CallResult result_;
};

SharedCalls::SharedCalls(const std::shared_ptr<Call>& stream, const std::string& peer,
                         std::shared_ptr<flow::ByteBudget> budget)
    : stream_(stream), reader_(std::move(budget), peer, [stream] { stream->Cancel(); }) {}

// No call begins unless all are accepted, so a refusal of the stream has changed nothing.
void SharedCalls::Begin(kv::v1::CallsRequest request, Accept accept) {
  if (request.calls().empty() || request.calls_size() > kSharedCallsMax)
    return stream_->Finish(absl::InvalidArgumentError("Calls takes from 1 to 64 calls"));
  if (!reader_.MakeRoom())
    return stream_->Finish(absl::ResourceExhaustedError("Too many answers wait to be read."));
  std::vector<std::shared_ptr<CallHandler>> handlers;
  for (const kv::v1::SharedCall& call : request.calls()) {
    handlers.push_back(accept(call, std::make_shared<Part>(shared_from_this(), handlers.size())));
    if (handlers.back() != nullptr) continue;
    return stream_->Finish(
        absl::InvalidArgumentError("Calls takes only Get, Put, Delete, Increment and Touch"));
  }
  {
    MutexLock lock(mutex_);
    handlers_ = handlers;
    unsent_ = handlers.size();
  }
  for (int i = 0; i < request.calls_size(); ++i)
    handlers[i]->OnMessage(std::move(*request.mutable_calls(i)->mutable_request()));
}

// The results of one turn of an executor share a message.
void SharedCalls::Deliver(kv::v1::CallResult result) {
  std::shared_ptr<CallHandler> handler;
  {
    MutexLock lock(mutex_);
    if (handlers_.empty()) return;
    handler = std::move(handlers_[result.index()]);
    unread_bytes_ += BytesOfResult(result);
    results_.push_back(std::move(result));
    CountUnread();
    if (!std::exchange(is_sending_, true)) {
      Executor* const executor = Executor::Current();
      executor == nullptr ? SendResults()
                          : executor->Post([self = shared_from_this()] { self->NoteSendIdle(); });
    }
  }
  handler->OnEnd(absl::OkStatus());
}

void SharedCalls::NoteSendIdle() {
  MutexLock lock(mutex_);
  unread_bytes_ -= std::exchange(sending_bytes_, 0);
  CountUnread();
  is_sending_ = !results_.empty();
  if (is_sending_) SendResults();
}

void SharedCalls::SendResults() {
  kv::v1::CallsResponse response;
  for (; !results_.empty() && sending_bytes_ < kResultsMessageBytes; results_.pop_front()) {
    sending_bytes_ += BytesOfResult(results_.front());
    *response.add_results() = std::move(results_.front());
  }
  unsent_ -= response.results_size();
  if (stream_->Send(response.SerializeAsString()) && unsent_ == 0)
    stream_->Finish(absl::OkStatus());
}

void SharedCalls::CountUnread() {
  const uint64_t bytes = unread_bytes_ / kUnreadResultsStep * kUnreadResultsStep;
  if (std::exchange(counted_bytes_, bytes) != bytes) reader_.Set(bytes);
}

void SharedCalls::NoteEnd() {
  std::vector<std::shared_ptr<CallHandler>> handlers;
  {
    MutexLock lock(mutex_);
    handlers.swap(handlers_);
    results_.clear();
    unread_bytes_ = sending_bytes_ = 0;
    CountUnread();
  }
  for (const auto& handler : handlers) {
    if (handler != nullptr) handler->OnEnd(absl::CancelledError());
  }
}

}  // namespace ringleader::gateway
