// A request inside the router: for the router's own source files only.
#ifndef RINGLEADER_CLIENT_ROUTING_ROUTER_OPERATION_H_
#define RINGLEADER_CLIENT_ROUTING_ROUTER_OPERATION_H_

#include <memory>
#include <optional>
#include <string>
#include <vector>

#include "client/protocol/request_kind.h"
#include "client/protocol/transactions.h"
#include "client/routing/router.h"

namespace ringleader::client {

struct Router::Operation {
  uint64_t number = 0;
  data::v1::Request request;  // each attempt writes the envelope anew
  ResponseCallback done;
  flow::Callers callers;
  uint64_t caller_id = 0;
  uint64_t bytes = 0;
  Duration began{0};
  Duration deadline{0};
  Duration expiry{0};  // its entry in expiries_; 0: none

  // Where it goes. The table is found once: a name that is given to a new table meanwhile is not
  // followed there, unless a node says that the one found is gone.
  uint64_t table = 0;
  std::string table_name;  // that was asked for, once the request has the id in its place
  data::v1::Error table_error = data::v1::ERROR_NONE;  // the metadata leader's, since it began
  std::optional<model::Token> token;
  uint64_t partition = 0;
  uint64_t caller_epoch = 0;  // by which the caller knows the one partition of its scan; 0: any
  std::shared_ptr<ScanStep> step;  // null unless part of a scan
  ScanStep asked;                  // `step` as it came

  // Of a transaction, for the actions that are resolved: their tokens, and their table names if
  // they had any.
  std::vector<model::Token> action_tokens;
  std::vector<std::string> action_tables;
  bool is_part = false;  // of a TransactGet
  int cancellations = 0;

  std::optional<WriteSessions::Ticket> ticket;  // writes without a session of their caller's

  // The attempt under way: `channel` is set while one is.
  std::shared_ptr<Channel> channel;
  uint64_t channel_id = 0;
  Target target;
  Duration attempt_ends{0};  // at the latest, even if its partition is only busy
  Duration last_sent{0};

  int attempts = 0;
  int tries_at_replicas = 0;
  TimerId retry_timer = 0;
  bool wakes_with_map = false;
  bool was_held = false;
  bool is_released = false;        // from HeldRequests, for its next attempt
  bool may_have_happened = false;  // an attempt ended without a definite answer
  bool was_leader_unresponsive = false;
  bool has_met_unchecked = false;  // a node has answered with kAwaitsCheck
  bool has_failed_detour = false;  // in the last attempt; the coordinators may be gone
  bool has_met_stale_replica = false;
  data::v1::Error last_error = data::v1::ERROR_NONE;
  std::string last_message;

  bool is_write() const {
    return request.has_put() || request.has_delete_() || request.has_update() ||
           request.has_transact_write();
  }
  data::v1::Consistency consistency() const {
    if (request.has_get()) return request.get().consistency();
    if (request.has_query()) return request.query().consistency();
    if (request.has_scan()) return request.scan().consistency();
    return data::v1::CONSISTENCY_LINEARIZABLE;
  }
  // Nodes queue a transaction under the table of its first action.
  const data::v1::Request& first_action() const {
    return IsTransaction(request) && !ActionsOf(request).empty() ? ActionsOf(request)[0] : request;
  }
  HeldRequests::Key HeldKey(uint64_t node) const {
    return {node, table != 0 ? table : first_action().table_id(),
            static_cast<int>(KindOfRequest(request)) << 8 | FormOfRequest(request)};
  }
  // Returns when the partition last evaluated such a request. Returns null for a request that does
  // not wait in a leader's queue: it neither shows that the leader works, nor gets more time.
  Duration* ProgressAt(Channel& peer) const {
    if (consistency() == data::v1::CONSISTENCY_EVENTUAL || request.has_internal() ||
        request.has_deliver_index())
      return nullptr;
    Channel::Progress& progress = peer.ProgressOf(partition);
    return is_write() ? &progress.write : &progress.read;
  }
};

}  // namespace ringleader::client

#endif  // RINGLEADER_CLIENT_ROUTING_ROUTER_OPERATION_H_
