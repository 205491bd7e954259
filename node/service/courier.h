// Courier carries index changes and the steps of transactions from this node's partition leaders
// to other partitions. It divides each request by destination and sends the parts through a
// router of the client library.
//
// Threads: it has its own executor. All methods may be called from any thread.
#ifndef RINGLEADER_NODE_SERVICE_COURIER_H_
#define RINGLEADER_NODE_SERVICE_COURIER_H_

#include <memory>
#include <string>
#include <vector>

#include "client/routing/router.h"
#include "node/index/background_work.h"

namespace ringleader {

class Courier {
 public:
  Courier(Network& network, Threads& threads, Clock& clock, Random random);
  ~Courier() { Stop(); }
  Courier(const Courier&) = delete;
  Courier& operator=(const Courier&) = delete;

  void ApplyMap(const coordinator::v1::MapUpdate& update);
  // Calls `done` when all parts are answered. Fails at once while no cluster map has arrived.
  void Deliver(std::vector<data::v1::Request> requests, BackgroundWork::Delivered done);
  // Implements BackgroundWork::send_step.
  void SendStep(std::string step, Duration timeout, BackgroundWork::StepAnswered done);
  // No callback runs after this returns.
  void Stop() { executor_->Stop(); }

 private:
  std::vector<data::v1::Request> ByDestination(std::vector<data::v1::Request> requests) const;

  const std::unique_ptr<Executor> executor_;
  client::Router router_;
};

}  // namespace ringleader

#endif  // RINGLEADER_NODE_SERVICE_COURIER_H_
