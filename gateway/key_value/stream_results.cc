#include "gateway/key_value/stream_results.h"

#include <algorithm>
#include <atomic>
#include <string>
#include <utility>

#include "common/env/executor.h"
#include "common/probes/mutants.h"

namespace ringleader::gateway {
namespace {

// A client on a slow link sees progress with each message.
constexpr uint64_t kResultsMessageBytes = 32 << 10;
// The budget has a lock, so it counts the results in steps.
constexpr uint64_t kUnreadResultsStep = 16 << 10;
// Behind so many unread bytes, a watch keeps its news, and a read does not start.
constexpr uint64_t kWatchBacklogBytesMax = 64 << 10;
constexpr uint64_t kReadBacklogBytesMax = 4 << 20;
constexpr Duration kReadsStallMin = std::chrono::milliseconds(50);
// A client that sends calls and reads no result loses its stream after so many.
constexpr size_t kUnreadResultsMax = 1 << 16;
constexpr uint64_t kStreamWindowBytesMin = 32 << 10;
constexpr uint64_t kStreamWindowBytesMax = 4 << 20;

uint64_t BytesOfResult(const kv::v1::CallResult& result) {
  return sizeof(result) + result.response().size() + result.message().size();
}

kv::v1::CallResult ResultOf(uint32_t index, const absl::Status& status) {
  kv::v1::CallResult result;
  result.set_index(index);
  result.set_code(static_cast<uint32_t>(status.code()));
  if (!status.ok()) result.set_message(std::string(status.message()));
  return result;
}

}  // namespace

// To one call, it looks like a gRPC stream of that call's own. The call sends on one thread.
class StreamResults::Outlet : public Call {
 public:
  Outlet(std::shared_ptr<StreamResults> owner, uint32_t index, bool is_watch)
      : owner_(std::move(owner)), index_(index), is_watch_(is_watch) {}

  bool Send(std::string message) override {
    response_ = std::move(message);
    return !is_watch_ || Deliver(absl::OkStatus(), /*more=*/true);
  }
  void Finish(absl::Status status) override { Deliver(status, /*more=*/false); }
  uint64_t queued_bytes() const override { return owner_->BacklogFor(index_); }

  std::atomic<bool> has_left = false;
  bool is_held = false;  // the owner's mutex guards it

 private:
  bool Deliver(const absl::Status& status, bool more) {
    kv::v1::CallResult result = ResultOf(index_, status);
    if (!response_.empty()) result.set_response(std::exchange(response_, {}));
    result.set_more(more);
    return owner_->Deliver(std::move(result));
  }

