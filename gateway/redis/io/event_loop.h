// EventLoop is the one thread of the Redis gateway: an executor that also serves sockets. It keeps
// Boost.Asio out of all other files.
//
// Threads: any thread may post to the executor and stop it. Listen precedes Start. Everything else,
// and every callback, runs on the loop.
#ifndef RINGLEADER_GATEWAY_REDIS_IO_EVENT_LOOP_H_
#define RINGLEADER_GATEWAY_REDIS_IO_EVENT_LOOP_H_

#include <functional>
#include <memory>
#include <string>

#include "absl/functional/any_invocable.h"
#include "absl/status/status.h"
#include "absl/strings/string_view.h"
#include "common/env/executor.h"
#include "common/net/listener_policy.h"

namespace ringleader::redis {

// A connected socket. At most one read and one write may be under way. Their callbacks always run
// later, also after Close.
class Stream {
 public:
  virtual ~Stream() = default;

  // The bytes are valid during the callback. None means that the stream has ended.
  virtual void Read(absl::AnyInvocable<void(absl::string_view)> done) = 0;
  virtual void Write(std::string bytes, absl::AnyInvocable<void(bool is_written)> done) = 0;
  virtual void Close() = 0;

  virtual const std::string& peer_ip() const = 0;
  // Known once the first read has delivered bytes.
  virtual bool is_tls() const = 0;
};

class EventLoop {
 public:
  using Accepted = std::function<void(std::shared_ptr<Stream>)>;

  static std::unique_ptr<EventLoop> Create();
  virtual ~EventLoop() = default;

  // FAILED_PRECONDITION: the address cannot be bound.
  virtual absl::Status Listen(absl::string_view address, const ListenerPolicy& policy) = 0;
  // Starts the thread and accepts connections.
  virtual void Start(Threads& threads, Accepted accepted) = 0;
  // Takes ownership of a connected Unix socket.
  virtual std::shared_ptr<Stream> Adopt(int descriptor) = 0;

  // Only the loop itself may use timers. Stopping the executor frees the port.
  virtual Executor& executor() = 0;
};

}  // namespace ringleader::redis

#endif  // RINGLEADER_GATEWAY_REDIS_IO_EVENT_LOOP_H_
