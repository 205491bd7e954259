// UserSocket is a listening Unix socket that serves only processes of its own user. Its name is in
// Linux's abstract namespace, so even a killed agent leaves no file. Not thread-safe.
#ifndef RINGLEADER_STANDALONE_AGENT_USER_SOCKET_H_
#define RINGLEADER_STANDALONE_AGENT_USER_SOCKET_H_

#include <string>

#include "absl/status/status.h"
#include "client/serving/board_writer.h"
#include "standalone/agent/reply.h"

namespace ringleader::agent {

class UserSocket {
 public:
  UserSocket() = default;
  UserSocket(const UserSocket&) = delete;
  UserSocket& operator=(const UserSocket&) = delete;
  ~UserSocket() { Close(); }

  // Takes the name, but refuses connections until Listen. FAILED_PRECONDITION: the name is in use.
  absl::Status Bind(const std::string& name);
  absl::Status Listen();
  // Accepts a connection and sends it the board. Returns its descriptor, or -1.
  int Accept(const board::Writer& board);
  void Close();

  int descriptor() const { return descriptor_; }

 private:
  int descriptor_ = -1;
};

}  // namespace ringleader::agent

#endif  // RINGLEADER_STANDALONE_AGENT_USER_SOCKET_H_
