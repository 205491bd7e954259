// Listens with a function in the place of a Service.
#ifndef RINGLEADER_COMMON_NET_FUNCTION_LISTENER_H_
#define RINGLEADER_COMMON_NET_FUNCTION_LISTENER_H_

#include <functional>
#include <memory>
#include <utility>

#include "common/base/status.h"
#include "common/net/network.h"

namespace ringleader {

class FunctionListener final : public Listener, private Service {
 public:
  using Accepted = absl::StatusOr<std::unique_ptr<CallHandler>>;
  // It has the contract of Service::Accept.
  using Function = std::function<Accepted(const IncomingCall&)>;

  // Has the errors of Network::Listen.
  static absl::StatusOr<std::unique_ptr<Listener>> Open(Network& network, absl::string_view address,
                                                        Function accept) {
    std::unique_ptr<FunctionListener> opened(new FunctionListener(std::move(accept)));
    ASSIGN_OR_RETURN(opened->listener_, network.Listen(address, opened.get()));
    return std::unique_ptr<Listener>(std::move(opened));
  }
  // Calls may arrive until the inner listener is gone.
  ~FunctionListener() override { listener_ = nullptr; }

  int port() const override { return listener_->port(); }

 private:
  explicit FunctionListener(Function accept) : accept_(std::move(accept)) {}
  Accepted Accept(const IncomingCall& incoming) override { return accept_(incoming); }

  const Function accept_;
  std::unique_ptr<Listener> listener_;
};

}  // namespace ringleader

#endif  // RINGLEADER_COMMON_NET_FUNCTION_LISTENER_H_
