// ReadService answers GetItem, BatchGetItem and Query with the gateway's handlers, and issues their
// tickets. It returns no API error: it declines the request, and the endpoint reports the error.
//
// Threads: any thread may call Handle. The state belongs to the connection's executor.
#ifndef RINGLEADER_STANDALONE_AGENT_READ_SERVICE_H_
#define RINGLEADER_STANDALONE_AGENT_READ_SERVICE_H_

#include <map>
#include <memory>
#include <string>

#include "client/board/writer.h"
#include "client/connection.h"
#include "gateway/dynamodb/backend.h"
#include "standalone/agent/reply.h"

namespace ringleader::agent {

class ReadService {
 public:
  // The connection has a cache and a map. `credentials` are its own, and empty in an open cluster.
  // The board outlives this object.
  ReadService(std::unique_ptr<client::Connection> connection, const Credentials& credentials,
              board::Writer& board);
  // Releases all leases.
  ~ReadService();

  void Handle(const std::string& request, Respond respond);

 private:
  struct Read;

  void Start(const std::shared_ptr<Read>& read, dynamodb::Field request);
  Reply Finish(const Read& read, absl::StatusOr<std::string> body);
  void PublishSoon();

  board::Writer& board_;
  const std::string credentials_digest_;  // empty in an open cluster
  std::string cluster_label_;             // constant after construction
  dynamodb::BackendState backend_state_{Random(SystemEntropy())};
  const std::unique_ptr<Executor> bulk_ = SystemThreads().Start("agent-bulk");
  // By table: until when reads that need the endpoint's verdict are declined.
  std::map<std::string, Duration> denied_until_;
  bool is_publishing_ = false;
  Executor& executor_;
  // It is last, because its destructor completes the open reads.
  const std::unique_ptr<client::Connection> connection_;
};

}  // namespace ringleader::agent

#endif  // RINGLEADER_STANDALONE_AGENT_READ_SERVICE_H_
