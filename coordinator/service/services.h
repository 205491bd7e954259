// The coordinator's gRPC services. One Service is what the Listener serves; it hands each call to
// who serves its method, by the method's path.
//
// What only the metadata leader may answer is answered NOT_LEADER elsewhere, with the leader's
// address if it is known; but the Cluster service's calls are passed on to it, so that a client
// needs to reach any one coordinator. leader_route.h chooses the way. Map subscriptions are served
// by every coordinator from what it has applied.
//
// Accept is called from the network's threads and posts; the rest runs on the control executor.
#ifndef RINGLEADER_COORDINATOR_SERVICE_SERVICES_H_
#define RINGLEADER_COORDINATOR_SERVICE_SERVICES_H_

#include <atomic>
#include <functional>
#include <map>
#include <memory>
#include <string>
#include <utility>
#include <vector>

#include "common/env/clock.h"
#include "common/env/executor.h"
#include "common/net/network.h"
#include "common/net/unary_client.h"
#include "common/net/unary_server.h"
#include "coordinator/bootstrap/formation.h"
#include "coordinator/control/director.h"
#include "coordinator/control/size_changes.h"
#include "coordinator/recovery/lost_metadata.h"
#include "coordinator/recovery/recovery.h"
#include "coordinator/service/cache_client_calls.h"
#include "coordinator/service/inspections.h"
#include "coordinator/service/node_copies.h"
#include "ringleader/coordinator/v1/regions.pb.h"
#include "ringleader/coordinator/v1/triggers.pb.h"

namespace ringleader::coordinator {

// Calls by the part of their path before the method's name: "/ringleader.coordinator.v1.Cluster/".
// Filled before the Listener exists.
class ServiceDispatch : public Service {
 public:
  // `service` outlives the Listener.
  void Add(const std::string& prefix, Service* service) { services_[prefix] = service; }
  absl::StatusOr<std::unique_ptr<CallHandler>> Accept(const IncomingCall& incoming) override;

 private:
  std::map<std::string, Service*> services_;
};

// A service that appears later than the Listener: the replication's lanes, which need the cluster's
// id. Until then its calls end with UNAVAILABLE and are tried again.
class LateService : public Service {
 public:
  void Set(Service* service) { service_.store(service); }
  absl::StatusOr<std::unique_ptr<CallHandler>> Accept(const IncomingCall& incoming) override;

 private:
  std::atomic<Service*> service_{nullptr};
};

// Hello and Rejoin.
class FormationService : public Service {
 public:
  // `missing`: why this coordinator does not serve, for whoever says Hello.
  FormationService(Executor& control, Formation& formation, Director& director, SizeChanges& sizes,
                   std::function<std::vector<std::string>()> missing)
      : control_(control),
        formation_(formation),
        director_(director),
        sizes_(sizes),
        missing_(std::move(missing)) {}
  absl::StatusOr<std::unique_ptr<CallHandler>> Accept(const IncomingCall& incoming) override;

 private:
  Executor& control_;
  Formation& formation_;
  Director& director_;
  SizeChanges& sizes_;
  const std::function<std::vector<std::string>()> missing_;
};

// Register and Attend, and their relays to the metadata leader.
class MembershipService : public Service {
 public:
  MembershipService(Executor& control, Director& director, LostMetadata& lost, Network& network,
                    bool encrypts = false)
      : control_(control),
        director_(director),
        lost_(lost),
        network_(network),
        encrypts_(encrypts) {}

  // Notes where the relayed calls go. The owner calls it on the control executor, several times a
  // second.
  void FollowLeader();
  absl::StatusOr<std::unique_ptr<CallHandler>> Accept(const IncomingCall& incoming) override;

 private:
  using Registered = std::function<void(const v1::RegisterResponse&)>;
  void Register(const v1::RegisterRequest& request, const Registered& done);
  absl::StatusOr<std::unique_ptr<CallHandler>> Relay(absl::string_view method,
                                                     const IncomingCall& incoming);
  v1::Outcome MayHaveAddress(const v1::RegisterRequest& request) const;
  // Returns the refusal of a new node that would store plain text in an encrypted cluster.
  std::optional<v1::RegisterResponse> CheckEncryption(const v1::RegisterRequest& request) const;

  Executor& control_;
  Director& director_;
  LostMetadata& lost_;
  Network& network_;
  const bool encrypts_;  // this coordinator does
  NodeCopies copies_{director_, network_, control_};
  Mutex mutex_;
  std::string leader_address_ ABSL_GUARDED_BY(mutex_);
};

// What a call's metadata says: that a coordinator has passed it on.
inline constexpr absl::string_view kPassedOnKey = "ringleader-passed-on";

// Watch, tables, administration.
class ClusterService : public Service {
 public:
  // Calls that are under way to the leader; further ones are answered NOT_LEADER.
  static constexpr size_t kPassedOnMax = 1000;
  // Of a caller that does not say.
  static constexpr Duration kPassOnTimeout = std::chrono::seconds(5);

  // Answers one of the backup calls, on any thread.
  using BackupHandler = std::function<void(const std::string& method, const v1::BackupRequest&,
                                           std::function<void(const v1::BackupResponse&)>)>;
  // Must be called on the control executor. Without a handler, backup calls get UNAVAILABLE.
  void SetBackupHandler(BackupHandler handler) { backups_ = std::move(handler); }
  // Likewise for the calls of the Triggers service.
  using TriggerHandler = std::function<void(const std::string& method, const v1::TriggerRequest&,
                                            std::function<void(const v1::TriggerResponse&)>)>;
  void SetTriggerHandler(TriggerHandler handler) { triggers_ = std::move(handler); }
  // Likewise for the calls of the Regions service.
  using RegionHandler = std::function<void(const std::string& method, const v1::RegionRequest&,
                                           std::function<void(const v1::RegionResponse&)>)>;
  void SetRegionHandler(RegionHandler handler) { regions_ = std::move(handler); }
  // Likewise for the function that returns the warnings of jobs, which Status calls.
  using JobWarnings = std::function<std::vector<std::string>()>;
  void SetJobWarnings(JobWarnings warnings) { job_warnings_ = std::move(warnings); }
  Director& director() { return director_; }
  Inspections& inspections() { return inspections_; }

