// Session executes the requests of one connection in their order. It has at most one operation
// under way, so a cached read never overtakes an earlier write. Consecutive commands of a pipeline
// form one job.
//
// Threads: the executor of one loop.
#ifndef RINGLEADER_GATEWAY_REDIS_SERVER_SESSION_H_
#define RINGLEADER_GATEWAY_REDIS_SERVER_SESSION_H_

#include <deque>
#include <functional>
#include <memory>
#include <optional>
#include <string>
#include <utility>
#include <vector>

#include "gateway/redis/server/blocked_command.h"
#include "gateway/redis/server/client_state.h"
#include "gateway/redis/server/command_tally.h"
#include "gateway/redis/server/multi_queue.h"
#include "gateway/redis/server/redirects.h"
#include "gateway/redis/server/script_gathering.h"
#include "gateway/redis/server/subscriptions.h"
#include "gateway/redis/server/tracked_keys.h"

namespace ringleader::redis {

class Session : public std::enable_shared_from_this<Session> {
 public:
  // `resumed` is called when an operation has ended and Run can continue.
  Session(Server& server, ClientState client, std::function<void()> resumed)
      : server_(server), client_(std::move(client)), resumed_(std::move(resumed)) {}

  void Add(Arguments request);
  // Adds a request above kRequestBytesMax, which gets its error in its turn.
  void AddOversized();
  // Executes requests until one has to wait, none is left, or `output` has `output_bytes_max`.
  void Run(size_t output_bytes_max);

  // Ends the subscriptions and a blocked command. No further request is executed, and the
  // connection ends when the operation under way has its reply.
  void Quit();
  // Reports that the client sends nothing more.
  void NoteDeparture() { *has_left_ = true; }
  // Reports that the client has closed its connection after it had sent nothing for `silence`.
  void NoteClose(Duration silence);
  // Ends a blocked command as its timeout does, or with an error.
  void Interrupt(bool as_error);

  // Brings the client's details up to date first.
  const ClientState& client();
  bool is_spared() const { return client_.is_spared; }
  // The replies that the connection has not taken yet.
  std::string& output() { return output_; }
  // Returns the next bytes to write, which count as unread until EndWrite.
  std::string BeginWrite();
  void EndWrite() { writing_bytes_ = 0; }
  size_t writing_bytes() const { return writing_bytes_; }
  // Reports that no further reply will be written.
  void DropReplies() { std::string().swap(output_); }
  bool is_idle() const { return !is_waiting_ && pending_.empty(); }
  bool is_in_multi() const { return multi_.has_value(); }
  bool is_blocked() const { return blocked_ != nullptr && blocked_->is_asleep(); }
  bool has_quit() const { return has_quit_ && !is_waiting_; }
  // The client has missed messages, and only the end of its connection can tell it so.
  bool is_dropped() const { return is_dropped_; }
  bool is_admitted() const { return client_.login.is_admitted(); }
  size_t pending_bytes() const { return pending_bytes_; }
  size_t multi_bytes() const { return multi_.has_value() ? multi_->bytes() : 0; }
  size_t running_bytes() const { return running_bytes_; }
  size_t held_bytes() const {
    return pending_bytes_ + running_bytes_ + multi_bytes() + watched_bytes_ + output_.size() +
           (subscriptions_ == nullptr ? 0 : subscriptions_->held_bytes());
  }

 private:
  // Returns the place for the replies to the current commands, which CLIENT REPLY may have muted.
  std::string& replies() { return is_muted_ ? discarded_ : output_; }
  bool is_tracking() const { return tracked_ != nullptr && tracked_->is_on(); }
  // Replies with an error, or ends the connection if it is an outage.
  void Refuse(const absl::Status& error);
  void BeginCommand();
  Arguments TakePending();
  void GiveBack(Arguments request);
  absl::StatusOr<const Command*> Accept(const Arguments& arguments);
  absl::Status Dispatch(Arguments arguments);
  void StartServerCommand(Request request);

  // Runs a command that needs no key, or only reads the one in `slot`. Returns false if that key
  // may have expired or lacks pages, or if the reply has to wait for memory, which needs a
  // transaction.
  bool RunAlone(const Request& request, std::optional<Slot> slot);
  // Returns whether the last `bytes` of the replies may stay. Otherwise their command has to wait.
  bool HasRoomForReply(size_t bytes);
  // Runs the next commands as one call of the gateway, which `start` must end after their replies.
  void RunCall(gateway::GatewayCall::Handler start);
  void ReadOneKey(Request request);
  void SubmitPipeline(Request first);
  void Submit(Job job);
  void JobEnded(Job& job);
  void CountCommandsOf(const Job& job);
  void Resume(const absl::Status& status = absl::OkStatus());
  void RecordLatency();

  void Block(Wait wait);
  void Unblock(std::optional<Arguments> arguments);
  void EndBlocking();
  absl::Status StartSubscriptionCommand(const Request& request);
  void EndSubscriptions();
  std::function<void(Subscriptions::Event)> MessageListener();
  void OpenRedirectTarget();
  // Executes a command of a RESP2 connection that has subscriptions. Returns false if it runs as
  // usual.
  absl::StatusOr<bool> RunWhileSubscribed(const Request& request);

  absl::Status Enqueue(Request request);
  absl::Status RunSessionCommand(const Request& request);
  absl::Status RunClientCommand(const Arguments& arguments);
  TrackedKeys& tracked();
  absl::Status Exec();
  absl::Status StartWatch(const Request& request);
  void EndTransaction();

  Server& server_;
  ClientState client_;
  const std::function<void()> resumed_;
  std::deque<Arguments> pending_;
  std::string output_;
  std::string discarded_;
  size_t writing_bytes_ = 0;
  size_t refused_bytes_ = 0;  // of the reply for which the next job has to wait
  CommandTally tally_{server_.counters, client_};
  std::optional<MultiQueue> multi_;
  std::shared_ptr<BlockedCommand> blocked_;
  std::shared_ptr<Subscriptions> subscriptions_;
  std::shared_ptr<TrackedKeys> tracked_;
  std::shared_ptr<RedirectTarget> redirect_target_;
  const std::shared_ptr<std::atomic<bool>> has_left_ = std::make_shared<std::atomic<bool>>(false);
  const std::shared_ptr<std::atomic<bool>> has_given_up_ =
      std::make_shared<std::atomic<bool>>(false);
  ScriptGathering gathering_;
  Watches watches_;
  bool is_muted_ = false;
  bool is_interrupted_ = false;  // the blocked command ends with an error
  bool has_lost_watch_ = false;  // a WATCH has failed
  bool is_waiting_ = false;
  bool has_quit_ = false;
  bool is_dropped_ = false;
  bool has_missed_ = false;  // the previous command was a read that the cache could not answer
  Instant began_;            // of the commands whose latency has not been recorded
  Duration queueing_{0};     // of their last request to a node
  size_t fitting_requests_ = SIZE_MAX;  // in one job, if their replies are like the last ones
  size_t pending_bytes_ = 0;
  size_t running_bytes_ = 0;
  size_t watched_bytes_ = 0;
};

}  // namespace ringleader::redis

#endif  // RINGLEADER_GATEWAY_REDIS_SERVER_SESSION_H_
