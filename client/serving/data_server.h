// The serving side of ringleader.data.v1.Data: calls in, requests with a place for their answers
// out (DESIGN section 12). Storage nodes and coordinators both serve it, and differ only in what
// they do with a request; it stands here because both import client/, whose channel is the other
// end of the stream, and common/ knows no wire contract.
//
// A frame is parsed once, on the network's thread. Answers that the tasks waiting on an executor
// give go out together behind them, and what comes while a frame is being sent in the next. A
// stream has a bounded number of unanswered requests and bytes, and all streams together have
// bounded bytes; what exceeds that is refused with RESOURCE_EXHAUSTED, and a peer that does not
// read its answers loses the stream.
//
// Thread-safe. Outlives the Listener that serves it, and the answers to what it handed out.
#ifndef RINGLEADER_CLIENT_SERVING_DATA_SERVER_H_
#define RINGLEADER_CLIENT_SERVING_DATA_SERVER_H_

#include <atomic>
#include <cstdint>
#include <functional>
#include <memory>
#include <utility>
#include <vector>

#include "absl/functional/any_invocable.h"
#include "absl/strings/string_view.h"
#include "common/env/clock.h"
#include "common/flow/byte_budget.h"
#include "common/flow/deadline.h"
#include "common/metrics/request_metrics.h"
#include "common/net/network.h"
#include "ringleader/data/v1/data.pb.h"

namespace ringleader::access {
class Authorizer;
}  // namespace ringleader::access

namespace ringleader::serving {

class TableCounts;
class TableMetrics;

inline constexpr absl::string_view kDataServicePrefix = "/ringleader.data.v1.Data/";

struct DataServerOptions {
  uint64_t stream_requests_max = 10000;
  uint64_t stream_bytes_max = 64 << 20;
  uint64_t answers_bytes_max = 64 << 20;  // gathered and not yet sent; twice that ends the stream
  uint64_t all_bytes_max = 512 << 20;     // unanswered, over all streams
  // Gathered over all streams: beyond it one may only have a 64th of its own bound.
  uint64_t all_answers_bytes_max = 512 << 20;
  uint64_t frame_bytes_max = 1 << 20;     // of answers; one alone may exceed it
  uint64_t frame_requests_max = 4096;     // more in one frame end the call
  uint64_t request_bytes_max = 16 << 20;  // of a message that arrives; the same
  // Checks the requests of clients before they are handed out; null in an open cluster.
  access::Authorizer* authorizer = nullptr;
  // Gets the response to each slow request that has entered the cluster here, on any thread.
  std::function<void(size_t operation, Duration, const data::v1::Response&)> on_slow = nullptr;
  TableMetrics* tables = nullptr;  // counts the requests that enter the cluster here
  // A gateway's unread answers share this with those of its other protocols.
  std::shared_ptr<flow::ByteBudget> budget = nullptr;
};

// A request that arrived. `respond` is called once, by any thread, with the request's id in the
// response; an answer that nobody waits for any more is dropped. A request that is destroyed
// without an answer holds its place in its stream until that ends.
struct DataRequest {
  data::v1::Request request;
  Instant received;
  absl::AnyInvocable<void(data::v1::Response&&)> respond;
  bool is_timed = false;                   // a slow response from a partition gets its timing
  bool is_fill = false;                    // it has arrived on a cache session
  flow::DepartureFlag has_left = nullptr;  // set once its call has ended
};

class DataServer : public Service {
 public:
  // Takes the requests of one frame, on a thread of the network: it must not block.
  using Handle = std::function<void(std::vector<DataRequest>)>;

  // The clock and what `handle` uses outlive it.
  DataServer(Clock& clock, const DataServerOptions& options, Handle handle)
      : clock_(clock), options_(options), handle_(std::move(handle)) {}

  absl::StatusOr<std::unique_ptr<CallHandler>> Accept(const IncomingCall& incoming) override;

  // Of every request that was handed out, as it is answered.
  const RequestMetrics& metrics() const { return metrics_; }
  // Returns whether no stream has an unanswered request or an unsent answer.
  bool is_idle() const { return held_->request_bytes == 0 && held_->answer_bytes == 0; }

 private:
  class Stream;
  class ExchangeHandler;
  class ExecuteHandler;

  // Returns the counts of the request's table, or null if the request is not counted here.
  std::shared_ptr<TableCounts> CountsOf(const data::v1::Request& request) const;
  void Record(size_t operation, bool enters, bool is_read, TableCounts* table,
              const Instant& received, const data::v1::Response& response);

  Clock& clock_;
  const DataServerOptions options_;
  const Handle handle_;
  // Of all streams, which may outlive this.
  struct Held {
    std::atomic<uint64_t> request_bytes = 0;  // unanswered
    std::atomic<uint64_t> answer_bytes = 0;   // not sent
  };
  const std::shared_ptr<Held> held_ = std::make_shared<Held>();
  RequestMetrics metrics_{DataOperations(), DataResults()};
};

}  // namespace ringleader::serving

#endif  // RINGLEADER_CLIENT_SERVING_DATA_SERVER_H_
