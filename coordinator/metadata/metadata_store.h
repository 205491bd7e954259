// The metadata as a coordinator's own executor sees it: a copy that follows the replicated state
// machine command by command, proposals with their outcomes, and reads that are linearizable.
//
// Threads: the observer's methods are called on the apply executor and post; everything else
// belongs to the control executor.
#ifndef RINGLEADER_COORDINATOR_METADATA_METADATA_STORE_H_
#define RINGLEADER_COORDINATOR_METADATA_METADATA_STORE_H_

#include <functional>
#include <map>
#include <memory>
#include <string>
#include <utility>
#include <vector>

#include "common/env/executor.h"
#include "coordinator/metadata/metadata.h"
#include "coordinator/metadata/metadata_machine.h"
#include "replication/runtime/runtime.h"

namespace ringleader::coordinator {

class MetadataStore : public MetadataObserver {
 public:
  using Proposed = std::function<void(const CommandOutcome&)>;
  using Read = std::function<void(const absl::Status&)>;

  // Proposals without an outcome at once; more are refused.
  static constexpr size_t kWaitingMax = 4096;

  // The executor and what `on_leadership` uses outlive it.
  MetadataStore(Executor& control, uint32_t oldest_version)
      : control_(control), oldest_version_(oldest_version) {}

  // Called on the control executor, before the replica opens. `runtime` may be set to null again.
  void Attach(replication::Runtime* runtime) { runtime_ = runtime; }
  void OnLeadership(std::function<void(bool leads)> told) {
    on_leadership_.push_back(std::move(told));
  }
  // `told` runs after the map has changed.
  void OnMapChange(std::function<void()> told) { on_map_change_ = std::move(told); }
  // `told` gets each command that raises the revision, and the revision before it.
  using Revised = std::function<void(uint64_t before, const std::string& command)>;
  void OnRevision(Revised told) { on_revision_ = std::move(told); }

  const Metadata& metadata() const { return metadata_; }
  // This coordinator's replica leads and has applied its own first entry.
  bool leads() const { return term_ != 0; }
  // Returns the term in which this coordinator leads, or 0.
  replication::Term leading_term() const { return term_; }
  // The coordinator that leads as far as this one knows, by its number; 0: unknown.
  uint64_t leader() const;
  std::shared_ptr<replication::Replica> replica() const;
  // Returns null before Attach.
  replication::Runtime* runtime() const { return runtime_; }
  // What metadata() shows is kept up with the others: this coordinator leads, or its replica is
  // open, is in touch with the leader, and its log takes writes.
  bool follows(const Instant& now) const;

  // While `why` is not empty, the metadata is known not to describe the cluster. The coordinator
  // then runs no jobs and refuses calls with that text.
  void Suspend(std::string why) { suspension_ = std::move(why); }
  const std::string& suspension() const { return suspension_; }

  // False while the metadata may hold the addresses of this cluster's original
  // (control/relocation.h). The coordinator then passes none of them on, and calls none.
  bool is_settled() const { return is_settled_; }
  void set_settled(bool is_settled) { is_settled_ = is_settled; }
  // True until Relocation has judged a directory that may be a copy. No job runs meanwhile.
  bool may_be_copied() const { return may_be_copied_; }
  void set_may_be_copied(bool may_be_copied) { may_be_copied_ = may_be_copied; }

  // Returns the oldest cluster version that this build runs.
  uint32_t oldest_version() const { return oldest_version_; }
  // Returns true while the cluster is below that version (control/opening.h). Propose then refuses
  // all commands but those that open or repair it.
  bool is_outdated() const {
    return metadata_.formed() && metadata_.cluster_version() < oldest_version_;
  }

  // The outcome when it is applied here. NOT_LEADER and UNAVAILABLE before that: an UNAVAILABLE
  // command may still be applied later.
  void Propose(v1::Command command, Proposed done);
  // OK once metadata() holds every command whose outcome anybody was told before this call.
  void ReadBarrier(Read done);

  void OnOpened(std::shared_ptr<const Metadata> metadata) override;
  void OnApplied(std::vector<replication::Entry> entries) override;
  void OnLeadershipBegan(replication::Term term) override;
  void OnLeadershipEnded(replication::Term term) override;

 private:
  struct Waiting {
    replication::Term term = 0;
    Proposed done;
  };

  void Follow(const replication::Entry& entry);
  void DropWaiting();

  Executor& control_;
  const uint32_t oldest_version_;
  replication::Runtime* runtime_ = nullptr;
  std::vector<std::function<void(bool)>> on_leadership_;
  std::function<void()> on_map_change_;
  Revised on_revision_;
  Metadata metadata_;
  std::string suspension_;
  bool is_settled_ = true;
  bool may_be_copied_ = false;
  replication::Term term_ = 0;  // in which it leads
  size_t proposing_ = 0;        // on their way to the log
  std::map<replication::Index, Waiting> waiting_;
};

}  // namespace ringleader::coordinator

#endif  // RINGLEADER_COORDINATOR_METADATA_METADATA_STORE_H_
