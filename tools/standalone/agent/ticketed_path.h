// TicketedPath executes the reads of one API call through a client's cache, and collects their
// claims on the board.
//
// Threads: the connection's executor.
#ifndef RINGLEADER_STANDALONE_AGENT_TICKETED_PATH_H_
#define RINGLEADER_STANDALONE_AGENT_TICKETED_PATH_H_

#include <set>
#include <string>
#include <utility>
#include <vector>

#include "client/connection/connection.h"
#include "client/serving/board_writer.h"
#include "gateway/workers/data_path.h"

namespace ringleader::agent {

class TicketedPath final : public gateway::DataPath {
 public:
  TicketedPath(client::Connection& connection, board::Writer& board)
      : connection_(connection), board_(board) {}

  // Makes the reads of each table wait for a probe, which is one of them without a lease. A caller
  // without the right then causes one denial, instead of two for each item.
  void ProbeFirst() { probes_ = true; }
  bool probes() const { return probes_; }

  // Takes a Get of a whole item, or a Query. `done` must keep this object alive.
  void ExecuteFor(flow::Callers callers, data::v1::Request request,
                  client::ResponseCallback done) override;
  uint32_t cluster_version() const override { return connection_.router().map().cluster_version(); }
  uint64_t formation() const override { return connection_.router().map().formation(); }
  Executor& executor() override { return connection_.executor(); }
  client::RequestSender& router() override { return connection_.router(); }
  client::Admin& admin() override { return connection_.admin(); }

  // Returns true if every read has a claim.
  bool is_leased() const { return reads_ != 0 && claims_.size() == reads_; }
  const std::vector<board::Claim>& claims() const { return claims_; }
  // Returns the response of the first read that failed, or one without an error.
  const data::v1::Response& failure() const { return failure_; }

 private:
  void Probe(data::v1::Request request, client::ResponseCallback done);
  void AddClaim(const std::string& key, data::v1::Response& response);

  client::Connection& connection_;
  board::Writer& board_;
  bool probes_ = false;
  std::set<std::pair<std::string, uint64_t>> probed_;  // the names or ids of tables
  // It is empty unless a probe is open.
  std::vector<std::pair<data::v1::Request, client::ResponseCallback>> waiting_;
  size_t reads_ = 0;
  std::vector<board::Claim> claims_;
  data::v1::Response failure_;
};

}  // namespace ringleader::agent

#endif  // RINGLEADER_STANDALONE_AGENT_TICKETED_PATH_H_
