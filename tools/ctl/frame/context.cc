#include "ctl/frame/context.h"

#include <iostream>

#include "absl/strings/str_cat.h"
#include "ctl/frame/output.h"

namespace ringleader::ctl {
namespace {

absl::StatusOr<std::unique_ptr<client::Connection>> OpenConnection(const Context& context,
                                                                   bool needs_ticket) {
  ClientOptions options{.coordinators = context.coordinators};
  options.timeout = std::chrono::milliseconds(context.timeout_ms);
  options.credentials = context.credentials;
  if (context.route == "direct") options.route = RoutePolicy::kDirect;
  if (context.route == "coordinators") options.route = RoutePolicy::kCoordinators;
  ASSIGN_OR_RETURN(auto network,
                   client::OpenClientNetwork(
                       options, context.identity, /*owns_process=*/true,
                       needs_ticket ? std::optional<Duration>(options.timeout) : std::nullopt));
  return std::make_unique<client::Connection>(client::RouterOptionsOf(options), std::move(network),
                                              SystemThreads(), SystemClock(),
                                              Random(SystemEntropy()));
}

}  // namespace

void Context::Report(absl::string_view kind, absl::string_view message) const {
  std::cerr << (is_json() ? ErrorJson(kind, message) : absl::StrCat(message, "\n"));
}

void Context::Warn(absl::string_view message) const {
  Report("warning", absl::StrCat("warning: ", message));
}

// Only the wait for a ticket can fail.
std::unique_ptr<client::Connection> Context::Connect() const {
  return OpenConnection(*this, /*needs_ticket=*/false).value();
}

absl::StatusOr<std::unique_ptr<client::Connection>> Context::ConnectToData() const {
  ASSIGN_OR_RETURN(auto connection, OpenConnection(*this, /*needs_ticket=*/true));
  const absl::Status status = connection->AwaitMap(std::chrono::milliseconds(timeout_ms));
  if (!status.ok()) {
    return MakeError(KindOf(status),
                     absl::StrCat(status.message(),
                                  " (--coordinators or RING_COORDINATORS selects the cluster; "
                                  "`ringctl health` lists its problems)"));
  }
  return connection;
}

}  // namespace ringleader::ctl
