#include "coordinator/auth/records_publisher.h"

#include <algorithm>
#include <utility>

#include "common/base/logging.h"
#include "jobs/runner/record_keys.h"
#include "ringleader/backup/v1/backup.pb.h"
#include "ringleader/dynamodb/v1/settings.pb.h"

namespace ringleader::coordinator {
namespace {

using AccessCatalog = access::v1::Catalog;

constexpr Duration kPublishPeriod = std::chrono::milliseconds(25);
constexpr uint64_t kConfirmTicks = 40;
constexpr uint64_t kReloadTicks = 400;

// The temporary table of an export holds another table's items under a name that no Deny covers.
// Deleting it cancels the export, and tools describe every table that they list.
constexpr const char* kExportTablePolicy = R"({"Statement": {
  "Sid": "TemporaryTableOfExport", "Effect": "Deny", "Principal": "*", "Resource": "*",
  "NotAction": ["dynamodb:Describe*", "dynamodb:List*", "dynamodb:DeleteTable"]}})";

bool IsTableOfExport(const v1::Table& table) {
  backup::v1::RestoreJob job;
  return job.ParseFromString(table.restore()) && !job.transfer().empty() &&
         table.name() == "export-" + job.transfer();
}

// Settings that cannot be read might hold a Deny. An empty policy denies everything.
void AddTagsAndPolicies(const v1::Table& table, AccessCatalog::Table& listed) {
  dynamodb::v1::TableSettings settings;
  if (!settings.ParseFromString(table.settings())) {
    listed.add_policies();
    return;
  }
  const auto copy_tags = [](const auto& tags, access::Tags& copies) {
    for (const dynamodb::v1::Tag& tag : tags) {
      access::v1::Tag& copy = *copies.Add();
      copy.set_key(tag.key());
      copy.set_value(tag.value());
    }
  };
  copy_tags(settings.tags(), *listed.mutable_tags());
  for (const dynamodb::v1::StreamTags& stream : settings.stream_tags()) {
    AccessCatalog::StreamTags& copy = *listed.add_stream_tags();
    copy.set_stream_id(stream.stream_id());
    copy_tags(stream.tags(), *copy.mutable_tags());
  }
  for (const dynamodb::v1::ResourcePolicy& policy : settings.policies()) {
    AccessCatalog::Policy& copy = *listed.add_policies();
    copy.set_stream_id(policy.stream_id());
    copy.set_text(policy.text());
    *copy.mutable_principal_ids() = policy.principal_ids();
  }
}

void AddCatalogTable(const v1::Table& table, AccessCatalog& catalog) {
  const v1::TableSchema& schema = table.schema();
  AccessCatalog::Table& listed = *catalog.add_tables();
  listed.set_id(table.id());
  listed.set_name(table.name());
  if (IsTableOfExport(table)) {
    listed.add_policies()->set_text(kExportTablePolicy);
  } else {
    AddTagsAndPolicies(table, listed);
  }
  AccessCatalog::Keys& own = *listed.add_keys();
  own.add_partition(schema.partition_key().name());
  if (!schema.sort_key().name().empty()) own.add_sort(schema.sort_key().name());
  for (const v1::Index& index : schema.indexes()) {
    if (index.state() == v1::INDEX_STATE_DELETING) continue;
    AccessCatalog::Keys& keys = *listed.add_keys();
    keys.set_index(index.name());
    keys.set_vector(index.vector().attribute());
    if (index.vector().has_hash()) keys.add_partition(index.vector().hash().name());
    for (const v1::KeyAttribute& key : index.partition_key()) keys.add_partition(key.name());
    for (const v1::KeyAttribute& key : index.sort_key()) keys.add_sort(key.name());
  }
  catalog.set_highest_id(
      std::max({catalog.highest_id(), table.id(), schema.stream().id(), schema.archive().id()}));
}

void SendToWatchers(const access::v1::Update& update, std::vector<std::shared_ptr<Call>>& calls) {
  if (calls.empty()) return;
  const std::string message = update.SerializeAsString();
  std::erase_if(calls, [&](const std::shared_ptr<Call>& call) {
    if (call->Send(message)) return false;
    call->Cancel();
    return true;
  });
}

}  // namespace

RecordsPublisher::RecordsPublisher(Executor& control, Clock& clock, const MetadataStore& store,
                                   iam::Authenticator& authenticator, AskVersion ask_version)
    : control_(control),
      clock_(clock),
      store_(store),
      authenticator_(authenticator),
      ask_version_(std::move(ask_version)) {}

