// Session reads the request frames of one application's connection, and writes the replies in the
// order of their completion. It stops reading while the application does not take its replies.
//
// Threads: the loop's executor.
#ifndef RINGLEADER_STANDALONE_AGENT_SESSION_H_
#define RINGLEADER_STANDALONE_AGENT_SESSION_H_

#include <deque>
#include <memory>
#include <string>
#include <utility>

#include "gateway/redis/io/event_loop.h"
#include "standalone/agent/reply.h"

namespace ringleader::agent {

class Session : public std::enable_shared_from_this<Session> {
 public:
  Session(std::shared_ptr<redis::Stream> stream, Executor& loop,
          std::shared_ptr<const Handler> handler)
      : stream_(std::move(stream)), loop_(loop), handler_(std::move(handler)) {}

  // Serves the connection. The session keeps itself alive until the connection ends.
  void TakeRequests();

 private:
  void Send(uint32_t id, const Reply& reply);
  void WriteNext();

  const std::shared_ptr<redis::Stream> stream_;
  Executor& loop_;
  const std::shared_ptr<const Handler> handler_;
  std::string input_;
  std::deque<std::string> output_;  // the first frame is being written
  size_t open_requests_ = 0;        // their replies are not written yet
  bool is_reading_ = false;
};

}  // namespace ringleader::agent

#endif  // RINGLEADER_STANDALONE_AGENT_SESSION_H_
