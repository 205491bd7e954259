// The Cluster service: the map, tables, administration.
#include <algorithm>
#include <utility>
#include <vector>

#include "absl/strings/numbers.h"
#include "absl/strings/str_cat.h"
#include "absl/strings/strip.h"
#include "client/calls/admin.h"
#include "common/net/coordinator_calls.h"
#include "common/net/unary_server.h"
#include "coordinator/control/leader_route.h"
#include "coordinator/control/opening.h"
#include "coordinator/control/relocation.h"
#include "coordinator/health/node_removal.h"
#include "coordinator/metadata/backup_methods.h"
#include "coordinator/metadata/region_methods.h"
#include "coordinator/metadata/server_labels.h"
#include "coordinator/metadata/table_definition.h"
#include "coordinator/metadata/trigger_methods.h"
#include "coordinator/service/services.h"
#include "model/encryption_query.h"
#include "model/large_items.h"

namespace ringleader::coordinator {
namespace {

constexpr absl::string_view kPrefix = "/ringleader.coordinator.v1.Cluster/";
constexpr uint32_t kListDefault = 100;
constexpr uint32_t kListMax = 1000;
// Exceeds every valid update, and keeps invalid ones of any size out of the log.
constexpr size_t kUpdateTableBytesMax = 256 << 10;

// Posts the watcher's wish once, and its end.
class WatchHandler : public CallHandler {
 public:
  WatchHandler(Executor& control, Director& director, std::shared_ptr<Call> call)
      : control_(control), director_(director), call_(std::move(call)) {}

  void OnMessage(std::string message) override {
    v1::WatchRequest request;
    if (!request.ParseFromString(message) || std::exchange(asked_, true)) {
      call_->Finish(absl::InvalidArgumentError("one request is expected"));
      return;
    }
    control_.Post([&director = director_, call = call_, number = number_, request] {
      *number = director.NewAttendance();
      director.Watch(*number, call, request);
    });
  }
  void OnEnd(const absl::Status&) override {
    control_.Post([&director = director_, number = number_] { director.WatchEnded(*number); });
  }

