// Courier carries index changes and the steps of transactions from this node's partition leaders
// to other partitions. It divides each step by destination, and sends everything through a
// router of the client library.
//
// Threads: it has its own executor. All methods may be called from any thread.
#ifndef RINGLEADER_NODE_SERVICE_COURIER_H_
#define RINGLEADER_NODE_SERVICE_COURIER_H_

#include <memory>
#include <string>
#include <vector>

#include "client/routing/request_sender.h"
#include "node/background/background_work.h"

namespace ringleader {

class Courier {
 public:
  // `suspect` gets the address of a node that does not answer, on the courier's executor.
  Courier(Network& network, Threads& threads, Clock& clock, Random random,
          std::function<void(const std::string&)> suspect);
  ~Courier();
  Courier(const Courier&) = delete;
  Courier& operator=(const Courier&) = delete;

  void ApplyMap(const coordinator::v1::MapUpdate& update);
  // These implement the functions of BackgroundWork. Requests fail at once without a cluster map.
  std::shared_ptr<const std::vector<uint64_t>> destinations() const;
  void Deliver(data::v1::Request request, BackgroundWork::Delivered done);
  void SendStep(std::string step, Duration timeout, BackgroundWork::StepAnswered done);
  // No callback runs after this returns.
  void Stop() { executor_->Stop(); }

 private:
  void PublishDestinations();

  const std::unique_ptr<Executor> executor_;
  const std::unique_ptr<client::Router> router_;
  mutable Mutex mutex_;
  std::shared_ptr<const std::vector<uint64_t>> destinations_ ABSL_GUARDED_BY(mutex_);
};

}  // namespace ringleader

#endif  // RINGLEADER_NODE_SERVICE_COURIER_H_