void RecordsPublisher::Tick() {
  control_.PostAfter(kPublishPeriod, [this] { Tick(); });
  if (++ticks_ % kReloadTicks == 0) ReloadSecrets();
  Publish();
  const bool is_due = ticks_ % kConfirmTicks == 0 || (!confirmed_ && ticks_ % 4 == 0);
  if (!is_due || std::exchange(is_asking_, true)) return;
  ask_version_([this, asked = clock_.Now()](std::optional<Versions> versions) {
    is_asking_ = false;
    if (versions.has_value()) Confirm(asked, *versions);
  });
}

void RecordsPublisher::ReloadSecrets() {
  const std::string error(authenticator_.Reload().message());
  if (std::exchange(reload_error_, error) != error && !error.empty()) {
    LogWarning("keeping the previous secrets: ", error);
  }
}

void RecordsPublisher::Confirm(const Instant& asked, Versions versions) {
  pending_ = Confirmation{asked, versions};
  Publish();
}

void RecordsPublisher::Publish() {
  const AccessTable& table = store_.metadata().access();
  access::v1::Update update;
  if (table.version() > published_.access_version()) {
    *update.mutable_records() = table.Image();
    published_.set_access_version(table.version());
  }
  if (UpdateCatalog()) *update.mutable_catalog() = published_.catalog();
  if (auto secrets = authenticator_.secrets(); secrets != secrets_) {
    secrets_ = std::move(secrets);
    *update.mutable_keys() = *published_.mutable_keys() = secrets_->VerificationKeys();
  }
  const bool is_confirmed = pending_.has_value() && pending_->versions.access <= table.version() &&
                            pending_->versions.map <= map_version_;
  if (is_confirmed) confirmed_ = std::exchange(pending_, std::nullopt)->asked;
  if (is_confirmed || update.has_records() || update.has_catalog() || update.has_keys()) {
    Send(std::move(update));
  }
}

bool RecordsPublisher::UpdateCatalog() {
  const Metadata& metadata = store_.metadata();
  if (std::exchange(map_version_, metadata.version()) == metadata.version()) return false;
  AccessCatalog catalog;
  catalog.set_map_version(published_.catalog().map_version());
  catalog.set_highest_id(published_.catalog().highest_id());
  const auto region = metadata.jobs().records().find(jobs::kRegionNameKey);
  if (region != metadata.jobs().records().end()) catalog.set_region(region->second.value());
  for (const auto& [id, record] : metadata.tables()) AddCatalogTable(record.table(), catalog);
  for (const auto& [id, owner] : metadata.streams().owners()) {
    AccessCatalog::Table& listed = *catalog.add_deleted_tables();
    listed.set_id(id);
    AddTagsAndPolicies(owner, listed);
  }
  for (const v1::Stream& stream : metadata.streams().List("", clock_.WallMicros() / 1000)) {
    AccessCatalog::Stream& listed = *catalog.add_streams();
    listed.set_id(stream.id());
    listed.set_table_id(stream.table_id());
    listed.set_table_name(stream.table_name());
    listed.set_created_ms(stream.created_ms());
  }
  if (catalog.SerializeAsString() == published_.catalog().SerializeAsString()) return false;
  catalog.set_map_version(map_version_);
  *published_.mutable_catalog() = std::move(catalog);
  return true;
}

void RecordsPublisher::SetAge(access::v1::Update& update) const {
  update.set_access_version(published_.access_version());
  if (!confirmed_.has_value()) return;
  update.set_age_ms(HolderElapsed(*confirmed_, clock_.Now()) / std::chrono::milliseconds(1));
}

void RecordsPublisher::Send(access::v1::Update update) {
  SetAge(update);
  authenticator_.authorizer().Apply(update);
  SendToWatchers(update, gateways_);
  if (update.has_records()) {
    for (auto& record : *update.mutable_records()->mutable_records()) record.clear_sealed_secret();
    *published_.mutable_records() = update.records();
  }
  SendToWatchers(update, watchers_);
}

void RecordsPublisher::AddWatcher(std::shared_ptr<Call> call, bool is_gateway) {
  // Nodes reconnect every few seconds while there is no leader, and nothing else is sent then.
  Send({});
  access::v1::Update update = published_;
  SetAge(update);
  if (is_gateway) *update.mutable_records() = store_.metadata().access().Image();
  if (call->Send(update.SerializeAsString()))
    (is_gateway ? gateways_ : watchers_).push_back(std::move(call));
}

}  // namespace ringleader::coordinator