 private:
  Executor& control_;
  Director& director_;
  const std::shared_ptr<Call> call_;
  const std::shared_ptr<uint64_t> number_ = std::make_shared<uint64_t>(0);
  bool asked_ = false;
};

v1::AdminResponse Refusal(v1::Error error, const std::string& message) {
  v1::AdminResponse response;
  response.mutable_outcome()->set_error(error);
  response.mutable_outcome()->set_message(message);
  return response;
}

// Returns the refusal of a call that this coordinator must neither answer nor pass on.
std::optional<v1::AdminResponse> RefusalOfState(Director& director, absl::string_view path) {
  const MetadataStore& store = director.store();
  const absl::string_view method = path.substr(path.rfind('/') + 1);
  if (method == "Recover") return std::nullopt;
  if (!store.suspension().empty()) return Refusal(v1::ERROR_UNAVAILABLE, store.suspension());
  if (!store.is_settled()) {
    return Refusal(v1::ERROR_UNAVAILABLE, "this coordinator does not serve, because " +
                                              UnsettledReason(director.members()));
  }
  if (store.leads() && store.is_outdated() && method != "Status" && method != "RemoveNode" &&
      method != "RemoveCoordinator")
    return Refusal(v1::ERROR_UNAVAILABLE, OutdatedReason(store));
  const bool needs_jobs =
      IsBackupMethod(method) || IsTriggerMethod(method) || IsRegionMethod(method);
  const std::string moved = needs_jobs && store.leads() ? UnconfirmedMove(store.metadata()) : "";
  if (moved.empty()) return std::nullopt;
  return Refusal(v1::ERROR_INVALID, moved);
}

}  // namespace

// --- Who answers --------------------------------------------------------------------------------

template <typename Request, typename Response>
UnaryServer ClusterService::Serve(Handler<Request, Response> handler) {
  return ServerOf<Request, Response>(
      [this, handler](const Request& request, std::function<void(const Response&)> done) {
        (this->*handler)(request, std::move(done));
      });
}

UnaryServer ClusterService::ServerOfMethod(absl::string_view method) {
  if (method == "CreateTable") return Serve(&ClusterService::CreateTable);
  if (method == "DescribeTable") return Serve(&ClusterService::DescribeTable);
  if (method == "UpdateTable") return Serve(&ClusterService::UpdateTable);
  if (method == "DeleteTable") return Serve(&ClusterService::DeleteTable);
  if (method == "ListTables") return Serve(&ClusterService::ListTables);
  if (method == "ListStreams") return Serve(&ClusterService::ListStreams);
  if (method == "DrainNode") return Serve(&ClusterService::DrainNode);
  if (method == "UndrainNode") return Serve(&ClusterService::UndrainNode);
  if (method == "RemoveNode") return Serve(&ClusterService::RemoveNode);
  if (method == "MovePartition") return Serve(&ClusterService::MovePartition);
  if (method == "TransferPartition") return Serve(&ClusterService::TransferPartition);
  if (method == "DiscardStream") return Serve(&ClusterService::DiscardStream);
  if (method == "SplitPartition") return Serve(&ClusterService::SplitPartition);
  if (method == "RaiseClusterVersion") return Serve(&ClusterService::RaiseClusterVersion);
  if (method == "SetReplicas") return Serve(&ClusterService::SetReplicas);
  if (method == "AddCoordinator") return Serve(&ClusterService::AddCoordinator);
  if (method == "RemoveCoordinator") return Serve(&ClusterService::RemoveCoordinator);
  if (method == "Recover") return Serve(&ClusterService::Recover);
  if (method == "ConfirmMove") return Serve(&ClusterService::ConfirmMove);
  if (method == "Status") return Serve(&ClusterService::Status);
  return ServerOfBackups(method);
}

UnaryServer ClusterService::ServerOfBackups(absl::string_view method) {
  if (!IsBackupMethod(method)) return nullptr;
  return ServerOf<v1::BackupRequest, v1::BackupResponse>(
      [this, name = std::string(method)](const v1::BackupRequest& request,
                                         std::function<void(const v1::BackupResponse&)> done) {
        if (director_.store().leads() && backups_) return backups_(name, request, std::move(done));
        v1::BackupResponse refused;
        *refused.mutable_outcome() =
            OutcomeOf({director_.store().leads() ? v1::ERROR_UNAVAILABLE : v1::ERROR_NOT_LEADER,
                       "this coordinator does not run backups at the moment"});
        done(refused);
      });
}

UnaryServer ClusterService::ServerOfTriggers(absl::string_view method) {
  if (!IsTriggerMethod(method)) return nullptr;
  return ServerOf<v1::TriggerRequest, v1::TriggerResponse>(
      [this, name = std::string(method)](const v1::TriggerRequest& request,
                                         std::function<void(const v1::TriggerResponse&)> done) {
        if (director_.store().leads() && triggers_)
          return triggers_(name, request, std::move(done));
        v1::TriggerResponse refused;
        *refused.mutable_outcome() =
            OutcomeOf({director_.store().leads() ? v1::ERROR_UNAVAILABLE : v1::ERROR_NOT_LEADER,
                       "this coordinator does not run triggers at the moment"});
        done(refused);
      });
}

UnaryServer ClusterService::ServerOfRegions(absl::string_view method) {
  if (!IsRegionMethod(method)) return nullptr;
  return ServerOf<v1::RegionRequest, v1::RegionResponse>(
      [this, name = std::string(method)](const v1::RegionRequest& request,
                                         std::function<void(const v1::RegionResponse&)> done) {
        if (director_.store().leads() && regions_) return regions_(name, request, std::move(done));
        v1::RegionResponse refused;
        *refused.mutable_outcome() =
            OutcomeOf({director_.store().leads() ? v1::ERROR_UNAVAILABLE : v1::ERROR_NOT_LEADER,
                       "this coordinator does not run replication at the moment"});
        done(refused);
      });
}

UnaryServer ClusterService::ServerOfPath(absl::string_view path) {
  if (path == kInspectMethod) return Serve(&ClusterService::Inspect);
  if (UnaryServer server = cache_clients_.ServerOfPath(path)) return server;
  if (absl::ConsumePrefix(&path, kTriggersPrefix)) return ServerOfTriggers(path);
  if (absl::ConsumePrefix(&path, kRegionsPrefix)) return ServerOfRegions(path);
  return absl::ConsumePrefix(&path, kPrefix) ? ServerOfMethod(path) : nullptr;
}

absl::StatusOr<std::unique_ptr<CallHandler>> ClusterService::Accept(const IncomingCall& incoming) {
  if (incoming.method == absl::StrCat(kPrefix, "Watch")) {
    return std::make_unique<WatchHandler>(control_, director_, incoming.call);
  }
  UnaryServer serve = ServerOfPath(incoming.method);
  if (serve == nullptr)
    return absl::UnimplementedError(absl::StrCat("no method ", incoming.method));
  bool was_passed_on = false;
  Duration timeout = kPassOnTimeout;
  for (const auto& [key, value] : incoming.metadata) {
    if (key == kPassedOnKey) was_passed_on = true;
    int64_t ms = 0;
    if (key == client::kCallTimeoutKey && absl::SimpleAtoi(value, &ms) && ms > 0) {
      timeout = std::min<Duration>(std::chrono::milliseconds(ms), kPassOnTimeout);
    }
  }
  return NewUnaryHandler(
      control_, incoming.call,
      [this, serve = std::move(serve), hop = HopOf(incoming, was_passed_on), timeout,
       path = std::string(incoming.method)](std::shared_ptr<Call> call, std::string request) {
        if (const auto refusal = RefusalOfState(director_, path)) {
          // Every response has its outcome in the same field.
          call->Send(refusal->SerializeAsString());
          return call->Finish(absl::OkStatus());
        }
        std::optional<LeaderRoute> route = RouteToLeader(director_, hop);
        if (!route.has_value() || passed_on_ >= kPassedOnMax)
          return serve(std::move(call), std::move(request));
        route->metadata.emplace_back(kPassedOnKey, "1");
        PassOn(route->address, path, std::move(call), std::move(request),
               {.metadata = route->metadata, .timeout = timeout});
      });
}

// No answer is told as such: the leader may have carried it out.
void ClusterService::PassOn(const std::string& address, const std::string& method,
                            std::shared_ptr<Call> call, std::string request,
                            const CallOptions& options) {
  ++passed_on_;
  client_.Call(
      address, method, std::move(request), options,
      [this, call = std::move(call), address](absl::StatusOr<std::string> answer) {
        --passed_on_;
        if (!answer.ok()) {
          call->Finish(absl::UnavailableError(absl::StrCat(
              "the metadata leader, by way of ", address, ": ", answer.status().message())));
          return;
        }
        call->Send(*std::move(answer));
        call->Finish(absl::OkStatus());
      });
}

v1::Outcome ClusterService::OutcomeOf(const CommandOutcome& outcome) const {
  v1::Outcome response;
  response.set_error(outcome.error);
  response.set_message(outcome.message);
  response.set_may_have_happened(outcome.may_have_happened);
  if (outcome.error == v1::ERROR_NOT_LEADER) {
    response.set_leader_address(director_.leader_address());
  }
  return response;
}

void ClusterService::WhenCurrent(std::function<void()> read,
                                 std::function<void(const v1::Outcome&)> refuse) {
  if (!director_.store().leads()) {
    return refuse(OutcomeOf({v1::ERROR_NOT_LEADER, "not the metadata leader"}));
  }
  director_.store().ReadBarrier(
      [this, read = std::move(read), refuse = std::move(refuse)](const absl::Status& status) {
        if (!status.ok()) {
          return refuse(OutcomeOf({v1::ERROR_UNAVAILABLE, std::string(status.message())}));
        }
        read();
      });
}

// Coordinators that have lost their directories form a new cluster before the first node calls.
void ClusterService::WhenTablesAreKnown(std::function<void()> read,
                                        const std::function<void(const v1::Outcome&)>& refuse) {
  WhenCurrent(
      [this, read = std::move(read), refuse] {
        const Metadata& metadata = director_.store().metadata();
        if (!metadata.nodes().empty() || metadata.has_had_tables()) return read();
        refuse(
            OutcomeOf({v1::ERROR_UNAVAILABLE,
                       "no node has registered yet, so the tables are unknown. Start the nodes"}));
      },
      refuse);
}

// --- Tables -------------------------------------------------------------------------------------

namespace {

v1::TableResponse RefusedTable(const v1::Outcome& outcome) {
  v1::TableResponse response;
  *response.mutable_outcome() = outcome;
  return response;
}

// Returns the response of an earlier attempt of the call, if that has succeeded.
std::optional<v1::TableResponse> RepeatedResponse(const v1::TableCall& call, absl::string_view name,
                                                  const Metadata& metadata) {
  const v1::Table* const earlier = metadata.table_receipts().Find(call, name);
  if (earlier == nullptr) return std::nullopt;
  v1::TableResponse response;
  *response.mutable_table() = *earlier;
  response.set_version(metadata.version());
  response.set_repeated(true);
  return response;
}

}  // namespace

void ClusterService::ProposeTable(v1::Command command, TableDone done) {
  command.set_time_ms(clock_.WallMicros() / 1000);
  auto respond = [this, done, call = command.table_call(),
                  name = command.has_create_table()
                             ? command.create_table().name()
                             : command.delete_table()](const CommandOutcome& outcome) {
    const Metadata& metadata = director_.store().metadata();
    v1::TableResponse response =
        RepeatedResponse(call, name, metadata).value_or(v1::TableResponse());
    *response.mutable_outcome() = OutcomeOf(outcome);
    const auto found = metadata.tables().find(outcome.id);
    if (found != metadata.tables().end()) {
      if (!response.has_table()) *response.mutable_table() = found->second.table();
      const std::vector<v1::Statistics> statistics = director_.StatisticsOf(response.table());
      response.mutable_statistics()->Add(statistics.begin(), statistics.end());
    }
    response.set_encryption(director_.encryption());
    response.set_version(metadata.version());
    done(response);
  };
  director_.store().Propose(std::move(command), std::move(respond));
}

void ClusterService::CreateTable(const v1::CreateTableRequest& request, TableDone done) {
  v1::Command command;
  v1::AddTable& added = *command.mutable_create_table();
  added.set_name(request.name());
  *added.mutable_schema() = WithoutAssignedFields(request.schema());
  absl::Status valid = ValidateTableDefinition(added.name(), added.schema());
  valid.Update(ValidateTableSettings(request.settings()));
  if (!valid.ok()) {
    return done(RefusedTable(OutcomeOf({v1::ERROR_INVALID, std::string(valid.message())})));
  }
  added.set_created_ms(clock_.WallMicros() / 1000);
  added.set_deletion_protection(request.deletion_protection());
  added.set_settings(request.settings());
  added.set_restore(request.restore());
  added.set_request_id(request.request_id());
  if (request.has_call()) *command.mutable_table_call() = request.call();
  ProposeTable(std::move(command), std::move(done));
}

void ClusterService::UpdateTable(const v1::UpdateTableRequest& request, TableDone done) {
  if (const size_t bytes = request.ByteSizeLong(); bytes > kUpdateTableBytesMax) {
    return done(RefusedTable(OutcomeOf(
        {v1::ERROR_INVALID, absl::StrCat("the table update has ", bytes, " bytes; at most ",
                                         kUpdateTableBytesMax, " are allowed")})));
  }
  v1::Command command;
  *command.mutable_update_table() = request;
  command.mutable_update_table()->clear_fence_restore();  // only the job runner may set it
  command.mutable_update_table()->clear_replication();
  ProposeTable(std::move(command), std::move(done));
}

// A table of another id that has the name by now is not meant. Nor is the next one that gets it
// while this is under way: a table that is being deleted needs no command, whose name may be
// another's by the time that it is applied, and others keep theirs until there was one.
void ClusterService::DeleteTable(const v1::TableRequest& request, TableDone done) {
  const auto remove = [this, request, done] {
    const MetadataStore& store = director_.store();
    if (const auto repeated = RepeatedResponse(request.call(), request.name(), store.metadata()))
      return done(*repeated);
    const v1::TableRecord* const named = store.metadata().FindTable(request.name());
    v1::TableResponse response;
    response.set_version(store.metadata().version());
    if (request.id() != 0 && (named == nullptr || named->table().id() != request.id())) {
      response.mutable_table()->set_id(request.id());
      return done(response);
    }
    if (named != nullptr && named->table().state() == v1::TABLE_STATE_DELETING) {
      *response.mutable_table() = named->table();
      return done(response);
    }
    v1::Command command;
    command.set_delete_table(request.name());
    if (request.has_call()) *command.mutable_table_call() = request.call();
    ProposeTable(std::move(command), done);
  };
  WhenTablesAreKnown(remove, [done](const v1::Outcome& outcome) { done(RefusedTable(outcome)); });
}

void ClusterService::DescribeTable(const v1::TableRequest& request, TableDone done) {
  WhenTablesAreKnown(
      [this, name = request.name(), call = request.call(), done] {
        const Metadata& metadata = director_.store().metadata();
        if (const auto repeated = RepeatedResponse(call, name, metadata)) return done(*repeated);
        v1::TableResponse response;
        if (const v1::TableRecord* record = metadata.FindTable(name)) {
          *response.mutable_table() = record->table();
          response.set_encryption(director_.encryption());
          const std::vector<v1::Statistics> statistics = director_.StatisticsOf(record->table());
          response.mutable_statistics()->Add(statistics.begin(), statistics.end());
        } else if (name == model::kEncryptionQuery && !director_.observations().empty()) {
          response.set_encryption(director_.encryption());
        } else {
          response.mutable_outcome()->set_error(v1::ERROR_NOT_FOUND);
          response.mutable_outcome()->set_message(
              absl::StrCat("Requested resource not found: Table: ", name, " not found"));
        }
        done(response);
      },
      [done](const v1::Outcome& outcome) { done(RefusedTable(outcome)); });
}

void ClusterService::ListTables(const v1::ListTablesRequest& request,
                                std::function<void(const v1::ListTablesResponse&)> done) {
  WhenTablesAreKnown(
      [this, request, done] {
        std::vector<std::string> names;
        for (const auto& [id, record] : director_.store().metadata().tables()) {
          if (model::IsReservedTable(record.table().name())) continue;
          if (record.table().name() > request.start_after()) names.push_back(record.table().name());
        }
        std::sort(names.begin(), names.end());
        const size_t limit =
            std::min(request.limit() == 0 ? kListDefault : request.limit(), kListMax);
        v1::ListTablesResponse response;
        response.set_more(names.size() > limit);
        names.resize(std::min(names.size(), limit));
        for (const std::string& name : names) response.add_names(name);
        done(response);
      },
      [done](const v1::Outcome& outcome) {
        v1::ListTablesResponse response;
        *response.mutable_outcome() = outcome;
        done(response);
      });
}

void ClusterService::ListStreams(const v1::ListStreamsRequest& request,
                                 std::function<void(const v1::ListStreamsResponse&)> done) {
  WhenTablesAreKnown(
      [this, name = request.table_name(), done] {
        const std::vector<v1::Stream> streams =
            director_.store().metadata().streams().List(name, clock_.WallMicros() / 1000);
        v1::ListStreamsResponse response;
        response.mutable_streams()->Add(streams.begin(), streams.end());
        response.set_map_version(director_.store().metadata().version());
        response.set_newest_shard_ms(director_.store().metadata().shard_clock().newest_ms());
        done(response);
      },
      [done](const v1::Outcome& outcome) {
        v1::ListStreamsResponse response;
        *response.mutable_outcome() = outcome;
        done(response);
      });
}

// --- Administration -----------------------------------------------------------------------------

MetadataStore::Proposed ClusterService::Answer(AdminDone done) const {
  return [this, done = std::move(done)](const CommandOutcome& outcome) {
    v1::AdminResponse response;
    *response.mutable_outcome() = OutcomeOf(outcome);
    done(response);
  };
}

void ClusterService::ProposeAdmin(v1::Command command, AdminDone done) {
  director_.store().Propose(std::move(command), Answer(std::move(done)));
}

void ClusterService::DrainNode(const v1::NodeRequest& request, AdminDone done) {
  v1::Command command;
  command.mutable_set_node_state()->set_node(request.node());
  command.mutable_set_node_state()->set_from(v1::NODE_STATE_UP);
  command.mutable_set_node_state()->set_to(v1::NODE_STATE_DRAINING);
  ProposeAdmin(std::move(command), std::move(done));
}

void ClusterService::UndrainNode(const v1::NodeRequest& request, AdminDone done) {
  v1::Command command;
  command.mutable_set_node_state()->set_node(request.node());
  command.mutable_set_node_state()->set_from(v1::NODE_STATE_DRAINING);
  command.mutable_set_node_state()->set_to(v1::NODE_STATE_UP);
  ProposeAdmin(std::move(command), std::move(done));
}

// A node that is there has to be drained first; one that is gone for good need not be, unless its
// replicas are needed to copy from.
void ClusterService::RemoveNode(const v1::NodeRequest& request, AdminDone done) {
  const Metadata& metadata = director_.store().metadata();
  const v1::NodeRecord* node = metadata.FindNode(request.node());
  v1::Command command;
  command.mutable_set_node_state()->set_node(request.node());
  command.mutable_set_node_state()->set_to(v1::NODE_STATE_REMOVED);
  if (director_.store().leads() && node != nullptr) {
    command.mutable_set_node_state()->set_from(node->node().state());
    if (director_.store().is_outdated()) {
      const CommandOutcome allowed = CheckOutdatedRemoval(director_, request, clock_.Now());
      return allowed.ok() ? ProposeAdmin(std::move(command), std::move(done))
                          : done(Refusal(allowed.error, allowed.message));
    }
    size_t replicas = 0;
    for (const auto& [id, record] : metadata.partitions()) {
      for (const v1::Replica& replica : record.wish()) replicas += replica.node() == request.node();
      replicas += record.has_move() && record.move().add_node() == request.node();
    }
    if (replicas > 0 && node->node().alive()) {
      return done(Refusal(v1::ERROR_IN_USE,
                          absl::StrCat(NodeLabel(metadata, request.node()), " has ", replicas,
                                       " replicas: drain it, and wait until it has none")));
    }
    if (!request.force() && node->node().state() != v1::NODE_STATE_REMOVED) {
      const absl::Status kept = KeepsMajorities(metadata, director_.observations(), request.node());
      if (absl::IsUnavailable(kept)) {
        return done(Refusal(v1::ERROR_IN_USE, std::string(kept.message())));
      }
      if (!kept.ok()) {
        return done(Refusal(
            v1::ERROR_IN_USE,
            absl::StrCat("without ", NodeLabel(metadata, request.node()), " ", kept.message(),
                         ". Restart the unresponsive nodes, or use --force and "
                         "lose the data that only they hold")));
      }
    }
  }
  ProposeAdmin(std::move(command), std::move(done));
}

void ClusterService::MovePartition(const v1::MovePartitionRequest& request, AdminDone done) {
  const auto& partitions = director_.store().metadata().partitions();
  const auto found = partitions.find(request.partition());
  v1::Command command;
  command.mutable_plan_move()->set_partition(request.partition());
  if (director_.store().leads() && found != partitions.end()) {
    const v1::PartitionRecord& record = found->second;
    if (request.epoch() != 0 && request.epoch() != record.partition().epoch()) {
      return done(Refusal(v1::ERROR_CONFLICT,
                          absl::StrCat("the partition's epoch is ", record.partition().epoch())));
    }
    if (request.from_node() == request.to_node()) {
      return done(Refusal(v1::ERROR_INVALID, "from and to are the same node"));
    }
    // The metadata would take a missing side for a change of the number of replicas.
    const auto is_source = [&](const v1::Replica& each) {
      return each.node() == request.from_node();
    };
    if (request.to_node() == 0)
      return done(Refusal(v1::ERROR_INVALID, "the new replica's node takes no replicas"));
    if (const v1::MoveRecord& move = record.move(); move.remove_node() == request.from_node() &&
                                                    move.add_node() == request.to_node() &&
                                                    !move.aborting())
      return done(v1::AdminResponse());
    if (!record.has_move() && std::none_of(record.wish().begin(), record.wish().end(), is_source)) {
      return done(
          Refusal(v1::ERROR_NOT_FOUND,
                  absl::StrCat("no such replica: partition ", request.partition(), " is not on ",
                               NodeLabel(director_.store().metadata(), request.from_node()),
                               "; `ringctl partition list` shows its nodes")));
    }
    command.mutable_plan_move()->set_expected_plan_version(record.plan_version());
    for (const v1::Replica& replica : record.wish()) {
      if (replica.node() == request.from_node()) {
        command.mutable_plan_move()->set_remove_replica(replica.id());
      }
    }
  }
  command.mutable_plan_move()->set_add_node(request.to_node());
  command.mutable_plan_move()->set_reason(kOperatorsMove);
  ProposeAdmin(std::move(command), std::move(done));
}

void ClusterService::TransferPartition(const v1::TransferRequest& request, AdminDone done) {
  if (!director_.store().leads()) {
    v1::AdminResponse response;
    *response.mutable_outcome() = OutcomeOf({v1::ERROR_NOT_LEADER, "not the metadata leader"});
    return done(response);
  }
  const absl::Status status = director_.OrderTransfer(request.partition(), request.to_node());
  if (status.ok()) return done(v1::AdminResponse());
  done(Refusal(absl::IsNotFound(status) ? v1::ERROR_NOT_FOUND : v1::ERROR_UNAVAILABLE,
               std::string(status.message())));
}

void ClusterService::SplitPartition(const v1::SplitPartitionRequest& request, AdminDone done) {
  CommandOutcome outcome{v1::ERROR_NOT_LEADER, "not the metadata leader"};
  if (director_.store().leads()) {
    const absl::Status status = director_.RequestSplit(request);
    outcome = {status.ok() ? v1::ERROR_NONE : v1::ERROR_UNAVAILABLE, std::string(status.message())};
    if (absl::IsNotFound(status)) outcome.error = v1::ERROR_NOT_FOUND;
    if (absl::IsInvalidArgument(status)) outcome.error = v1::ERROR_INVALID;
  }
  v1::AdminResponse response;
  *response.mutable_outcome() = OutcomeOf(outcome);
  done(response);
}

void ClusterService::DiscardStream(const v1::DiscardStreamRequest& request, AdminDone done) {
  v1::Command command;
  command.set_discard_stream(request.stream());
  ProposeAdmin(std::move(command), std::move(done));
}

void ClusterService::RaiseClusterVersion(const v1::RaiseVersionRequest& request, AdminDone done) {
  const Metadata& metadata = director_.store().metadata();
  v1::Command command;
  command.set_time_ms(clock_.WallMicros() / 1000);
  command.mutable_raise_version()->set_from(metadata.cluster_version());
  command.mutable_raise_version()->set_to(request.version() != 0 ? request.version()
                                                                 : metadata.NewestKnownVersion());
  ProposeAdmin(std::move(command), std::move(done));
}

void ClusterService::ConfirmMove(const v1::ConfirmMoveRequest& /*request*/, AdminDone done) {
  coordinator::ConfirmMove(director_.store(), formation_, Answer(std::move(done)));
}

void ClusterService::Inspect(const v1::InspectRequest& request, Inspections::Done done) {
  if (director_.store().leads()) return inspections_.Start(request, std::move(done));
  v1::InspectResponse refused;
  *refused.mutable_outcome() = OutcomeOf({v1::ERROR_NOT_LEADER, "not the metadata leader"});
  done(refused);
}

void ClusterService::Status(const v1::StatusRequest& request,
                            std::function<void(const v1::StatusResponse&)> done) {
  const auto describe = [this, done, with_round_trips = request.with_round_trips()] {
    v1::StatusResponse status = director_.DescribeHealth(with_round_trips);
    if (job_warnings_) {
      for (std::string& warning : job_warnings_()) status.add_warnings(std::move(warning));
    }
    done(status);
  };
  WhenCurrent(describe, [done](const v1::Outcome& outcome) {
    v1::StatusResponse response;
    *response.mutable_outcome() = outcome;
    done(response);
  });
}

}  // namespace ringleader::coordinator
