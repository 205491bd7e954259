#include "coordinator/metadata/table_catalog.h"

#include <algorithm>
#include <utility>

#include "absl/algorithm/container.h"
#include "absl/strings/str_cat.h"
#include "common/process/features.h"
#include "coordinator/metadata/replay_gates.h"
#include "coordinator/metadata/table_definition.h"
#include "jobs/regions/settings.h"
#include "model/error.h"

namespace ringleader::coordinator {
namespace {

// A repeated request is recognized until this many later requests have changed its table.
constexpr int kRecentRequestsMax = 16;
// Includes the indexes that are being deleted, which pile up while a partition has no leader.
constexpr int kIndexRecordsMax = 64;

CommandOutcome AppliedTo(uint64_t table) { return {v1::ERROR_NONE, "", table}; }

CommandOutcome MissingTable(absl::string_view name) {
  return {v1::ERROR_NOT_FOUND,
          absl::StrCat("Requested resource not found: Table: ", name, " not found")};
}

CommandOutcome StillInUse(absl::string_view reason) {
  return {v1::ERROR_IN_USE,
          absl::StrCat("Attempt to change a resource which is still in use: ", reason)};
}

CommandOutcome OutdatedStep() {
  return {v1::ERROR_CONFLICT, "the table is in another state by now"};
}

CommandOutcome InvalidUnless(const absl::Status& status) {
  if (status.ok()) return {};
  return {v1::ERROR_INVALID, std::string(status.message())};
}

bool HasApplied(const v1::TableRecord& record, uint64_t request_id) {
  return absl::c_linear_search(record.recent_requests(), request_id);
}

void RememberRequest(uint64_t request_id, v1::TableRecord& record) {
  record.mutable_table()->set_last_request(request_id);
  if (request_id == 0) return;
  auto& recent = *record.mutable_recent_requests();
  if (recent.size() >= kRecentRequestsMax) recent.erase(recent.begin());
  recent.Add(request_id);
}

v1::Index* IndexNamed(const std::string& name, v1::Table& table) {
  for (v1::Index& index : *table.mutable_schema()->mutable_indexes()) {
    if (index.name() == name) return &index;
  }
  return nullptr;
}

CommandOutcome MarkIndexDeleted(const std::string& name, v1::Table& table) {
  v1::Index* const index = IndexNamed(name, table);
  if (index == nullptr || !index->global()) {
    return {v1::ERROR_NOT_FOUND, absl::StrCat("Requested resource not found: Index ", name,
                                              " for table ", table.name())};
  }
  if (index->state() == v1::INDEX_STATE_DELETING) {
    return StillInUse(absl::StrCat("Index is being deleted: ", name));
  }
  index->set_state(v1::INDEX_STATE_DELETING);
  return {};
}

CommandOutcome AddBackfillingIndex(const v1::Index& definition, v1::Table& table) {
  if (!definition.global()) {
    return InvalidUnless(model::InvalidParameter(absl::StrCat(
        "A local secondary index can only be created with its table: ", definition.name())));
  }
  if (const v1::Index* known = IndexNamed(definition.name(), table)) {
    if (known->state() == v1::INDEX_STATE_DELETING) {
      return StillInUse(absl::StrCat("Index is being deleted: ", definition.name()));
    }
    return {v1::ERROR_INVALID, "Attempting to create an index which already exists"};
  }
  v1::Index& index = *table.mutable_schema()->add_indexes();
  index = definition;
  index.clear_id();
  index.set_state(v1::INDEX_STATE_BACKFILLING);
  return {};
}

bool IsEnabled(const v1::StreamSetting& stream) { return stream.view() != v1::STREAM_VIEW_NONE; }

// A disabled stream keeps its id. An enabled one gets a new id from NumberStreams.
void SetStreamView(v1::StreamView view, v1::StreamSetting& stream) {
  if (view != v1::STREAM_VIEW_NONE) stream.Clear();
  stream.set_view(view);
}

v1::StreamView ArchiveViewOf(const v1::UpdateTableRequest& command) {
  if (!command.archive()) return v1::STREAM_VIEW_NONE;
  return command.archive_view() == v1::STREAM_VIEW_NONE ? v1::STREAM_VIEW_NEW_AND_OLD_IMAGES
                                                        : command.archive_view();
}

bool ChangesArchive(const v1::UpdateTableRequest& command, const v1::Table& table) {
  return command.has_archive() && ArchiveViewOf(command) != table.schema().archive().view();
}

CommandOutcome ChangeStreams(const v1::UpdateTableRequest& command, v1::Table& table) {
  if (ChangesArchive(command, table)) {
    // An archive keeps its id when only its images change.
    v1::StreamSetting& archive = *table.mutable_schema()->mutable_archive();
    if (!IsEnabled(archive)) archive.Clear();
    archive.set_view(ArchiveViewOf(command));
  }
  if (!command.has_stream_view()) return {};
  const bool enables = command.stream_view() != v1::STREAM_VIEW_NONE;
  if (enables == IsEnabled(table.schema().stream())) {
    return {v1::ERROR_INVALID, absl::StrCat(enables ? "Table already has an enabled stream"
                                                    : "Table has no stream to disable",
                                            ": TableName: ", table.name())};
  }
  SetStreamView(command.stream_view(), *table.mutable_schema()->mutable_stream());
  return {};
}

bool NeedsStreamVersion(const v1::Command& command) {
  const v1::TableSchema& schema = command.create_table().schema();
  const v1::UpdateTableRequest& update = command.update_table();
  return schema.has_stream() || schema.has_archive() || schema.large_items() ||
         schema.bytes_max() != 0 || update.has_stream_view() || update.has_archive() ||
         update.has_bytes_max() || update.finish_restore() || update.has_backing_up() ||
         !command.create_table().restore().empty();
}

CommandOutcome NeedsVersion(absl::string_view features, const Feature& needed, uint32_t current) {
  return {v1::ERROR_INVALID, std::string(RequireFeature(current, needed, features).message())};
}

bool ChangesSchema(const v1::UpdateTableRequest& command, const v1::Table& table) {
  return command.create_indexes_size() > 0 || command.delete_indexes_size() > 0 ||
         command.finish_restore() || command.has_stream_view() || ChangesArchive(command, table) ||
         (command.has_bytes_max() && command.bytes_max() != table.schema().bytes_max()) ||
         (command.has_expiry_attribute() &&
          command.expiry_attribute() != table.schema().expiry_attribute());
}

// Leaves `table` partly changed if it fails.
CommandOutcome ChangeSchema(const v1::UpdateTableRequest& command, v1::Table& table) {
  if (table.state() != v1::TABLE_STATE_ACTIVE && !command.fence_restore()) {
    const bool creating = table.state() == v1::TABLE_STATE_CREATING;
    return StillInUse(
        absl::StrCat("Table is being ", creating ? "created: " : "deleted: ", table.name()));
  }
  if (command.create_indexes_size() > kIndexRecordsMax) {
    return InvalidUnless(
        model::InvalidParameter("GlobalSecondaryIndex count exceeds the per-table limit of 20"));
  }
  for (const std::string& name : command.delete_indexes()) {
    if (CommandOutcome outcome = MarkIndexDeleted(name, table); !outcome.ok()) return outcome;
  }
  for (const v1::Index& index : command.create_indexes()) {
    if (CommandOutcome outcome = AddBackfillingIndex(index, table); !outcome.ok()) return outcome;
  }
  if (command.has_expiry_attribute()) {
    table.mutable_schema()->set_expiry_attribute(command.expiry_attribute());
  }
  if (command.has_bytes_max()) table.mutable_schema()->set_bytes_max(command.bytes_max());
  if (CommandOutcome outcome = ChangeStreams(command, table); !outcome.ok()) return outcome;
  const absl::Status valid = ValidateTableDefinition(table.name(), table.schema());
  if (!valid.ok()) return InvalidUnless(valid);
  if (table.schema().indexes_size() > kIndexRecordsMax) {
    return StillInUse(absl::StrCat("Too many indexes are being deleted: ", table.name()));
  }
  table.set_schema_version(table.schema_version() + 1);
  table.set_updating(true);
  return {};
}

// A change of indexes or expiry that names no replication is a user's, which the other regions
// follow.
CommandOutcome ChangeReplication(const v1::UpdateTableRequest& command, uint32_t cluster_version,
                                 v1::Table& table) {
  v1::TableSchema& schema = *table.mutable_schema();
  if (!command.has_replication()) {
    const bool is_followed = command.create_indexes_size() > 0 ||
                             command.delete_indexes_size() > 0 || command.has_expiry_attribute();
    if (!is_followed || schema.replication().id() == 0) return {};
    regions::NoteSettingsChange(command, HasFeature(cluster_version, replay::kRegionRepair),
                                schema);
    return {};
  }
  if (table.state() != v1::TABLE_STATE_ACTIVE && table.restore().empty()) return OutdatedStep();
  // The partitions need not know which members are unavailable.
  if (HasFeature(cluster_version, replay::kRegionRepair) &&
      !std::ranges::equal(command.replication().unavailable(),
                          schema.replication().unavailable())) {
    *schema.mutable_replication()->mutable_unavailable() = command.replication().unavailable();
    if (schema.replication().SerializeAsString() == command.replication().SerializeAsString())
      return {};
  }
  *schema.mutable_replication() = command.replication();
  if (schema.replication().ByteSizeLong() == 0) schema.clear_replication();
  table.set_schema_version(table.schema_version() + 1);
  table.set_updating(true);
  return {};
}

// A replica that is still loading, or has left, has no write that only it holds.
bool MayHoldUnsentWrites(const v1::Table& table) {
  const v1::Replication& replication = table.schema().replication();
  return std::ranges::any_of(replication.members(), [&](const v1::ReplicaMember& member) {
    return member.id() == replication.self() &&
           member.state() != v1::ReplicaMember::STATE_JOINING &&
           member.state() != v1::ReplicaMember::STATE_LEFT;
  });
}

}  // namespace

CommandOutcome TableCatalog::CheckVersion(const v1::Command& command, uint32_t cluster_version) {
  if (!HasFeature(cluster_version, replay::kStreams) && NeedsStreamVersion(command)) {
    return NeedsVersion("streams, backups, large items and size limits", replay::kStreams,
                        cluster_version);
  }
  if (!HasFeature(cluster_version, replay::kJobRecords) && command.update_table().fence_restore())
    return NeedsVersion("resumed restores", replay::kJobRecords, cluster_version);
  const v1::UpdateTableRequest& update = command.update_table();
  if (!HasFeature(cluster_version, replay::kLeanBackups) &&
      (update.archive_view() != v1::STREAM_VIEW_NONE || !update.begin_restore().empty() ||
       (update.fence_restore() && update.has_stream_view()))) {
    return NeedsVersion("archives of one image and restores into existing tables",
                        replay::kLeanBackups, cluster_version);
  }
  const auto is_of_vectors = [](const v1::Index& index) {
    return index.has_vector() || index.paced();
  };
  if (!HasFeature(cluster_version, replay::kVectorIndexes) &&
      (std::ranges::any_of(update.create_indexes(), is_of_vectors) ||
       std::ranges::any_of(command.create_table().schema().indexes(), is_of_vectors))) {
    return NeedsVersion("vector indexes", replay::kVectorIndexes, cluster_version);
  }
  if (HasFeature(cluster_version, replay::kIndexes)) return {};
  const v1::AddTable& added = command.create_table();
  const bool is_plain = added.schema().indexes().empty() &&
                        added.schema().expiry_attribute().empty() && !added.deletion_protection() &&
                        added.settings().empty() && added.request_id() == 0;
  if (is_plain && !command.has_update_table() && !command.has_finish_table_update()) return {};
  return NeedsVersion("indexes, expiry, table settings and table updates", replay::kIndexes,
                      cluster_version);
}

CommandOutcome TableCatalog::CreateOrDelete(const v1::Command& command, uint64_t& map_version) {
  const bool creates = command.has_create_table();
  const std::string& name = creates ? command.create_table().name() : command.delete_table();
  if (const v1::Table* earlier = receipts_.Find(command.table_call(), name))
    return AppliedTo(earlier->id());
  CommandOutcome outcome = creates ? Create(command.create_table(), map_version)
                                   : Delete(name, command.time_ms(), map_version);
  if (outcome.ok()) receipts_.Add(command.table_call(), tables_.at(outcome.id).table());
  return outcome;
}

CommandOutcome TableCatalog::Create(const v1::AddTable& command, uint64_t& map_version) {
  if (const v1::TableRecord* known = Find(command.name())) {
    if (HasApplied(*known, command.request_id())) return AppliedTo(known->table().id());
    return {v1::ERROR_EXISTS, absl::StrCat("Table already exists: ", command.name()),
            known->table().id()};
  }
  if (command.name().empty() || command.schema().partition_key().name().empty()) {
    return {v1::ERROR_INVALID, "a table has a name and a partition key"};
  }
  if (tables_.size() >= kTablesMax) {
    return {v1::ERROR_UNAVAILABLE, "there are as many tables as a cluster may have"};
  }
  v1::Table table;
  table.set_name(command.name());
  table.set_state(v1::TABLE_STATE_CREATING);
  table.set_schema_version(1);
  *table.mutable_schema() = command.schema();
  table.set_created_ms(command.created_ms());
  table.set_deletion_protection(command.deletion_protection());
  table.set_settings(command.settings());
  table.set_restore(command.restore());
  if (CommandOutcome space = CheckSpaceFor(table); !space.ok()) return space;

  const uint64_t id = ++last_id_;
  table.set_id(id);
  NumberIndexes(table);
  NumberStreams(table, command.created_ms());
  v1::TableRecord& record = tables_[id];
  *record.mutable_table() = std::move(table);
  RememberRequest(command.request_id(), record);
  ids_by_name_[command.name()] = id;
  record.set_changed(++map_version);
  return AppliedTo(id);
}

CommandOutcome TableCatalog::FinishCreation(const v1::EndTableStep& command,
                                            uint64_t& map_version) {
  const auto found = tables_.find(command.table());
  if (found == tables_.end()) return {v1::ERROR_NOT_FOUND, "no such table"};
  v1::Table& table = *found->second.mutable_table();
  if (table.state() != v1::TABLE_STATE_CREATING ||
      table.schema_version() != command.schema_version()) {
    return OutdatedStep();
  }
  table.set_state(v1::TABLE_STATE_ACTIVE);
  found->second.set_changed(++map_version);
  return AppliedTo(command.table());
}

CommandOutcome TableCatalog::Update(const v1::UpdateTableRequest& command, int64_t time_ms,
                                    uint64_t& map_version, uint32_t cluster_version) {
  const auto named = ids_by_name_.find(command.name());
  if (named == ids_by_name_.end() || (command.id() != 0 && command.id() != named->second)) {
    return MissingTable(command.name());
  }
  const uint64_t id = named->second;
  v1::TableRecord& record = tables_.at(id);
  if (HasApplied(record, command.request_id())) return AppliedTo(id);
  v1::Table table = record.table();
  if (command.has_expected_revision() && command.expected_revision() != table.revision()) {
    return {v1::ERROR_CONFLICT,
            absl::StrCat("table ", table.name(), " is at revision ", table.revision(), ", not ",
                         command.expected_revision(), ": describe it and try again"),
            id};
  }
  if (command.fence_restore() && !command.begin_restore().empty()) {
    if (table.state() != v1::TABLE_STATE_ACTIVE || table.backing_up())
      return StillInUse(absl::StrCat("Table is being changed or backed up: ", table.name()));
    table.set_restore(command.begin_restore());
    table.set_state(v1::TABLE_STATE_CREATING);
  }
  if ((command.finish_restore() || command.fence_restore()) &&
      (table.restore().empty() || table.state() != v1::TABLE_STATE_CREATING)) {
    return OutdatedStep();
  }
  if (command.fence_restore()) {
    table.set_schema_version(table.schema_version() + 1);
    table.set_updating(true);
  }
  if (command.finish_restore()) {
    table.clear_restore();
    table.set_state(v1::TABLE_STATE_ACTIVE);
  }
  if (command.has_backing_up()) table.set_backing_up(command.backing_up());
  if (command.has_deletion_protection()) {
    table.set_deletion_protection(command.deletion_protection());
  }
  if (command.has_settings()) table.set_settings(command.settings());
  CommandOutcome outcome = InvalidUnless(ValidateTableSettings(table.settings()));
  if (outcome.ok() && ChangesSchema(command, table)) outcome = ChangeSchema(command, table);
  if (outcome.ok()) outcome = ChangeReplication(command, cluster_version, table);
  if (outcome.ok()) outcome = CheckSpaceFor(table);
  outcome.id = id;
  if (!outcome.ok()) return outcome;

  NumberIndexes(table);
  NumberStreams(table, time_ms);
  if (!IsEnabled(table.schema().stream())) streams_.Disable(table.schema().stream().id(), time_ms);
  table.set_revision(table.revision() + 1);
  *record.mutable_table() = std::move(table);
  RememberRequest(command.request_id(), record);
  record.set_changed(++map_version);
  return outcome;
}

void TableCatalog::Republish(uint64_t& map_version) {
  for (auto& [id, record] : tables_) {
    v1::Table& table = *record.mutable_table();
    if (table.state() != v1::TABLE_STATE_ACTIVE) continue;
    table.set_schema_version(table.schema_version() + 1);
    table.set_updating(true);
    record.set_changed(++map_version);
  }
}

CommandOutcome TableCatalog::FinishUpdate(const v1::FinishTableUpdate& command,
                                          uint64_t& map_version) {
  const auto found = tables_.find(command.table());
  if (found == tables_.end()) return {v1::ERROR_NOT_FOUND, "no such table"};
  v1::Table& table = *found->second.mutable_table();
  const bool is_fenced = !table.restore().empty() && table.updating();
  if ((table.state() != v1::TABLE_STATE_ACTIVE && !is_fenced) ||
      table.schema_version() != command.schema_version()) {
    return OutdatedStep();
  }
  table.set_updating(false);
  auto& indexes = *table.mutable_schema()->mutable_indexes();
  const auto is_deleting = [](const v1::Index& index) {
    return index.state() == v1::INDEX_STATE_DELETING;
  };
  indexes.erase(std::remove_if(indexes.begin(), indexes.end(), is_deleting), indexes.end());
  for (v1::Index& index : indexes) {
    if (absl::c_linear_search(command.backfilled(), index.id())) {
      index.set_state(v1::INDEX_STATE_ACTIVE);
      index.clear_paced();
    }
  }
  found->second.set_changed(++map_version);
  return AppliedTo(command.table());
}

void TableCatalog::EstablishStreams() {
  for (const auto& [id, record] : tables_) {
    const v1::Table& table = record.table();
    if (table.state() == v1::TABLE_STATE_ACTIVE && !table.updating())
      streams_.Establish(table.schema().stream().id());
  }
}

CommandOutcome TableCatalog::Delete(const std::string& name, int64_t time_ms,
                                    uint64_t& map_version) {
  const auto named = ids_by_name_.find(name);
  if (named == ids_by_name_.end()) return MissingTable(name);
  v1::TableRecord& record = tables_.at(named->second);
  v1::Table& table = *record.mutable_table();
  if (table.state() == v1::TABLE_STATE_DELETING) return AppliedTo(table.id());
  if (table.deletion_protection()) {
    return {v1::ERROR_INVALID,
            "Resource cannot be deleted as it is currently protected against deletion. Disable "
            "deletion protection first.",
            table.id()};
  }
  if (table.state() != v1::TABLE_STATE_ACTIVE && table.restore().empty()) {
    return {v1::ERROR_IN_USE, absl::StrCat("Table ", name, " is being created"), table.id()};
  }
  if (MayHoldUnsentWrites(table)) {
    return {v1::ERROR_INVALID,
            absl::StrCat("Table ", name, " is a global table. Remove its replica in this region, ",
                         "or all the others, with ReplicaUpdates or `ringctl replica remove`"),
            table.id()};
  }
  if (table.backing_up()) {
    return {v1::ERROR_IN_USE,
            absl::StrCat("Table ", name, " is being backed up; wait for the backup or delete it"),
            table.id()};
  }
  table.clear_restore();
  streams_.Disable(table.schema().stream().id(), time_ms);
  table.set_state(v1::TABLE_STATE_DELETING);
  table.set_schema_version(table.schema_version() + 1);
  table.set_updating(false);
  record.set_changed(++map_version);
  return AppliedTo(table.id());
}

CommandOutcome TableCatalog::FinishDeletion(const v1::EndTableStep& command, uint64_t& map_version,
                                            uint32_t cluster_version) {
  const auto found = tables_.find(command.table());
  if (found == tables_.end()) return {v1::ERROR_NOT_FOUND, "no such table"};
  const v1::Table& table = found->second.table();
  if (table.state() != v1::TABLE_STATE_DELETING ||
      table.schema_version() != command.schema_version()) {
    return OutdatedStep();
  }
  if (HasFeature(cluster_version, replay::kResourcePolicies)) streams_.KeepOwner(table);
  ids_by_name_.erase(table.name());
  tables_.erase(found);
  deleted_[++map_version] = command.table();
  if (deleted_.size() > kDeletedTablesMax) {
    deleted_before_ = deleted_.begin()->first;
    deleted_.erase(deleted_.begin());
  }
  return AppliedTo(command.table());
}

CommandOutcome TableCatalog::CheckSpaceFor(const v1::Table& table) const {
  size_t bytes = table.ByteSizeLong();
  for (const auto& [id, record] : tables_) {
    const size_t record_bytes = record.table().ByteSizeLong();
    if (id != table.id()) {
      bytes += record_bytes;
    } else if (table.settings().size() <= record.table().settings().size() &&
               table.schema().indexes_size() <= record.table().schema().indexes_size()) {
      return {};  // A full catalog must still let a user lift deletion protection or drop indexes.
    }
  }
  if (bytes <= kCatalogBytesMax) return {};
  return {v1::ERROR_INVALID,
          absl::StrCat("the definitions and tags of all tables would exceed ",
                       kCatalogBytesMax >> 20, " MiB: delete tables, indexes or tags first")};
}

void TableCatalog::NumberIndexes(v1::Table& table) {
  for (v1::Index& index : *table.mutable_schema()->mutable_indexes()) {
    if (index.id() == 0) index.set_id(++last_id_);
  }
}

void TableCatalog::NumberStreams(v1::Table& table, int64_t time_ms) {
  v1::TableSchema& schema = *table.mutable_schema();
  if (IsEnabled(schema.stream()) && schema.stream().id() == 0) {
    schema.mutable_stream()->set_id(++last_id_);
    streams_.Enable(table, time_ms);
  }
  if (IsEnabled(schema.archive()) && schema.archive().id() == 0) {
    schema.mutable_archive()->set_id(++last_id_);
    schema.mutable_archive()->set_created_ms(time_ms);
  }
  if (!schema.replication().members().empty() && schema.replication().id() == 0)
    schema.mutable_replication()->set_id(++last_id_);
}

const v1::TableRecord* TableCatalog::Find(absl::string_view name) const {
  const auto found = ids_by_name_.find(std::string(name));
  return found == ids_by_name_.end() ? nullptr : &tables_.at(found->second);
}

void TableCatalog::AddChangesSince(uint64_t map_version, v1::MapUpdate& update) const {
  for (const auto& [id, record] : tables_) {
    if (record.changed() > map_version) *update.add_tables() = record.table();
  }
  if (map_version == 0) return;
  for (auto deleted = deleted_.upper_bound(map_version); deleted != deleted_.end(); ++deleted) {
    update.add_deleted_tables(deleted->second);
  }
}

void TableCatalog::AddToImage(v1::MetadataImage& image) const {
  image.set_last_table(last_id_);
  streams_.AddToImage(image);
  receipts_.AddToImage(image);
  image.set_deleted_before(deleted_before_);
  for (const auto& [id, record] : tables_) *image.add_tables() = record;
  for (const auto& [changed, table] : deleted_) {
    v1::DeletedTable& deleted = *image.add_deleted_tables();
    deleted.set_table(table);
    deleted.set_changed(changed);
  }
}

absl::StatusOr<TableCatalog> TableCatalog::FromImage(const v1::MetadataImage& image) {
  TableCatalog catalog;
  catalog.last_id_ = image.last_table();
  catalog.streams_ = StreamList::FromImage(image);
  catalog.receipts_ = TableReceipts::FromImage(image);
  catalog.deleted_before_ = image.deleted_before();
  for (const auto& record : image.tables()) {
    catalog.tables_[record.table().id()] = record;
    catalog.ids_by_name_[record.table().name()] = record.table().id();
  }
  for (const auto& deleted : image.deleted_tables()) {
    catalog.deleted_[deleted.changed()] = deleted.table();
  }
  if (catalog.ids_by_name_.size() != catalog.tables_.size()) {
    return absl::DataLossError("the stored metadata names a table twice");
  }
  return catalog;
}

}  // namespace ringleader::coordinator
