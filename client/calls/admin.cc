#include "client/calls/admin.h"

#include <algorithm>
#include <utility>

#include "absl/strings/match.h"
#include "absl/strings/str_cat.h"
#include "client/routing/coordinator_order.h"
#include "client/routing/map_watcher.h"
#include "common/base/check.h"
#include "common/net/cluster_mark.h"
#include "common/net/coordinator_calls.h"
#include "common/net/credential_keys.h"
#include "model/error_cause.h"

namespace ringleader::client {
namespace {

constexpr absl::string_view kService = "/ringleader.coordinator.v1.Cluster/";
constexpr Duration kAttemptTimeout = std::chrono::seconds(5);
constexpr Duration kRetryDelayMax = std::chrono::milliseconds(500);

}  // namespace

void Admin::CallUnary(absl::string_view address, absl::string_view method, std::string request,
                      Duration timeout, UnaryClient::Done done) {
  // For a coordinator that passes it on to the metadata leader.
  const int64_t ms = timeout / std::chrono::milliseconds(1);
  CallOptions options;
  options.timeout = timeout;
  options.connection = "map";
  options.metadata = {{std::string(kCallTimeoutKey), absl::StrCat(std::max<int64_t>(ms, 1))}};
  // An address that a cluster advertises may lead to another cluster from here, as through a
  // tunnel. A coordinator that is to be recovered does not know its cluster.
  const uint64_t cluster = router_.map().formation();
  if (cluster != 0 && std::ranges::count(router_.options().coordinators, address) == 0 &&
      !absl::EndsWith(method, "/Recover")) {
    options.metadata.emplace_back(kClusterMetadata, absl::StrCat(cluster));
  }
  calls_.Call(address, method, std::move(request), options, std::move(done));
}

struct Admin::Run {
  std::string method;
  std::string request;
  Duration deadline{0};
  Duration attempt_timeout{0};
  ReadOutcome read_outcome = nullptr;
  UnaryClient::Done done;
  bool is_read = false;
  std::string address;
  std::string redirected_to;
  int redirections = 0;
  bool is_ambiguous = false;  // an attempt was not answered, or may have been carried out
  absl::Status last;
  bool is_answered = false;   // `last` is the metadata leader's own refusal
  bool met_follower = false;  // a coordinator has answered that it does not lead

