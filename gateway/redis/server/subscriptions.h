// Subscriptions is the Pub/Sub state of one connection. It executes SUBSCRIBE and its relatives,
// and writes the messages that the connection may see.
//
// All subscribers share one copy of a message. A subscriber keeps a **backlog** of references to
// them, and copies only as much as its next write takes. The output is never empty while there is a
// backlog, so the connection goes on writing.
//
// Threads: the executor of the connection's loop.
#ifndef RINGLEADER_GATEWAY_REDIS_SERVER_SUBSCRIPTIONS_H_
#define RINGLEADER_GATEWAY_REDIS_SERVER_SUBSCRIPTIONS_H_

#include <atomic>
#include <deque>
#include <functional>
#include <memory>
#include <set>
#include <string>
#include <vector>

#include "gateway/redis/messaging/message_hub.h"
#include "gateway/redis/server/client_state.h"

namespace ringleader::redis {

class Subscriptions : public std::enable_shared_from_this<Subscriptions> {
 public:
  enum class Event : uint8_t {
    kConfirmed,  // the command has ended
    kDelivered,  // there is new output
    kDropped,    // the client has missed messages, so its connection must be closed
  };

  // The owner of `client` and `output` calls End before it destroys them.
  Subscriptions(Server& server, ClientState& client, std::string& output,
                std::function<void(Event)> notify)
      : server_(server), client_(client), output_(output), notify_(std::move(notify)) {}

  // Returns an error, or reports kConfirmed later.
  absl::Status Start(const Request& request);
  // Ends all subscriptions. Nothing is written or reported afterwards.
  void End();

  // Removes the next bytes to write from the output, and refills it from the backlog.
  std::string TakeOutput();

  bool is_changing() const { return command_ != nullptr; }
  // The hub counts the messages of the backlog.
  size_t held_bytes() const { return field_bytes_ + early_bytes_ + reference_bytes_; }

 private:
  SubscriberPtr NewSubscriber();
  void Confirm();
  void Deliver(std::vector<Delivery> deliveries);
  // Writes the oldest message of the backlog. A large payload is left out, as `payload_`.
  void WriteMessage();
  // Copies the rest of `payload_` to its place in the output.
  void EndPayload();
  void FillOutput();
  bool MaySee(const Publication& publication) const;
  int64_t& CountOf(char kind);

  Server& server_;
  ClientState& client_;
  std::string& output_;
  const std::function<void(Event)> notify_;
  SubscriberPtr subscriber_;      // null before the first command, and after End
  std::set<std::string> fields_;  // the confirmed subscriptions, as RegistryField returns them
  size_t field_bytes_ = 0;
  // The command under way, and the messages for the subscriptions that it has not confirmed yet.
  const Command* command_ = nullptr;
  std::vector<std::string> changed_;
  std::vector<Delivery> early_;
  size_t early_bytes_ = 0;
  std::deque<Delivery> backlog_;
  size_t reference_bytes_ = 0;  // the memory of `backlog_` itself
  const std::shared_ptr<std::atomic<size_t>> backlog_bytes_ =
      std::make_shared<std::atomic<size_t>>(0);
  // The unwritten part of a large payload, which belongs at `payload_at_` in the output.
  std::shared_ptr<const Publication> payload_owner_;
  absl::string_view payload_;
  size_t payload_at_ = 0;
};

}  // namespace ringleader::redis

#endif  // RINGLEADER_GATEWAY_REDIS_SERVER_SUBSCRIPTIONS_H_
