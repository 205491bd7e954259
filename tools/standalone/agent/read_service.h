// ReadService answers GetItem, BatchGetItem and Query with the gateway's handlers, and the reads of
// buckets with BucketReads. It issues their tickets. It returns no API error: it declines the
// request, and the endpoint reports the error.
//
// Threads: one thread at a time may call Handle. The other state belongs to the connection's
// executor.
#ifndef RINGLEADER_STANDALONE_AGENT_READ_SERVICE_H_
#define RINGLEADER_STANDALONE_AGENT_READ_SERVICE_H_

#include <map>
#include <memory>
#include <set>
#include <string>
#include <vector>

#include "client/connection/connection.h"
#include "client/serving/board_writer.h"
#include "gateway/dynamodb/backend.h"
#include "standalone/agent/bucket_reads.h"
#include "standalone/agent/reply.h"

namespace ringleader::agent {

class ReadService {
 public:
  struct Request {
    std::string operation;
    std::string label;
    std::string body;
    // The connection may have other credentials than the caller.
    bool is_class_shared = false;
    bool are_reads_alike = false;  // as in access/verdict_class.h
  };

  // The connection has a cache and a map. The board outlives this object. A ticket that relies on
  // the caller's class ends with `confirmation`.
  ReadService(std::unique_ptr<client::Connection> connection, bool is_secured, board::Writer& board,
              std::shared_ptr<const client::GrantDeadline> confirmation);
  // Releases all leases.
  ~ReadService();

  void Handle(const Request& request, Respond respond);

 private:
  struct Read;

  bool IsRepeated(const Request& request);
  void HandleBucketRead(const Request& request, Respond respond);
  void Start(const std::shared_ptr<Read>& read, dynamodb::Field request);
  void NoteRights(const Read& read, bool has_succeeded);
  Reply Finish(const Read& read, absl::StatusOr<std::string> body);
  Reply WithTicket(const Read& read, std::string body);
  absl::string_view WhyUnleased(const Read& read) const;
  void PublishSoon();

  board::Writer& board_;
  const bool is_secured_;
  const client::ItemCache::Loan confirmation_;  // it has no item, and is never recalled
  std::string cluster_label_;                   // constant after construction
  std::vector<uint32_t> seen_;                  // hashes of recent requests; only Handle uses it
  dynamodb::BackendState backend_state_{Random(SystemEntropy())};
  const std::unique_ptr<Executor> bulk_ = SystemThreads().Start("agent-bulk");
  // By table: until when reads that need the endpoint's verdict are declined.
  std::map<std::string, Duration> denied_until_;
  // Such reads of other tables than these begin with a probe, and only one does so at a time.
  std::set<std::string> allowed_tables_;
  BucketReads buckets_;
  bool is_probing_ = false;
  bool is_publishing_ = false;
  Executor& executor_;
  // It is last, because its destructor completes the open reads.
  const std::unique_ptr<client::Connection> connection_;
};

}  // namespace ringleader::agent

#endif  // RINGLEADER_STANDALONE_AGENT_READ_SERVICE_H_
