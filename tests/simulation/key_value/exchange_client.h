// ExchangeClient sends calls and watches on lasting streams of KeyValue.Exchange, one for each
// server. The calls of a short while share a message. It sometimes moves to a new stream, or breaks
// one.
//
// Threads: its executor, which runs the callbacks.
#ifndef RINGLEADER_TESTS_SIMULATION_KEY_VALUE_EXCHANGE_CLIENT_H_
#define RINGLEADER_TESTS_SIMULATION_KEY_VALUE_EXCHANGE_CLIENT_H_

#include <functional>
#include <map>
#include <memory>
#include <string>

#include "common/env/executor.h"
#include "common/env/random.h"
#include "common/net/network.h"
#include "ringleader/kv/v1/kv.pb.h"

namespace ringleader::simulation {

// Passes the events of a call to an executor.
class PostingHandler : public CallHandler {
 public:
  PostingHandler(Executor& executor, std::function<void(const std::string&)> take, Task ended)
      : executor_(executor), take_(std::move(take)), ended_(std::move(ended)) {}

  void OnMessage(std::string message) override {
    executor_.Post([take = take_, bytes = std::move(message)] { take(bytes); });
  }
  void OnEnd(const absl::Status& /*status*/) override { executor_.Post(std::move(ended_)); }

 private:
  Executor& executor_;
  const std::function<void(const std::string&)> take_;
  Task ended_;
};

class ExchangeClient {
 public:
  struct Callbacks {
    std::function<void(const std::string&)> take = nullptr;  // gets each message of a watch
    std::function<void(absl::StatusOr<std::string>)> done;
  };

  ExchangeClient(Network& network, Executor& executor, Random random)
      : network_(network), executor_(executor), random_(random) {}

  // The call is canceled after `timeout`.
  void Start(const std::string& server, const std::string& method, std::string request,
             Duration timeout, Callbacks callbacks);

 private:
  struct Stream {
    std::shared_ptr<Call> call;
    kv::v1::CallsRequest unsent;
    std::map<uint32_t, Callbacks> open;
    uint32_t calls = 0;
    bool takes_calls = true;
  };

  std::shared_ptr<Stream> StreamTo(const std::string& server);
  void SendSoon(const std::shared_ptr<Stream>& stream);
  static void Take(Stream& stream, const std::string& message);
  static void End(Stream& stream, uint32_t index, absl::StatusOr<std::string> result);

  Network& network_;
  Executor& executor_;
  Random random_;
  std::map<std::string, std::shared_ptr<Stream>> streams_;
};

}  // namespace ringleader::simulation

#endif  // RINGLEADER_TESTS_SIMULATION_KEY_VALUE_EXCHANGE_CLIENT_H_
