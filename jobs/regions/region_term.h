// RegionTerm holds what replication needs during one term of metadata leadership: the region's
// stored records, and the clients of the other regions. Nothing else writes those records during
// the term, so it reads them once and then follows its own commits.
//
// Threads: the service's executor, on which the callbacks run too. Destruction drops them.
#ifndef RINGLEADER_JOBS_REGIONS_REGION_TERM_H_
#define RINGLEADER_JOBS_REGIONS_REGION_TERM_H_

#include <functional>
#include <map>
#include <memory>
#include <string>

#include "client/routing/router.h"
#include "jobs/regions/peer_client.h"
#include "jobs/runner/metadata_port.h"
#include "jobs/triggers/mailbox.h"
#include "jobs/triggers/stream_watcher.h"

namespace ringleader::regions {

// The simulator shortens these.
struct RegionLimits {
  Duration tick = std::chrono::milliseconds(250);
  Duration checkpoint_period = std::chrono::seconds(1);
  Duration exchange_period = std::chrono::seconds(5);  // while no member changes
  Duration forget_period = std::chrono::hours(6);      // between the passes over tombstones
  Duration alarm_after = std::chrono::seconds(60);
  uint32_t batch_records = 2048;
};

// The parts of the service, which outlive every term.
struct RegionParts {
  const RegionLimits& limits;
  Executor& executor;
  std::shared_ptr<triggers::Mailbox> mailbox;
  client::Router& router;
  triggers::StreamWatcher& watcher;
  backup::MetadataPort& metadata;
  const PeerDialer& dial;
};

class RegionTerm : public std::enable_shared_from_this<RegionTerm> {
 public:
  using ViewDone = std::function<void(const absl::StatusOr<backup::ClusterView>&)>;
  using ChangeDone = std::function<void(const absl::StatusOr<v1::Table>&)>;

  RegionTerm(RegionParts parts, backup::Fence fence) : parts_(std::move(parts)), fence_(fence) {}

  // Takes the stored records. Returns DATA_LOSS if one cannot be read.
  absl::Status Load(const backup::ClusterView& view);
  bool is_loaded() const { return formation_ != 0; }

  void Read(backup::ViewQuery query, ViewDone done);
  // Errors are INVALID_ARGUMENT, or UNAVAILABLE if a repetition may succeed.
  void Commit(v1::ChangeJobs change, ChangeDone done);
  // These add a record to a change. Null removes it.
  void SetName(const std::string& name, v1::ChangeJobs& change) const;
  void SetPeer(const std::string& name, const v1::RegionPeer* peer, v1::ChangeJobs& change) const;
  void SetLinks(const std::string& table, const v1::ReplicaLinks* links,
                v1::ChangeJobs& change) const;

  // Calls another region, which `request` names.
  void CallPeer(absl::string_view method, v1::RegionRequest request, Duration timeout,
                PeerClient::Done done);

  const RegionParts& parts() const { return parts_; }
  uint64_t formation() const { return formation_; }
  // Returns the region's stored name, or an empty one.
  const std::string& name() const { return name_; }
  const std::map<std::string, v1::RegionPeer>& peers() const { return peers_; }
  // Rises whenever a client is replaced, which drops the callbacks of its calls.
  uint64_t peers_revision() const { return peers_revision_; }
  const std::map<std::string, v1::ReplicaLinks>& links() const { return links_; }
  // Returns no links if the stored ones belong to an earlier table of that name.
  v1::ReplicaLinks LinksOf(const v1::Table& table) const;

 private:
  absl::Status Take(const v1::JobRecord& record, uint64_t revision);
  void AddRecord(const std::string& key, std::string value, v1::ChangeJobs& change) const;

  const RegionParts parts_;
  const backup::Fence fence_;
  uint64_t formation_ = 0;
  std::string name_;
  std::map<std::string, uint64_t> revisions_;  // by key
  std::map<std::string, v1::RegionPeer> peers_;
  std::map<std::string, std::unique_ptr<PeerClient>> clients_;
  uint64_t peers_revision_ = 0;
  std::map<std::string, v1::ReplicaLinks> links_;  // by table name
};

}  // namespace ringleader::regions

#endif  // RINGLEADER_JOBS_REGIONS_REGION_TERM_H_