  // All outlive it.
  ClusterService(Executor& control, Director& director, Clock& clock, UnaryClient& client,
                 Formation& formation, SizeChanges& sizes, LostMetadata& lost)
      : control_(control),
        director_(director),
        clock_(clock),
        client_(client),
        formation_(formation),
        sizes_(sizes),
        lost_(lost),
        recovery_(director, formation) {}
  absl::StatusOr<std::unique_ptr<CallHandler>> Accept(const IncomingCall& incoming) override;

  const Director& director() const { return director_; }

 private:
  template <typename Request, typename Response>
  using Handler = void (ClusterService::*)(const Request&, std::function<void(const Response&)>);
  template <typename Request, typename Response>
  UnaryServer Serve(Handler<Request, Response> handler);
  UnaryServer ServerOfMethod(absl::string_view method);
  UnaryServer ServerOfBackups(absl::string_view method);
  UnaryServer ServerOfTriggers(absl::string_view method);
  UnaryServer ServerOfRegions(absl::string_view method);
  UnaryServer ServerOfPath(absl::string_view path);
  void PassOn(const std::string& address, const std::string& method, std::shared_ptr<Call> call,
              std::string request, const CallOptions& options);

  using TableDone = std::function<void(const v1::TableResponse&)>;
  using AdminDone = std::function<void(const v1::AdminResponse&)>;
  void CreateTable(const v1::CreateTableRequest& request, TableDone done);
  void DescribeTable(const v1::TableRequest& request, TableDone done);
  void UpdateTable(const v1::UpdateTableRequest& request, TableDone done);
  void DeleteTable(const v1::TableRequest& request, TableDone done);
  void ListTables(const v1::ListTablesRequest& request,
                  std::function<void(const v1::ListTablesResponse&)> done);
  void ListStreams(const v1::ListStreamsRequest& request,
                   std::function<void(const v1::ListStreamsResponse&)> done);
  void DrainNode(const v1::NodeRequest& request, AdminDone done);
  void UndrainNode(const v1::NodeRequest& request, AdminDone done);
  void RemoveNode(const v1::NodeRequest& request, AdminDone done);
  void MovePartition(const v1::MovePartitionRequest& request, AdminDone done);
  void TransferPartition(const v1::TransferRequest& request, AdminDone done);
  void DiscardStream(const v1::DiscardStreamRequest& request, AdminDone done);
  void SplitPartition(const v1::SplitPartitionRequest& request, AdminDone done);
  void RaiseClusterVersion(const v1::RaiseVersionRequest& request, AdminDone done);
  void Recover(const v1::RecoverRequest& request, Recovery::Done done) {
    if (director_.members().identity().replica() == 0) return lost_.FoundGroup(request, done);
    if (lost_.NeedsRestore()) return lost_.Recover(request, done);
    recovery_.Recover(request, done);
  }
  void SetReplicas(const v1::SetReplicasRequest& request, AdminDone done) {
    sizes_.SetReplicas(request.replicas(), Answer(std::move(done)));
  }
  void AddCoordinator(const v1::CoordinatorRequest& request, AdminDone done) {
    sizes_.Add(request.address(), Answer(std::move(done)));
  }
  void RemoveCoordinator(const v1::CoordinatorRequest& request, AdminDone done) {
    sizes_.Remove(request, Answer(std::move(done)));
  }
  void ConfirmMove(const v1::ConfirmMoveRequest& request, AdminDone done);
  void Inspect(const v1::InspectRequest& request, Inspections::Done done);
  void Status(const v1::StatusRequest& request,
              std::function<void(const v1::StatusResponse&)> done);

  // Returns a function that passes the outcome of a command on to `done`.
  MetadataStore::Proposed Answer(AdminDone done) const;
  void ProposeAdmin(v1::Command command, AdminDone done);
  void ProposeTable(v1::Command command, TableDone done);
  // Runs `read` when the metadata here is as new as a linearizable read needs; `refuse` otherwise.
  void WhenCurrent(std::function<void()> read, std::function<void(const v1::Outcome&)> refuse);
  // Likewise, but also refuses while the cluster's tables may be on nodes that it has not heard.
  void WhenTablesAreKnown(std::function<void()> read,
                          const std::function<void(const v1::Outcome&)>& refuse);
  v1::Outcome OutcomeOf(const CommandOutcome& outcome) const;

  Executor& control_;
  Director& director_;
  Clock& clock_;
  UnaryClient& client_;
  Formation& formation_;
  SizeChanges& sizes_;
  LostMetadata& lost_;
  Recovery recovery_;
  Inspections inspections_{control_, director_, clock_, client_};
  CacheClientCalls cache_clients_{director_, client_};
  BackupHandler backups_;
  TriggerHandler triggers_;
  RegionHandler regions_;
  JobWarnings job_warnings_;
  size_t passed_on_ = 0;  // under way
};

}  // namespace ringleader::coordinator

#endif  // RINGLEADER_COORDINATOR_SERVICE_SERVICES_H_
