// StreamResults is the sending side of a stream of calls (call_stream.h). It knows the stream's
// open calls, and gathers their results into messages.
//
// Invariants
//   1. Each call that Open has made gets NoteEnd exactly once: with its result, when it is
//   canceled,
//      or when the stream ends.
//   2. One message is being sent at a time. The results that gather meanwhile share the next, and
//      count as unread in the budget.
//
// Thread-safe.
#ifndef RINGLEADER_GATEWAY_KEY_VALUE_STREAM_RESULTS_H_
#define RINGLEADER_GATEWAY_KEY_VALUE_STREAM_RESULTS_H_

#include <cstdint>
#include <deque>
#include <map>
#include <memory>
#include <vector>

#include "common/base/mutex.h"
#include "gateway/key_value/served_call.h"

namespace ringleader::gateway {

class StreamResults : public std::enable_shared_from_this<StreamResults> {
 public:
  StreamResults(const KeyValueService& service, const IncomingCall& incoming);

  // Returns a call whose messages go into the stream. A timeout of zero is none.
  CallPointer Open(uint32_t index, ServedCall::Kind kind, Duration timeout, KeyValueShard& shard);
  // Answers a call that was not opened.
  void Refuse(uint32_t index, const absl::Status& status);
  void Cancel(uint32_t index);

  size_t open_calls();
  // Returns how many further reads may run, by the size of the recent results and the unread ones.
  uint64_t RoomForReads();
  // Counts an open read against that room, until it ends.
  void CountReads(const std::vector<uint32_t>& indexes);
  // Reports that reads wait for room. If no counted read ends soon, those wait for a dead
  // partition. They then stop counting, and a message is sent, after which the handler gets
  // OnSendIdle.
  void AwaitRoom();

  void NoteStarted(uint32_t calls);
  // Sends a message as soon as so many calls of the stream have started.
  void ReportAt(uint32_t started);

  // These are the events of the stream's handler.
  void NoteSendIdle();
  void NotePeerFinished();
  void NoteEnd();

 private:
  class Outlet;
  struct OpenCall {
    CallPointer call;
    Outlet* outlet = nullptr;  // the call owns it
    uint64_t read_round = 0;   // 0 unless it is a read that has started
  };

  bool Deliver(kv::v1::CallResult result);
  uint64_t BacklogFor(uint32_t index);
  void ReviewReads();
  CallPointer Close(std::map<uint32_t, OpenCall>::iterator open)
      ABSL_EXCLUSIVE_LOCKS_REQUIRED(mutex_);
  void Queue(kv::v1::CallResult result) ABSL_EXCLUSIVE_LOCKS_REQUIRED(mutex_);
  void SendSoon() ABSL_EXCLUSIVE_LOCKS_REQUIRED(mutex_);
  void SendNext() ABSL_EXCLUSIVE_LOCKS_REQUIRED(mutex_);
  void SetSending(bool is_sending) ABSL_EXCLUSIVE_LOCKS_REQUIRED(mutex_);
  void FinishIfOver() ABSL_EXCLUSIVE_LOCKS_REQUIRED(mutex_);
  void CountUnread() ABSL_EXCLUSIVE_LOCKS_REQUIRED(mutex_);
  bool IsReportDue() const ABSL_EXCLUSIVE_LOCKS_REQUIRED(mutex_);

  const std::shared_ptr<Call> stream_;
  const std::shared_ptr<flow::ByteBudget::Reader> reader_;
  const std::shared_ptr<KeyValueState> state_;
  Executor& executor_;            // for timers
  const uint64_t windows_bytes_;  // of all streams together

  Mutex mutex_;
  std::map<uint32_t, OpenCall> open_ ABSL_GUARDED_BY(mutex_);
  std::vector<uint32_t> held_watches_ ABSL_GUARDED_BY(mutex_);  // until the backlog has gone
  uint64_t reads_ ABSL_GUARDED_BY(mutex_) = 0;                  // the open ones of this round
  uint64_t read_round_ ABSL_GUARDED_BY(mutex_) = 1;
  bool awaits_room_ ABSL_GUARDED_BY(mutex_) = false;
  bool has_read_ended_ ABSL_GUARDED_BY(mutex_) = false;     // since it began to await room
  uint64_t read_bytes_ ABSL_GUARDED_BY(mutex_) = 64 << 10;  // that the next read may return
  uint32_t started_ ABSL_GUARDED_BY(mutex_) = 0;
  std::deque<uint32_t> reports_ ABSL_GUARDED_BY(mutex_);
  std::deque<kv::v1::CallResult> results_ ABSL_GUARDED_BY(mutex_);
  uint64_t unread_bytes_ ABSL_GUARDED_BY(mutex_) = 0;
  uint64_t sending_bytes_ ABSL_GUARDED_BY(mutex_) = 0;
  uint64_t counted_bytes_ ABSL_GUARDED_BY(mutex_) = 0;
  bool is_sending_ ABSL_GUARDED_BY(mutex_) = false;  // or a task will
  bool has_peer_finished_ ABSL_GUARDED_BY(mutex_) = false;
  bool has_ended_ ABSL_GUARDED_BY(mutex_) = false;
};

}  // namespace ringleader::gateway

#endif  // RINGLEADER_GATEWAY_KEY_VALUE_STREAM_RESULTS_H_
