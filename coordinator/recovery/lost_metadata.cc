#include "coordinator/recovery/lost_metadata.h"

#include <utility>

#include "absl/algorithm/container.h"
#include "absl/strings/str_cat.h"
#include "common/base/check.h"
#include "common/base/logging.h"
#include "common/base/status.h"
#include "common/probes/mutants.h"
#include "coordinator/metadata/former_addresses.h"
#include "coordinator/metadata/replay_gates.h"
#include "coordinator/recovery/recovery.h"

namespace ringleader::coordinator {
namespace {

// A node may wait for several dead coordinators between two attempts.
constexpr Duration kRefusedRemembered = std::chrono::seconds(40);
constexpr Duration kOfferAgainAfter = std::chrono::seconds(10);
constexpr size_t kRestorePartBytes = 1 << 20;

constexpr absl::string_view kBehindAdvice =
    "the coordinators have started from an old copy of their directory: the nodes know newer "
    "metadata. Start the current coordinators, or run `ringctl recover` if they are lost";
constexpr absl::string_view kForeignAdvice =
    "the coordinators have no data, and their nodes belong to another cluster. If that cluster has "
    "lost all of its coordinators, run `ringctl recover`";

}  // namespace

LostMetadata::LostMetadata(Director& director, Formation& formation, Clock& clock, CopyKeys keys,
                           Duration nodes_wait)
    : director_(director),
      store_(director.store()),
      formation_(formation),
      clock_(clock),
      keys_(std::move(keys)),
      nodes_wait_(nodes_wait) {
  store_.OnLeadership([this](bool) { Clear(); });
}

void LostMetadata::Clear() {
  refused_.clear();
  offer_ = {};
  is_behind_ = false;
  store_.Suspend("");
}

void LostMetadata::Maintain() {
  const Instant now = clock_.Now();
  const Metadata& metadata = store_.metadata();
  std::erase_if(refused_, [&](const auto& each) {
    const bool is_foreign = each.second.formation != metadata.plan().formation();
    return WaiterElapsed(each.second.heard, now) >= kRefusedRemembered ||
           (is_foreign && !metadata.partitions().empty());
  });
  if (is_behind_) return;
  if (refused_.empty()) return Clear();
  store_.Suspend(std::string(metadata.partitions().empty() ? kForeignAdvice : ""));
}

void LostMetadata::Check(const v1::RegisterRequest& request, const Checked& done) {
  const Metadata& metadata = store_.metadata();
  formation_.NodeCalled(request.address(), request.formation());
  if (!store_.leads() || !metadata.formed()) return done(std::nullopt);
  if (awaits_restore_ && request.formation() == 0 && metadata.partitions().empty()) {
    v1::RegisterResponse response;
    response.mutable_outcome()->set_error(v1::ERROR_UNAVAILABLE);
    response.mutable_outcome()->set_message(
        "new nodes can join after `ringctl recover` has finished");
    return done(response);
  }
  if (request.formation() != 0 && request.formation() != metadata.plan().formation()) {
    const bool is_empty = metadata.partitions().empty() && !is_behind_;
    return is_empty ? done(Refuse(request)) : done(std::nullopt);
  }
  if (is_behind_) {
    v1::RegisterResponse refusal = Refuse(request);
    refusal.set_may_be_old_copy(metadata.Includes(request.copy().stamp()) &&
                                !MUTANT("old-copy-keeps-serving"));
    return done(refusal);
  }
  if (metadata.Includes(request.copy().stamp())) return done(std::nullopt);
  // A deposed leader is behind its nodes too, but does not pass the barrier.
  store_.ReadBarrier([this, request, done](const absl::Status& status) {
    if (status.ok() && store_.leads() && !store_.metadata().Includes(request.copy().stamp()))
      return done(Refuse(request));
    v1::RegisterResponse response;
    response.mutable_outcome()->set_error(v1::ERROR_UNAVAILABLE);
    response.mutable_outcome()->set_message("the metadata's leadership is changing");
    done(response);
  });
}

// A stamp alone suspends nothing in a cluster that serves: only an authentic copy does.
v1::RegisterResponse LostMetadata::Refuse(const v1::RegisterRequest& request) {
  const uint64_t own = store_.metadata().plan().formation();
  const bool is_foreign = request.formation() != 0 && request.formation() != own;
  v1::RegisterResponse response;
  v1::Outcome& outcome = *response.mutable_outcome();
  outcome.set_error(v1::ERROR_CONFLICT);
  outcome.set_message(std::string(kBehindAdvice));
  if (is_foreign) {
    outcome.set_message(absl::StrCat(
        "this node belongs to another cluster: its data is of cluster ", request.formation(),
        ", and this is cluster ", own, ". If all coordinators were lost, run `ringctl recover`"));
  }
  if (request.formation() == 0 ||
      (refused_.size() >= kNodesMax && !refused_.contains(request.incarnation()))) {
    return response;
  }
  if (refused_.empty()) first_refused_ = clock_.Now();
  RefusedNode& node = refused_[request.incarnation()];
  const uint64_t revision = request.copy().stamp().revision();
  if (std::exchange(node.revision, revision) != revision) node.trouble.clear();
  // The operator may have corrected access.keys meanwhile.
  const bool may_offer =
      node.trouble.empty() || WaiterElapsed(node.offered, clock_.Now()) >= kOfferAgainAfter;
  node.formation = request.formation();
  node.address = request.address();
  node.heard = clock_.Now();
  // The offer of a cluster whose nodes have gone must not keep out the copies of another.
  const bool is_offer_current = absl::c_any_of(
      refused_, [this](const auto& each) { return each.second.formation == offer_.formation; });
  if (!is_offer_current && !is_behind_) offer_ = {};
  const bool is_wanted = may_offer && revision > offer_.revision &&
                         (offer_.formation == 0 || offer_.formation == node.formation);
  if (is_wanted && request.copy().contents().empty()) {
    response.set_wants_copy(true);
  } else if (is_wanted) {
    node.trouble = std::string(TakeCopy(request).message());
    node.offered = clock_.Now();
  }
  if (!node.trouble.empty())
    absl::StrAppend(outcome.mutable_message(), ". Its copy is unusable: ", node.trouble);
  Maintain();
  return response;
}

absl::Status LostMetadata::TakeCopy(const v1::RegisterRequest& request) {
  const v1::MetadataCopy& copy = request.copy();
  ASSIGN_OR_RETURN(std::string bytes, OpenCopy(copy, keys_));
  v1::CopyContents contents;
  if (!contents.ParseFromString(bytes) ||
      contents.image().plan().formation() != request.formation() ||
      static_cast<size_t>(copy.coordinators_size()) > kMembersMax ||
      !Metadata::FromImage(contents.image()).ok()) {
    return absl::DataLossError("it is malformed");
  }
  for (const auto& [id, record] : store_.metadata().coordinators()) {
    if (record.has_versions() && contents.image().cluster_version() > record.versions().newest())
      return absl::FailedPreconditionError("its cluster version needs a newer release");
  }
  offer_ = {request.formation(),
            copy.stamp().revision(),
            std::make_shared<const std::string>(std::move(bytes)),
            {copy.coordinators().begin(), copy.coordinators().end()}};
  if (request.formation() != store_.metadata().plan().formation() ||
      std::exchange(is_behind_, true))
    return absl::OkStatus();
  LogError(kBehindAdvice);
  store_.Suspend(std::string(kBehindAdvice));
  director_.ForgetNodes();
  return absl::OkStatus();
}

absl::StatusOr<v1::MetadataRestore> LostMetadata::Plan() const {
  std::string trouble = "nodes keep one from cluster version 7 on";
  for (const auto& [incarnation, node] : refused_) {
    if (node.formation != refused_.begin()->second.formation) {
      return absl::FailedPreconditionError(absl::StrCat("nodes of the clusters ", node.formation,
                                                        " and ", refused_.begin()->second.formation,
                                                        " use these coordinators; stop one kind"));
    }
    if (!node.trouble.empty()) trouble = node.trouble;
    if (node.trouble.empty() && node.revision > offer_.revision)
      return absl::UnavailableError("a node is still sending its copy of the metadata");
  }
  v1::CopyContents contents;
  if (offer_.contents == nullptr || !contents.ParseFromString(*offer_.contents))
    return absl::FailedPreconditionError("no node has a usable copy of the metadata: " + trouble);
  const v1::MetadataImage& image = contents.image();
  v1::MetadataRestore plan;
  plan.set_formation(offer_.formation);
  plan.set_revision(offer_.revision);
  plan.set_time_ms(contents.time_ms());
  plan.set_tables(image.tables_size());
  plan.set_partitions(image.partitions_size());
  plan.set_access_records(image.access().records_size());
  for (const v1::NodeRecord& record : image.nodes()) {
    if (record.node().state() == v1::NODE_STATE_REMOVED) continue;
    const auto heard = refused_.find(record.incarnation());
    if (heard == refused_.end() || heard->second.revision > offer_.revision)
      plan.add_missing_nodes(record.node().address());
  }
  if (!plan.missing_nodes().empty() && WaiterElapsed(first_refused_, clock_.Now()) < nodes_wait_) {
    return absl::UnavailableError(
        absl::StrCat("the node at ", plan.missing_nodes(0),
                     " has not answered yet; try again in a few seconds"));
  }
  return plan;
}

absl::Status LostMetadata::CheckOldCoordinators(const Greetings& greetings) const {
  for (const auto& [address, said] : greetings) {
    const auto is_ours = [incarnation = said.incarnation()](const auto& each) {
      return each.second.incarnation() == incarnation;
    };
    if (!said.has_log() || !said.missing().empty() ||
        absl::c_any_of(store_.metadata().coordinators(), is_ours)) {
      continue;
    }
    return absl::FailedPreconditionError(absl::StrCat(
        "the coordinator at ", address,
        " still serves. To rejoin it, empty this coordinator's directory and name it in "
        "--coordinators or --join"));
  }
  return absl::OkStatus();
}

// The nodes may be copies, so a node that has not called from its recorded address is not called
// there (control/relocation.h).
absl::StatusOr<std::shared_ptr<const std::string>> LostMetadata::ContentsToRestore() const {
  v1::CopyContents contents;
  CHECK(contents.ParseFromString(*offer_.contents));
  const Metadata& own = store_.metadata();
  const bool is_raised = offer_.formation != own.plan().formation() &&
                         contents.image().cluster_version() < own.cluster_version() &&
                         !HasFeature(own.cluster_version(), replay::kKeptVersion);
  if (is_raised) {
    return absl::FailedPreconditionError(
        "upgrade all coordinators first, and start them with empty directories");
  }
  for (v1::NodeRecord& record : *contents.mutable_image()->mutable_nodes()) {
    v1::Node& node = *record.mutable_node();
    const auto heard = refused_.find(record.incarnation());
    if (heard != refused_.end() && heard->second.address == node.address()) continue;
    node.set_address(MarkedAsFormer(node.address()));
    node.clear_admin_address();
    node.set_alive(false);
  }
  return std::make_shared<const std::string>(contents.SerializeAsString());
}

bool LostMetadata::NeedsRestore() const {
  return !store_.suspension().empty() ||
         (awaits_restore_ && store_.metadata().partitions().empty());
}

void LostMetadata::Recover(const v1::RecoverRequest& request, const Recovered& done) {
  // The group of FoundGroup has not yet elected itself, or no node has called since.
  if (store_.suspension().empty()) {
    return done(RecoveryRefused(
        v1::ERROR_UNAVAILABLE,
        "no node has offered its copy of the metadata yet; try again in a few seconds"));
  }
  formation_.GreetAll(offer_.coordinators, [this, request, done](const Greetings& greetings) {
    const absl::Status alone = CheckOldCoordinators(greetings);
    const absl::StatusOr<v1::MetadataRestore> plan = alone.ok() ? Plan() : alone;
    if (!plan.ok()) {
      const bool may_pass = absl::IsUnavailable(plan.status());
      return done(RecoveryRefused(may_pass ? v1::ERROR_UNAVAILABLE : v1::ERROR_INVALID,
                                  plan.status().message()));
    }
    v1::RecoverResponse response;
    *response.mutable_restore() = *plan;
    response.set_fingerprint(FingerprintOf(response));
    if (request.confirm().empty()) return done(response);
    if (request.confirm() != response.fingerprint()) return done(PlanHasChanged());
    const auto contents = ContentsToRestore();
    if (!contents.ok())
      return done(RecoveryRefused(v1::ERROR_VERSION, contents.status().message()));
    if (std::exchange(is_restoring_, true))
      return done(RecoveryRefused(v1::ERROR_UNAVAILABLE, "the recovery is under way"));
    response.set_started(true);
    ProposeFrom(0, *contents, [this, response, done](const CommandOutcome& outcome) {
      is_restoring_ = false;
      if (!outcome.ok()) return done(RecoveryRefused(outcome.error, outcome.message));
      LogWarning("the metadata of cluster ", response.restore().formation(), " is restored");
      Clear();
      director_.ForgetNodes();
      done(response);
    });
  });
}

void LostMetadata::FoundGroup(const v1::RecoverRequest& request, const Recovered& done) {
  const std::vector<std::string> listed = formation_.members().listed();
  formation_.GreetAll(listed, [this, request, done, listed](const Greetings& greetings) {
    const auto refuse = [&done](const std::string& why) {
      done(RecoveryRefused(v1::ERROR_UNAVAILABLE, "this coordinator has no metadata, and " + why));
    };
    if (formation_.members().identity().replica() != 0) return refuse("has just joined a cluster");
    for (const std::string& address : listed) {
      if (!greetings.contains(address))
        return refuse(
            address +
            " does not answer. Start it. If it is lost, restart this process without its address");
      if (greetings.at(address).formed())
        return refuse(address + " has some. Run `ringctl recover` there");
    }
    if (formation_.node_formation() == 0)
      return refuse("no node with data. Run `ringctl recover` at a process that has one");
    v1::RecoverResponse response;
    response.set_founds_group(true);
    response.set_fingerprint(FingerprintOf(response));
    if (request.confirm().empty()) return done(response);
    if (request.confirm() != response.fingerprint()) return done(PlanHasChanged());
    awaits_restore_ = true;
    formation_.FoundForRestore();
    response.set_started(true);
    done(response);
  });
}

void LostMetadata::ProposeFrom(size_t offset, const std::shared_ptr<const std::string>& contents,
                               const MetadataStore::Proposed& done) {
  const size_t end = offset + kRestorePartBytes;
  v1::Command command;
  v1::RestoreMetadata& restore = *command.mutable_restore_metadata();
  restore.set_offset(offset);
  restore.set_part(contents->substr(offset, kRestorePartBytes));
  restore.set_last(end >= contents->size());
  store_.Propose(std::move(command), [this, end, contents, done](const CommandOutcome& outcome) {
    if (!outcome.ok() || end >= contents->size()) return done(outcome);
    ProposeFrom(end, contents, done);
  });
}

}  // namespace ringleader::coordinator
