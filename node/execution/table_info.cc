#include "node/execution/table_info.h"

#include <utility>

#include "absl/strings/str_cat.h"
#include "client/protocol/table_description.h"
#include "common/base/status.h"
#include "model/codec/index_codec.h"

namespace ringleader {
namespace {

ReplicationInfo ReplicationInfoOf(const coordinator::v1::Replication& replication) {
  ReplicationInfo info{.id = replication.id(),
                       .complete_through_us = replication.complete_through_us()};
  for (const coordinator::v1::ReplicaMember& member : replication.members()) {
    if (member.id() != replication.self()) continue;
    info.region = member.region();
    info.takes_writes = member.state() < coordinator::v1::ReplicaMember::STATE_LEAVING;
  }
  return info;
}

}  // namespace

std::vector<uint64_t> KeyIdsOf(const TableInfo& table) {
  std::vector<uint64_t> ids = {table.record.id};
  for (const model::IndexCodec& index : model::IndexCodec::AllOf(table.schema))
    ids.push_back(index.schema().id);
  if (table.replication.id != 0) ids.push_back(table.replication.id);
  return ids;
}

absl::StatusOr<TableInfo> MakeTableInfo(TableRecord record) {
  TableInfo info{.record = std::move(record)};
  info.schema.id = info.record.id;
  info.schema.version = info.record.schema_version;
  if (info.record.phase == TablePhase::kRetired) return info;
  coordinator::v1::Table table;
  if (!table.ParseFromString(info.record.definition) || table.id() != info.record.id) {
    return absl::InvalidArgumentError(absl::StrCat("table ", info.record.id, " can't be read"));
  }
  for (const auto* key : {&table.schema().partition_key(), &table.schema().sort_key()}) {
    if (coordinator::v1::KeyType_IsValid(key->type())) continue;
    return absl::InvalidArgumentError(absl::StrCat("unknown key type ", key->type()));
  }
  info.schema = client::SchemaOf(table);
  info.is_restoring = !table.restore().empty();
  info.replication = ReplicationInfoOf(table.schema().replication());
  info.schema.version = info.record.schema_version;
  RETURN_IF_ERROR(info.schema.Validate());
  return info;
}

absl::StatusOr<TableRecord> MakeTableRecord(const coordinator::v1::Table& table) {
  if (table.id() == 0) return absl::InvalidArgumentError("a table without an id");
  TableRecord record{.id = table.id(), .schema_version = table.schema_version()};
  if (table.state() == coordinator::v1::TABLE_STATE_DELETING) {
    record.phase = TablePhase::kRetired;
    return record;
  }
  record.definition = table.SerializeAsString();
  RETURN_IF_ERROR(MakeTableInfo(record).status());
  return record;
}

}  // namespace ringleader