  const std::shared_ptr<StreamResults> owner_;
  const uint32_t index_;
  const bool is_watch_;
  std::string response_;
};

// The windows fill at most half of the admission's queue, so a burst is not refused there.
StreamResults::StreamResults(const KeyValueService& service, const IncomingCall& incoming)
    : stream_(incoming.call),
      reader_(service.NewReader(incoming)),
      state_(service.parts().state),
      executor_(service.shard(0).path().executor()),
      windows_bytes_(service.parts().calls->admission().bytes_max() / 2) {
  ++state_->call_streams;
}

CallPointer StreamResults::Open(uint32_t index, ServedCall::Kind kind, Duration timeout,
                                KeyValueShard& shard) {
  const bool is_watch = kind == ServedCall::kStream;
  const auto outlet = std::make_shared<Outlet>(shared_from_this(), index, is_watch);
  ServedCall::Start start{.call = outlet, .reader = reader_, .is_shared = true, .kind = kind};
  if (!is_watch) start.patience.has_left = {outlet, &outlet->has_left};
  if (!is_watch && timeout != Duration(0)) start.patience.timeout = timeout;
  auto call = std::make_shared<ServedCall>(std::move(start), shard);
  MutexLock lock(mutex_);
  open_.emplace_hint(open_.end(), index, OpenCall{call, outlet.get()});
  return call;
}

CallPointer StreamResults::Close(std::map<uint32_t, OpenCall>::iterator open) {
  open->second.outlet->has_left = true;
  if (open->second.read_round == read_round_) {
    --reads_;
    has_read_ended_ = true;
  }
  return std::move(open_.extract(open).mapped().call);
}

void StreamResults::Refuse(uint32_t index, const absl::Status& status) {
  MutexLock lock(mutex_);
  ++started_;
  Queue(ResultOf(index, status));
}

void StreamResults::Cancel(uint32_t index) {
  CallPointer canceled;
  {
    MutexLock lock(mutex_);
    const auto open = open_.find(index);
    if (open == open_.end()) return;
    canceled = Close(open);
  }
  canceled->NoteEnd();
}

size_t StreamResults::open_calls() {
  MutexLock lock(mutex_);
  return open_.size();
}

uint64_t StreamResults::RoomForReads() {
  MutexLock lock(mutex_);
  const uint64_t bytes = unread_bytes_ + reads_ * read_bytes_;
  return bytes >= kReadBacklogBytesMax ? 0 : 1 + (kReadBacklogBytesMax - bytes) / read_bytes_;
}

void StreamResults::CountReads(const std::vector<uint32_t>& indexes) {
  MutexLock lock(mutex_);
  for (const uint32_t index : indexes) {
    const auto open = open_.find(index);
    if (open == open_.end()) continue;
    open->second.read_round = read_round_;
    ++reads_;
  }
}

void StreamResults::AwaitRoom() {
  MutexLock lock(mutex_);
  if (std::exchange(awaits_room_, true)) return;
  has_read_ended_ = false;
  executor_.PostAfter(kReadsStallMin, [weak = weak_from_this()] {
    if (const auto self = weak.lock()) self->ReviewReads();
  });
}

// The expected size halves, so that many stalled reads pass in a few rounds. One result restores
// it.
void StreamResults::ReviewReads() {
  MutexLock lock(mutex_);
  awaits_room_ = false;
  if (!has_read_ended_ && unread_bytes_ == 0) {
    ++read_round_;
    reads_ = 0;
    read_bytes_ -= read_bytes_ / 2;
  }
  SendSoon();
}

bool StreamResults::Deliver(kv::v1::CallResult result) {
  CallPointer ended;
  {
    MutexLock lock(mutex_);
    const auto open = open_.find(result.index());
    if (open == open_.end()) return false;
    if (open->second.read_round != 0)
      read_bytes_ = std::max(BytesOfResult(result), read_bytes_ - read_bytes_ / 8);
    if (result.index() > 0 && MUTANT("stream-confuses-results"))
      result.set_index(result.index() - 1);
    if (!result.more()) ended = Close(open);
    Queue(std::move(result));
  }
  if (ended != nullptr) ended->NoteEnd();
  return true;
}

uint64_t StreamResults::BacklogFor(uint32_t index) {
  MutexLock lock(mutex_);
  if (unread_bytes_ <= kWatchBacklogBytesMax) return 0;
  const auto open = open_.find(index);
  if (open != open_.end() && !std::exchange(open->second.outlet->is_held, true))
    held_watches_.push_back(index);
  return unread_bytes_;
}

void StreamResults::Queue(kv::v1::CallResult result) {
  if (has_ended_) return;
  if (results_.size() >= kUnreadResultsMax) return stream_->Cancel();
  unread_bytes_ += BytesOfResult(result);
  results_.push_back(std::move(result));
  CountUnread();
  SendSoon();
}

bool StreamResults::IsReportDue() const {
  return !reports_.empty() && started_ >= reports_.front();
}

void StreamResults::NoteStarted(uint32_t calls) {
  MutexLock lock(mutex_);
  started_ += calls;
  if (IsReportDue()) SendSoon();
}

void StreamResults::ReportAt(uint32_t started) {
  MutexLock lock(mutex_);
  if (reports_.empty() || reports_.back() != started) reports_.push_back(started);
  if (IsReportDue()) SendSoon();
}

// The results of one turn of an executor share a message.
void StreamResults::SendSoon() {
  if (is_sending_ || has_ended_) return;
  SetSending(true);
  Executor* const executor = Executor::Current();
  if (executor == nullptr) return SendNext();
  executor->Post([self = shared_from_this()] {
    MutexLock lock(self->mutex_);
    self->SendNext();
  });
}

// It counts as a unary call meanwhile, so that a server that stops waits for the message.
void StreamResults::SetSending(bool is_sending) {
  if (std::exchange(is_sending_, is_sending) == is_sending) return;
  is_sending ? ++state_->unary_calls : --state_->unary_calls;
}

void StreamResults::SendNext() {
  if (has_ended_) return;
  kv::v1::CallsResponse response;
  for (; !results_.empty() && sending_bytes_ < kResultsMessageBytes; results_.pop_front()) {
    sending_bytes_ += BytesOfResult(results_.front());
    *response.add_results() = std::move(results_.front());
  }
  while (IsReportDue()) reports_.pop_front();
  response.set_started(started_);
  response.set_window_bytes(static_cast<uint32_t>(std::clamp(
      windows_bytes_ / state_->call_streams, kStreamWindowBytesMin, kStreamWindowBytesMax)));
  stream_->Send(response.SerializeAsString());
  FinishIfOver();
}

void StreamResults::NoteSendIdle() {
  std::vector<CallPointer> watches;
  {
    MutexLock lock(mutex_);
    unread_bytes_ -= std::exchange(sending_bytes_, 0);
    CountUnread();
    SetSending(!results_.empty() || IsReportDue());
    if (is_sending_) SendNext();
    if (unread_bytes_ > kWatchBacklogBytesMax) return;
    for (const uint32_t index : std::exchange(held_watches_, {})) {
      const auto open = open_.find(index);
      if (open == open_.end()) continue;
      open->second.outlet->is_held = false;
      watches.push_back(open->second.call);
    }
  }
  for (const CallPointer& watch : watches) watch->NoteSendIdle();
}

void StreamResults::NotePeerFinished() {
  MutexLock lock(mutex_);
  has_peer_finished_ = true;
  FinishIfOver();
}

void StreamResults::FinishIfOver() {
  if (has_peer_finished_ && open_.empty() && results_.empty()) stream_->Finish(absl::OkStatus());
}

void StreamResults::CountUnread() {
  const uint64_t bytes = unread_bytes_ / kUnreadResultsStep * kUnreadResultsStep;
  if (std::exchange(counted_bytes_, bytes) != bytes) reader_->Set(bytes);
}

void StreamResults::NoteEnd() {
  std::vector<CallPointer> ended;
  {
    MutexLock lock(mutex_);
    has_ended_ = true;
    while (!open_.empty()) ended.push_back(Close(open_.begin()));
    results_.clear();
    unread_bytes_ = sending_bytes_ = 0;
    CountUnread();
    SetSending(false);
    --state_->call_streams;
  }
  for (const CallPointer& call : ended) call->NoteEnd();
}

}  // namespace ringleader::gateway
