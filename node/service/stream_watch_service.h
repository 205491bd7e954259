// StreamWatchService serves ringleader.node.v1.StreamWatch. It passes each call to its partition.
//
// Thread-safe. It is destroyed after the Listener that serves it. The registry outlives the
// appliers.
#ifndef RINGLEADER_NODE_SERVICE_STREAM_WATCH_SERVICE_H_
#define RINGLEADER_NODE_SERVICE_STREAM_WATCH_SERVICE_H_

#include <memory>
#include <utility>

#include "node/service/data_service.h"

namespace ringleader {

inline constexpr absl::string_view kStreamWatchPrefix = "/ringleader.node.v1.StreamWatch/";

class StreamWatchService : public Service {
 public:
  StreamWatchService(DataService::FindReplica find, const Registry& registry)
      : find_(std::move(find)), registry_(registry) {}

  absl::StatusOr<std::unique_ptr<CallHandler>> Accept(const IncomingCall& incoming) override;

 private:
  class Handler;

  const DataService::FindReplica find_;
  const Registry& registry_;
};

}  // namespace ringleader

#endif  // RINGLEADER_NODE_SERVICE_STREAM_WATCH_SERVICE_H_
