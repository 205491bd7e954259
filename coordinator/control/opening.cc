#include "coordinator/control/opening.h"

#include <utility>

#include "absl/strings/str_cat.h"
#include "absl/strings/str_join.h"
#include "common/base/logging.h"
#include "coordinator/metadata/server_labels.h"

namespace ringleader::coordinator {
namespace {

// A new leader greets the other coordinators first, which may still run an older release.
constexpr int kTicksBeforeOpening = 5;
// A node that is refused registers again several times a second.
constexpr Duration kRegistersWithin = std::chrono::seconds(3);

}  // namespace

void Opening::Maintain() {
  const auto replica = store_.replica();
  is_current_ =
      std::exchange(has_replica_caught_up_, replica != nullptr && replica->view().has_caught_up);
  led_ticks_ = store_.leads() && store_.is_outdated() ? led_ticks_ + 1 : 0;
  if (led_ticks_ < kTicksBeforeOpening || is_raising_ || !store_.suspension().empty() ||
      !store_.metadata().WhoCannotRun(store_.oldest_version()).empty())
    return;
  v1::Command command;
  command.set_time_ms(clock_.WallMicros() / 1000);
  command.mutable_raise_version()->set_from(store_.metadata().cluster_version());
  command.mutable_raise_version()->set_to(store_.oldest_version());
  is_raising_ = true;
  store_.Propose(std::move(command), [this](const CommandOutcome& outcome) {
    is_raising_ = false;
    if (!outcome.ok()) return;
    LogInfo("every server runs a new release, so the cluster opens at version ", outcome.id);
    director_.ForgetNodes();  // their time to report begins now
  });
}

absl::Status Opening::CheckPeer(const v1::HelloResponse& said) const {
  const bool is_older = VersionsOf(said.versions()).oldest < store_.oldest_version();
  const bool is_ours = said.plan().formation() == director_.members().identity().plan().formation();
  if (!is_older || !is_ours || !store_.is_outdated() || !(is_current_ || store_.leads()))
    return absl::OkStatus();
  return absl::FailedPreconditionError(OldClusterAdvice(store_.oldest_version()));
}

std::string OutdatedReason(const MetadataStore& store) {
  std::string reason =
      absl::StrCat("the cluster is at version ", store.metadata().cluster_version(),
                   ", and opens once all of its servers have started with this release");
  const std::vector<std::string> awaited = store.metadata().WhoCannotRun(store.oldest_version());
  if (awaited.empty()) return reason;
  return absl::StrCat(reason, ": ", absl::StrJoin(awaited, "; "),
                      ". Remove a lost node with `ringctl node remove`, and start a lost "
                      "coordinator with an empty directory");
}

CommandOutcome CheckOutdatedRemoval(Director& director, const v1::NodeRequest& request,
                                    const Instant& now) {
  const Metadata& metadata = director.store().metadata();
  const auto runs = [&](uint64_t node) {
    const auto seen = director.observations().find(node);
    return seen != director.observations().end() && seen->second.heard != Instant() &&
           WaiterElapsed(seen->second.heard, now) < kRegistersWithin;
  };
  const std::string label = NodeLabel(metadata, request.node());
  if (runs(request.node()))
    return {v1::ERROR_IN_USE, label + " still runs. Restart it with this release, or stop it"};
  for (const auto& [id, record] : metadata.partitions()) {
    size_t voters = 0, running = 0;
    bool has_node = false;
    for (const v1::Replica& replica : record.partition().replicas()) {
      has_node |= replica.node() == request.node();
      voters += replica.voter();
      running += replica.voter() && runs(replica.node());
    }
    if (!has_node || running > voters / 2 || request.force()) continue;
    return {v1::ERROR_IN_USE,
            absl::StrCat("without ", label, " partition ", id, " would have ", running, " of its ",
                         voters, " voters. Start the other nodes, or use --force and lose the ",
                         "data that only they hold")};
  }
  return {};
}

}  // namespace ringleader::coordinator
