#include "jobs/triggers/trigger_service.h"

#include <utility>
#include <vector>

#include "absl/strings/str_cat.h"
#include "access/identity/catalog.h"
#include "common/base/logging.h"
#include "common/net/coordinator_calls.h"
#include "jobs/runner/record_keys.h"
#include "jobs/runner/recoveries.h"
#include "jobs/triggers/dead_letters.h"
#include "jobs/triggers/definition.h"
#include "jobs/triggers/delivery.h"
#include "jobs/triggers/owner.h"
#include "jobs/triggers/positions.h"
#include "jobs/triggers/target_kinds.h"
#include "model/item_codec.h"

namespace ringleader::triggers {
namespace {

constexpr Duration kCheckpointPeriod = std::chrono::seconds(1);
constexpr size_t kTriggersMax = 128;
constexpr size_t kOperationsMax = 64;

absl::StatusOr<const v1::Table*> TableInView(const jobs::ClusterView& view,
                                             const std::string& name) {
  for (const v1::Table& table : view.tables) {
    if (table.name() == name && table.state() != v1::TABLE_STATE_DELETING) return &table;
  }
  return absl::NotFoundError("there is no table " + name);
}

// Returns the table's current stream. It must have the label, unless that is empty.
absl::StatusOr<v1::Stream> StreamOfTable(const v1::Table& table, const std::string& label) {
  const v1::StreamSetting& setting = table.schema().stream();
  if (setting.view() == v1::STREAM_VIEW_NONE) {
    return absl::InvalidArgumentError(
        absl::StrCat("table ", table.name(), " has no stream; enable one with `ringctl table ",
                     "update ", table.name(), " --stream new-and-old-images`"));
  }
  v1::Stream stream;
  stream.set_id(setting.id());
  stream.set_table_id(table.id());
  stream.set_table_name(table.name());
  stream.set_view(setting.view());
  stream.set_created_ms(setting.created_ms());
  if (label.empty() || access::StreamResource(CatalogStream(stream)).path.ends_with("/" + label))
    return stream;
  return absl::InvalidArgumentError(
      absl::StrCat("the stream ", label, " is not the current stream of table ", table.name()));
}

v1::TriggerResponse AnswerWith(Trigger& trigger) {
  v1::TriggerResponse response;
  *response.add_triggers() = trigger.Describe();
  return response;
}

// Returns the settings whose change makes the calls in progress pointless.
std::string CallSettingsOf(const v1::TriggerDefinition& trigger) {
  return absl::StrCat(trigger.url(), " ", trigger.function(), " ", trigger.kinesis_stream(), " ",
                      trigger.timeout_s());
}

void CollectTriggers(const std::vector<v1::TriggerInfo>& triggers, MetricSink& sink) {
  for (const v1::TriggerInfo& info : triggers) {
    const MetricLabels labels = {{"trigger", info.definition().name()}};
    if (info.has_lag_ms()) {
      sink.Gauge("ringleader_trigger_lag_seconds", "Age of the oldest record that waits.",
                 static_cast<double>(info.lag_ms()) / 1000, labels);
    }
    sink.Counter("ringleader_trigger_records_total", "Records that the target has accepted.",
                 static_cast<double>(info.progress().delivered()), labels);
    sink.Counter("ringleader_trigger_errors_total", "Calls of the target that have failed.",
                 static_cast<double>(info.progress().errors()), labels);
    sink.Counter("ringleader_trigger_discarded_records_total", "Records that were given up.",
                 static_cast<double>(info.progress().discarded()), labels);
    sink.Counter("ringleader_trigger_gaps_total", "Times that records expired before delivery.",
                 static_cast<double>(info.progress().gaps()), labels);
  }
}

}  // namespace

jobs::Kind TriggerKind(const TriggerOptions& options) {
  const auto supervise = [options](jobs::Term term) {
    return std::make_unique<TriggerService>(options, std::move(term));
  };
  const auto start = [targets = options.targets](
                         const jobs::WorkContext& context,
                         const auto& assignment) -> std::unique_ptr<jobs::Work> {
    v1::DeliveryDefinition part;
    v1::TriggerProgress progress;
    if (!part.ParseFromString(assignment.definition()) ||
        !progress.ParseFromString(assignment.state()))
      return nullptr;
    return std::make_unique<Delivery>(context, *targets, part, std::move(progress));
  };
  return {TriggerService::kKind, supervise, start};
}

TriggerService::TriggerService(TriggerOptions options, jobs::Term term)
    : options_(std::move(options)), term_(std::move(term)) {
  scope_.Spawn(SaveAll());
  scope_.Spawn(SuperviseAll());
}

// A cluster without triggers has no timer.
async::Task<> TriggerService::SuperviseAll() {
  while (true) {
    while (triggers_.empty()) co_await changed_.Wait();
    co_await term_.runtime.Sleep(kCheckpointPeriod);
    if (!has_epochs_) continue;
    for (auto& each : triggers_) {
      each.second.Supervise(options_.authorizer, region_);
      each.second.DivideAbove(options_.busy_records_per_s);
    }
    Publish();
  }
}

async::Task<> TriggerService::SaveAll() {
  while (true) {
    co_await turn_.Acquire();
    const absl::Status saved = co_await Checkpoint();
    turn_.Release();
    const bool is_shown = !triggers_.empty() || absl::IsDataLoss(saved);
    const std::string error = is_shown ? model::Readable(saved.message()) : "";
    if (std::exchange(error_, error) != error) Publish();
    while (saved.ok() && triggers_.empty()) co_await changed_.Wait();
    co_await term_.runtime.Sleep(kCheckpointPeriod);
  }
}

async::Task<absl::Status> TriggerService::Checkpoint() {
  const absl::StatusOr<View> view = co_await Begin(v1::TriggerDefinition::default_instance());
  CO_RETURN_IF_ERROR(view.status());
  v1::ChangeJobs change;
  std::vector<Trigger*> changed;
  for (auto& each : triggers_) {
    if (each.second.AddCheckpoint(change)) changed.push_back(&each.second);
  }
  if (changed.empty()) co_return absl::OkStatus();
  const absl::StatusOr<jobs::ChangeResult> result = co_await term_.Commit(std::move(change));
  for (Trigger* const trigger : changed) trigger->TakeCheckpoint(result);
  co_return result.status();
}

async::Task<absl::StatusOr<jobs::ClusterView>> TriggerService::Begin(
    const v1::TriggerDefinition& named) {
  const jobs::ViewQuery query{.table = named.table(),
                              .all_tables = !named.dead_letter_table().empty(),
                              .partitions = true,
                              .records = true,
                              .key_prefix = "trigger"};
  CO_ASSIGN_OR_RETURN(View view, co_await term_.Read(query));
  region_ = view.region.empty() ? options_.region : view.region;
  for (const v1::JobRecord& record : view.records)
    CO_RETURN_IF_ERROR(Take(record, record.revision()));
  if (triggers_.empty() && named.table().empty()) co_return view;
  term_.runtime.Map();
  if (jobs::EncodeEpochs(view) != epochs_.value()) CO_RETURN_IF_ERROR(co_await CommitEpochs(view));
  if (!std::exchange(has_epochs_, true)) {
    for (auto& each : triggers_) each.second.Supervise(options_.authorizer, region_);
    Publish();
  }
  co_return view;
}

absl::Status TriggerService::Take(const v1::JobRecord& record, uint64_t revision) {
  if (record.key() == jobs::kTriggerEpochsKey) {
    epochs_ = record;
    epochs_.set_revision(revision);
    return absl::OkStatus();
  }
  const std::string name = record.key().substr(record.key().find('/') + 1);
  const auto known = triggers_.find(name);
  if (known != triggers_.end() && known->second.revision() == revision) return absl::OkStatus();
  v1::StoredTrigger stored;
  if (!stored.ParseFromString(record.value()))
    return absl::DataLossError(absl::StrCat("the record ", record.key(), " cannot be read"));
  if (known != triggers_.end()) {
    const bool cancels =
        CallSettingsOf(known->second.Current().definition()) != CallSettingsOf(stored.definition());
    triggers_.erase(known);
    if (cancels) term_.dispatcher.Abandon(record.key());
  }
  if (record.value().empty()) return absl::OkStatus();
  Trigger& trigger = triggers_.try_emplace(name, term_, std::move(stored), revision).first->second;
  if (has_epochs_) trigger.Supervise(options_.authorizer, region_);
  changed_.Notify();
  return absl::OkStatus();
}

async::Task<absl::Status> TriggerService::Commit(v1::ChangeJobs change) {
  const absl::StatusOr<jobs::ChangeResult> result = co_await term_.Commit(change);
  if (!result.ok()) co_return absl::UnknownError(result.status().message());
  for (const v1::JobRecord& record : change.records()) CHECK_OK(Take(record, result->revision));
  co_return absl::OkStatus();
}

async::Task<absl::Status> TriggerService::CommitEpochs(const View& view) {
  CO_ASSIGN_OR_RETURN(const jobs::Epochs known, jobs::DecodeEpochs(epochs_.value()));
  const std::set<uint64_t> recovered = jobs::RecoveredShards(known, view);
  v1::ChangeJobs change;
  jobs::AddRecord(jobs::kTriggerEpochsKey, epochs_.revision(), jobs::EncodeEpochs(view), change);
  for (auto& each : triggers_) {
    if (recovered.empty()) break;
    LogWarning("trigger ", each.first, " has a gap, because a partition was recovered");
    v1::StoredTrigger current = each.second.Current();
    RewindShards(recovered, *current.mutable_progress());
    jobs::AddRecord(TriggerKey(each.first), each.second.revision(), current.SerializeAsString(),
                    change);
  }
  const absl::Status committed = co_await Commit(std::move(change));
  if (!committed.ok()) co_return absl::UnavailableError(committed.message());
  if (!recovered.empty()) Publish();
  co_return absl::OkStatus();
}

// The first refresh makes the positions and counts current. After the second, a trigger that was
// paused or changed starts no more calls of the old kind.
TriggerService::Result TriggerService::Answer(std::string method, Request request) {
  co_await term_.dispatcher.Refresh();
  if (turn_.waiting() >= kOperationsMax)
    co_return absl::UnavailableError("triggers cannot be managed at the moment");
  co_await turn_.Acquire();
  absl::StatusOr<Response> response = co_await Execute(method, request);
  turn_.Release();
  if (response.ok() && !FindCoordinatorCall(method)->only_reads()) {
    LogInfo("trigger ", request.trigger().name(), " is changed by ", method);
    co_await term_.dispatcher.Refresh();
  }
  if (has_epochs_) Publish();
  if (response.ok()) HideErrors(options_.authorizer, request, *response);
  if (!absl::IsPermissionDenied(response.status())) co_return response;
  Response denied;
  denied.set_denial(model::Readable(response.status().message()));
  if (denied.denial().empty()) denied.set_denial("access is denied");
  co_return denied;
}

TriggerService::Result TriggerService::Execute(const std::string& method, const Request& request) {
  CO_ASSIGN_OR_RETURN(const View view, co_await Begin(request.trigger()));
  if (method == "CreateTrigger") co_return co_await Create(request, view);
  if (method == "ListTriggers") {
    Response response;
    for (auto& each : triggers_) *response.add_triggers() = each.second.Describe();
    co_return response;
  }
  const std::string& name = request.trigger().name();
  const auto found = triggers_.find(name);
  if (found == triggers_.end()) co_return absl::NotFoundError("there is no trigger " + name);
  if (method == "GetTrigger") co_return AnswerWith(found->second);
  if (method == "DeleteTrigger") co_return co_await Delete(name);
  co_return co_await Change(method, request, view, found->second.Current());
}

TriggerService::Result TriggerService::Create(const Request& request, const View& view) {
  v1::StoredTrigger trigger;
  CO_ASSIGN_OR_RETURN(*trigger.mutable_definition(),
                      CompleteDefinition(request.trigger(), *options_.targets));
  const std::string& name = request.trigger().name();
  if (const auto found = triggers_.find(name); found != triggers_.end()) {
    if (request.request_id() == 0 || found->second.Current().request_id() != request.request_id())
      co_return absl::AlreadyExistsError(absl::StrCat("the trigger ", name, " exists already"));
    co_return AnswerWith(found->second);
  }
  if (triggers_.size() >= kTriggersMax)
    co_return absl::InvalidArgumentError(absl::StrCat("the limit is ", kTriggersMax, " triggers"));
  CO_ASSIGN_OR_RETURN(const v1::Table* const table, TableInView(view, request.trigger().table()));
  CO_ASSIGN_OR_RETURN(*trigger.mutable_stream(), StreamOfTable(*table, request.stream_label()));
  trigger.set_request_id(request.request_id());
  trigger.set_paused(request.paused());
  *trigger.mutable_start() = request.start();
  CO_RETURN_IF_ERROR(TakeOwnership(options_.authorizer, request, trigger));
  CO_RETURN_IF_ERROR(CheckSurroundings(request, view, trigger));
  if (table->state() != v1::TABLE_STATE_ACTIVE || table->updating())
    co_return absl::UnavailableError(absl::StrCat("table ", table->name(), " is not active yet"));
  CO_RETURN_IF_ERROR(CheckMapShows(trigger));
  CO_RETURN_IF_ERROR(co_await MoveTo(term_.runtime, request.start(), view.now_us, trigger));
  co_return co_await Store(view, std::move(trigger));
}

TriggerService::Result TriggerService::Change(const std::string& method, const Request& request,
                                              const View& view, v1::StoredTrigger trigger) {
  if (method == "PauseTrigger") {
    trigger.set_paused(true);
  } else if (method == "UpdateTrigger") {
    CO_RETURN_IF_ERROR(Redefine(request, view, trigger));
  } else {
    CO_RETURN_IF_ERROR(TakeOwnership(options_.authorizer, request, trigger));
  }
  if (method == "ResumeTrigger") {
    trigger.set_paused(false);
    trigger.mutable_progress()->set_has_new_loss(false);
  }
  const bool replays = method == "ReplayTrigger";
  if (replays || trigger.is_unplaced()) {
    v1::TriggerStart start = request.start();
    if (!replays) start.set_time_us(1);  // every record of the restored table
    CO_RETURN_IF_ERROR(CheckMapShows(trigger));
    CO_RETURN_IF_ERROR(co_await MoveTo(term_.runtime, start, view.now_us, trigger));
  }
  co_return co_await Store(view, std::move(trigger));
}

absl::Status TriggerService::Redefine(const Request& request, const View& view,
                                      v1::StoredTrigger& trigger) {
  const uint32_t groups_before = trigger.definition().parallel_batches();
  ASSIGN_OR_RETURN(v1::TriggerDefinition changed, ChangeDefinition(trigger.definition(), request));
  ASSIGN_OR_RETURN(*trigger.mutable_definition(),
                   CompleteDefinition(std::move(changed), *options_.targets));
  if (request.has_paused()) trigger.set_paused(request.paused());
  RETURN_IF_ERROR(TakeOwnership(options_.authorizer, request, trigger));
  RETURN_IF_ERROR(CheckSurroundings(request, view, trigger));
  if (trigger.definition().parallel_batches() == groups_before) return absl::OkStatus();
  return Regroup(term_.runtime.Map(), trigger);
}

absl::Status TriggerService::CheckSurroundings(const Request& request, const View& view,
                                               const v1::StoredTrigger& trigger) {
  for (auto& [name, other] : triggers_) {
    if (request.refuses_twin() && name != trigger.definition().name() &&
        other.Current().stream().id() == trigger.stream().id() &&
        other.Current().definition().function() == trigger.definition().function()) {
      return absl::AlreadyExistsError(
          absl::StrCat("the trigger ", name, " has this stream and function already"));
    }
  }
  const std::string& dead_letters = request.trigger().dead_letter_table();
  if (dead_letters.empty()) return absl::OkStatus();
  ASSIGN_OR_RETURN(const v1::Table* const table, TableInView(view, dead_letters));
  return CheckDeadLetterTable(*table);
}

// A map from before the stream may show partitions that are none of its shards.
absl::Status TriggerService::CheckMapShows(const v1::StoredTrigger& trigger) {
  const client::ClusterMap& map = term_.runtime.Map();
  const client::MapTable* const table = map.FindTable(trigger.stream().table_id());
  const bool has_run = triggers_.contains(trigger.definition().name());
  const bool is_known = table != nullptr
                            ? table->description.schema().stream().id() >= trigger.stream().id()
                            : has_run && map.highest_table() >= trigger.stream().table_id();
  if (is_known) return absl::OkStatus();
  return absl::UnavailableError("the cluster map does not show the stream yet");
}

TriggerService::Result TriggerService::Store(const View& view, v1::StoredTrigger trigger) {
  CHECK(has_epochs_ && !trigger.is_unplaced());
  trigger.set_modified_us(view.now_us);
  const std::string& name = trigger.definition().name();
  const auto found = triggers_.find(name);
  v1::ChangeJobs change;
  jobs::AddRecord(TriggerKey(name), found == triggers_.end() ? 0 : found->second.revision(),
                  trigger.SerializeAsString(), change);
  CO_RETURN_IF_ERROR(co_await Commit(std::move(change)));
  co_return AnswerWith(triggers_.at(name));
}

TriggerService::Result TriggerService::Delete(const std::string& name) {
  Response response = AnswerWith(triggers_.at(name));
  v1::ChangeJobs change;
  jobs::AddRecord(TriggerKey(name), triggers_.at(name).revision(), "", change);
  CO_RETURN_IF_ERROR(co_await Commit(std::move(change)));
  co_return response;
}

void TriggerService::Publish() {
  jobs::Summary summary;
  if (!error_.empty()) {
    summary.warnings.push_back(absl::StrCat(
        has_epochs_ ? "triggers repeat records, because their positions cannot be saved: "
                    : "no trigger runs: ",
        error_));
  }
  std::vector<v1::TriggerInfo> described;
  for (auto& [name, trigger] : triggers_) {
    if (!has_epochs_) break;
    const v1::TriggerInfo& info = described.emplace_back(trigger.Describe());
    if (!info.alarm().empty())
      summary.warnings.push_back(absl::StrCat("trigger ", name, ": ", info.alarm()));
  }
  summary.collect = std::bind_front(CollectTriggers, std::move(described));
  term_.publish(std::move(summary));
}

}  // namespace ringleader::triggers