  // Returns the reason why the call has not succeeded before its deadline.
  std::string TimeoutText() const {
    if (is_answered) return std::string(last.message());
    return absl::StrCat(met_follower
                            ? "no metadata leader answered in time. Check that a majority of the "
                              "coordinators is running and reachable. The last attempt ended with: "
                            : "no coordinator answered in time: ",
                        last.message());
  }
};

void Admin::Start(absl::string_view name, std::string request, Duration timeout,
                  ReadOutcome read_outcome, UnaryClient::Done done) {
  auto run = std::make_shared<Run>();
  run->method = absl::StrCat(name.substr(0, 1) == "/" ? "" : kService, name);  // or a full path
  const CoordinatorCall* const call = FindCoordinatorCall(name);
  run->is_read = call != nullptr && call->only_reads();
  run->request = std::move(request);
  run->deadline = router_.Now() + timeout;
  // A coordinator that is silent must not take all of a short question's time.
  const bool is_quick = call != nullptr && call->effect == CoordinatorCall::kReads;
  run->attempt_timeout = is_quick ? std::min(kAttemptTimeout, timeout / 3) : kAttemptTimeout;
  run->read_outcome = read_outcome;
  run->done = std::move(done);
  Attempt(std::move(run));
}

void Admin::Attempt(std::shared_ptr<Run> run) {
  const Duration left = run->deadline - router_.Now();
  if (left <= Duration(0)) {
    const ErrorKind kind =
        run->is_ambiguous && !run->is_read ? ErrorKind::kUnknownOutcome : ErrorKind::kUnavailable;
    return run->done(MakeError(kind, run->TimeoutText()));
  }
  const auto& named = router_.options().coordinators;
  const auto& known = router_.map().coordinators();
  if (named.empty() && known.empty()) {
    return Retry(std::move(run), MakeError(ErrorKind::kUnavailable, "no coordinator is known yet"));
  }
  run->address = !run->redirected_to.empty() ? std::exchange(run->redirected_to, {})
                                             : CoordinatorAfter(coordinator_, named, known);
  std::string request = run->request;
  CallUnary(run->address, run->method, std::move(request), std::min(left, run->attempt_timeout),
            [this, run](absl::StatusOr<std::string> answer) { Answered(run, std::move(answer)); });
}

void Admin::Answered(std::shared_ptr<Run> run, absl::StatusOr<std::string> answer) {
  if (IsRefusal(answer.status())) {
    const bool is_open = run->is_ambiguous && !run->is_read;
    return run->done(MakeError(is_open ? ErrorKind::kUnknownOutcome : ErrorKind::kPermissionDenied,
                               answer.status().message()));
  }
  if (!answer.ok()) {
    const absl::Status why =
        MakeError(ErrorKind::kUnavailable, CoordinatorTrouble(run->address, answer.status()));
    run->is_ambiguous = true;
    return Retry(std::move(run), why);
  }
  const auto outcome = run->read_outcome(*answer);
  if (!outcome.ok()) return run->done(MakeError(ErrorKind::kInternal, outcome.status().message()));
  run->is_ambiguous |= outcome->may_have_happened();
  const bool is_elsewhere = outcome->error() == coordinator::v1::ERROR_NOT_LEADER;
  if (!is_elsewhere && outcome->error() != coordinator::v1::ERROR_UNAVAILABLE) {
    if (absl::Status status = StatusOf(*outcome); !status.ok()) {
      if (const auto cause = static_cast<model::ErrorCause>(outcome->cause());
          cause != model::ErrorCause::kOther) {
        return run->done(model::WithCause(cause, std::move(status)));
      }
      return run->done(
          !run->is_ambiguous || run->is_read
              ? status
              : MakeError(KindOf(status), absl::StrCat(status.message(),
                                                       " (an earlier attempt, whose "
                                                       "outcome is unknown, may have done this)")));
    }
    return run->done(std::move(answer));
  }
  run->met_follower |= is_elsewhere;
  // To the leader at once, but only once: two that point at each other get a pause.
  if (is_elsewhere && !outcome->leader_address().empty() && run->redirections++ % 2 == 0) {
    run->redirected_to = outcome->leader_address();
    return Attempt(std::move(run));
  }
  if (!is_elsewhere) {
    run->last = StatusOf(*outcome);
    run->is_answered = true;
  }
  Retry(std::move(run), StatusOf(*outcome));
}

void Admin::Retry(std::shared_ptr<Run> run, const absl::Status& why) {
  if (!run->is_answered) run->last = why;  // the last attempt is often cut off, and says less
  ++coordinator_;
  const auto delay = Duration(random_.Between(kRetryDelayMax.count() / 10, kRetryDelayMax.count()));
  executor_.PostAfter(delay, [this, run = std::move(run)] { Attempt(run); });
}

TableQuestion AskMetadataLeader(Admin& admin) {
  return [&admin](const std::string& name, Duration timeout, TableAnswer answer) {
    coordinator::v1::TableRequest request;
    request.set_name(name);
    admin.Call<coordinator::v1::TableResponse>(
        "DescribeTable", request, timeout,
        [answer = std::move(answer)](
            const absl::StatusOr<coordinator::v1::TableResponse>& response) mutable {
          if (response.ok()) {
            const bool is_active = response->table().state() == coordinator::v1::TABLE_STATE_ACTIVE;
            return answer(is_active ? data::v1::ERROR_NONE : data::v1::ERROR_TABLE_IN_USE);
          }
          // The permission is needed only for a table that exists.
          if (KindOf(response.status()) == ErrorKind::kPermissionDenied) {
            return answer(data::v1::ERROR_NONE);
          }
          if (KindOf(response.status()) != ErrorKind::kNotFound) {
            return answer(response.status());
          }
          answer(data::v1::ERROR_TABLE_NOT_FOUND);
        });
  };
}

}  // namespace ringleader::client
