#include "dynamodb/tables/table_definition.h"

#include <algorithm>
#include <set>
#include <vector>

#include "absl/strings/str_cat.h"
#include "absl/strings/str_join.h"
#include "common/base/status.h"
#include "dynamodb/errors.h"
#include "dynamodb/request/arn.h"
#include "dynamodb/tables/key_schema.h"
#include "dynamodb/tables/table_settings.h"
#include "model/table_schema.h"

namespace ringleader::dynamodb {
namespace {

absl::Status MissingThroughput() {
  return InvalidParameter(
      "ReadCapacityUnits and WriteCapacityUnits must both be specified when BillingMode is "
      "PROVISIONED");
}

// Returns STREAM_VIEW_NONE if `specification` is absent or disables the stream.
absl::StatusOr<meta::StreamView> ReadStreamView(const Field& specification) {
  const Field& given = specification["StreamViewType"];
  meta::StreamView view = meta::STREAM_VIEW_NONE;
  if (!specification["StreamEnabled"].flag) {
    if (!given) return view;
    return InvalidParameter(
        "Table is being created with a stream disabled, UpdateViewType should not be specified");
  }
  if (meta::StreamView_Parse("STREAM_VIEW_" + given.text, &view)) return view;
  return InvalidParameter("StreamViewType must be specified when StreamEnabled is true");
}

absl::Status ApplyNewIndexThroughput(const Field& index, v1::TableSettings& settings) {
  const std::string& name = index["IndexName"].text;
  if (settings.provisioned() && !index["ProvisionedThroughput"]) {
    return InvalidParameter("ProvisionedThroughput must be specified for index: " + name);
  }
  v1::Throughput& throughput = (*settings.mutable_indexes())[name];
  throughput.Clear();
  return ApplyThroughput(index, settings.provisioned(), 0, throughput);
}

absl::Status AddIndexes(const Field& list, const KeyTypes& types, meta::TableSchema& schema,
                        v1::TableSettings& settings) {
  if (!list) return absl::OkStatus();
  const bool is_global = list.name == "GlobalSecondaryIndexes";
  if (list.children.empty())
    return InvalidParameter(absl::StrCat("List of ", list.name, " is empty"));
  if (list.children.size() > (is_global ? model::kGlobalIndexesMax : model::kLocalIndexesMax)) {
    return InvalidParameter(is_global
                                ? "GlobalSecondaryIndex count exceeds the per-table limit of 20"
                                : "Number of LocalSecondaryIndexes exceeds per-table limit of 5");
  }
  for (const Field& given : list.children) {
    ASSIGN_OR_RETURN(*schema.add_indexes(), ReadIndex(given, is_global, types, schema));
    if (is_global) RETURN_IF_ERROR(ApplyNewIndexThroughput(given, settings));
  }
  return absl::OkStatus();
}

absl::Status AddVectorIndexes(const Field& list, const KeyTypes& types, bool is_provisioned,
                              meta::TableSchema& schema) {
  if (list.children.size() > model::kVectorIndexesMax)
    return InvalidParameter("VectorIndex count exceeds the per-table limit of 5");
  for (const Field& given : list.children) {
    if (is_provisioned) return VectorsNeedOnDemand();
    ASSIGN_OR_RETURN(*schema.add_indexes(), ReadVectorIndex(given, types, schema));
  }
  return absl::OkStatus();
}

absl::Status CheckAllDefinitionsUsed(const KeyTypes& types, const meta::TableSchema& schema) {
  const KeyTypes used = KeyTypesOf(schema);
  if (used.size() == types.size()) return absl::OkStatus();
  if (schema.indexes().empty()) {
    return InvalidParameter(
        "Number of attributes in KeySchema does not exactly match number of attributes defined in "
        "AttributeDefinitions");
  }
  const auto name_of = [](std::string* out, const auto& entry) { out->append(entry.first); };
  return InvalidParameter(
      absl::StrCat("Some AttributeDefinitions are not used. AttributeDefinitions: [",
                   absl::StrJoin(types, ", ", name_of), "], keys used: [",
                   absl::StrJoin(used, ", ", name_of), "]"));
}

absl::Status OneIndexAtATime() {
  return ApiError(ErrorType::kLimitExceeded,
                  "Subscriber limit exceeded: Only 1 online index can be created or deleted "
                  "simultaneously per table");
}

absl::Status CheckIndexUpdates(const Field& updates, const Field& vector_updates) {
  if (updates && updates.children.empty())
    return InvalidParameter("List of GlobalSecondaryIndexUpdates is empty");
  std::set<std::string> names;
  size_t schema_changes = 0;
  for (const Field& update : updates.children) {
    if (update.children.empty()) {
      return InvalidParameter(
          "One of GlobalSecondaryIndexUpdate.Update, GlobalSecondaryIndexUpdate.Create, "
          "GlobalSecondaryIndexUpdate.Delete must not be null");
    }
    if (update.children.size() > 1) {
      return InvalidParameter(
          "Only one global secondary index action is allowed per GlobalSecondaryIndexUpdate "
          "object");
    }
    const std::string& name = update.children.front()["IndexName"].text;
    if (!names.insert(name).second) {
      return InvalidParameter(
          "Only one global secondary index update per index is allowed simultaneously. Index: " +
          name);
    }
    if (!update["Update"]) ++schema_changes;
  }
  for (const Field& update : vector_updates.children) {
    if (update.children.size() != 1)
      return InvalidParameter("A VectorIndexUpdate must have exactly one of Create and Delete");
    ++schema_changes;
  }
  return schema_changes <= 1 ? absl::OkStatus() : OneIndexAtATime();
}

absl::Status PlanBilling(const Field& request, int64_t created_ms, int64_t now_ms,
                         v1::TableSettings& settings) {
  const Field& mode = request["BillingMode"];
  const Field& given = request["ProvisionedThroughput"];
  const v1::Units& current = settings.throughput().provisioned();
  if (mode.text == "PROVISIONED" && !given) {
    return InvalidParameter(
        "ProvisionedThroughput must be specified when BillingMode is PROVISIONED");
  }
  if (given && mode.text != "PAY_PER_REQUEST" && !request["GlobalSecondaryIndexUpdates"] &&
      given["ReadCapacityUnits"].number == current.read() &&
      given["WriteCapacityUnits"].number == current.write()) {
    return ValidationError(
        absl::StrCat("The provisioned throughput for the table will not change. The requested "
                     "value equals the current value. "
                     "Current ReadCapacityUnits provisioned for the table: ",
                     current.read(), ". Requested ReadCapacityUnits: ", current.read(),
                     ". Current WriteCapacityUnits provisioned for the table: ", current.write(),
                     ". Requested WriteCapacityUnits: ", current.write(),
                     ". Refer to the Amazon DynamoDB Developer Guide for current limits and how to "
                     "request higher limits."));
  }
  if (mode) SwitchBillingMode(mode.text == "PROVISIONED", created_ms, now_ms, settings);
  return ApplyThroughput(request, settings.provisioned(), now_ms, *settings.mutable_throughput());
}

absl::StatusOr<meta::Index> PlanNewIndex(const Field& request, const Field& given,
                                         const meta::TableSchema& schema) {
  if (FindIndex(schema, given["IndexName"].text) != nullptr) {
    return ValidationError("Attempting to create an index which already exists");
  }
  if (!request["AttributeDefinitions"]) {
    return InvalidParameter("AttributeDefinitions is not specified for index: " +
                            given["IndexName"].text);
  }
  ASSIGN_OR_RETURN(const KeyTypes types, ReadAttributeDefinitions(request["AttributeDefinitions"]));
  // DynamoDB ignores the definitions that the new index does not use.
  const KeyTypes stored = KeyTypesOf(schema);
  for (const Field& element : given["KeySchema"].children) {
    const std::string& name = element["AttributeName"].text;
    if (types.contains(name) && stored.contains(name) && types.at(name) != stored.at(name)) {
      return InvalidParameter(
          absl::StrCat("Attributes cannot be redefined. Please check that your attribute has the "
                       "same type as previously defined. Attribute: ",
                       name));
    }
  }
  if (CountIndexes(schema, IndexFamily::kGlobal) >= model::kGlobalIndexesMax) {
    return ApiError(ErrorType::kLimitExceeded,
                    "Subscriber limit exceeded: Number of global secondary indexes exceeds "
                    "per-table limit of 20");
  }
  return ReadIndex(given, /*is_global=*/true, types, schema);
}

absl::Status IndexNotFound(absl::string_view name) {
  return ApiError(ErrorType::kResourceNotFound,
                  absl::StrCat("Requested resource not found: Index: ", name, " not found"));
}

absl::Status PlanVectorCreation(const Field& request, const Field& given,
                                const meta::TableSchema& schema, meta::Index& index) {
  if (FindIndex(schema, given["IndexName"].text) != nullptr)
    return ValidationError("Attempting to create an index which already exists");
  if (CountIndexes(schema, IndexFamily::kVector) >= model::kVectorIndexesMax) {
    return ApiError(
        ErrorType::kLimitExceeded,
        "Subscriber limit exceeded: Number of vector indexes exceeds per-table limit of 5");
  }
  ASSIGN_OR_RETURN(const KeyTypes types, ReadAttributeDefinitions(request["AttributeDefinitions"]));
  ASSIGN_OR_RETURN(index, ReadVectorIndex(given, types, schema));
  index.set_paced(true);
  return absl::OkStatus();
}

absl::Status PlanVectorUpdate(const Field& request, const meta::Table& table, bool is_provisioned,
                              meta::UpdateTableRequest& update) {
  const std::vector<Field>& updates = request["VectorIndexUpdates"].children;
  if (updates.empty()) return absl::OkStatus();
  const Field& action = updates.front().children.front();
  if (action.name == "Create") {
    if (is_provisioned) return VectorsNeedOnDemand();
    return PlanVectorCreation(request, action, table.schema(), *update.add_create_indexes());
  }
  const std::string& name = action["IndexName"].text;
  const meta::Index* const index = FindIndex(table.schema(), name);
  if (index == nullptr || !index->has_vector()) return IndexNotFound(name);
  if (index->state() == meta::INDEX_STATE_BACKFILLING && table.updating()) {
    return ApiError(ErrorType::kResourceInUse,
                    absl::StrCat("Attempt to change a resource which is still in use: Index "
                                 "creation is in resource allocation phase. Retry deletion during "
                                 "backfilling phase or when the index is active. Table: ",
                                 table.name(), " Index: ", name));
  }
  update.add_delete_indexes(name);
  return absl::OkStatus();
}

// Global indexes may be built side by side, but not beside a vector index.
absl::Status CheckConcurrentBuilds(const meta::TableSchema& schema,
                                   const meta::UpdateTableRequest& update) {
  for (const meta::Index& added : update.create_indexes()) {
    for (const meta::Index& index : schema.indexes()) {
      if (index.state() == meta::INDEX_STATE_BACKFILLING &&
          (added.has_vector() || index.has_vector()))
        return OneIndexAtATime();
    }
  }
  return absl::OkStatus();
}

absl::Status PlanIndexUpdates(const Field& request, const meta::TableSchema& schema, int64_t now_ms,
                              v1::TableSettings& settings, meta::UpdateTableRequest& update) {
  for (const Field& entry : request["GlobalSecondaryIndexUpdates"].children) {
    const Field& action = entry.children.front();
    const std::string& name = action["IndexName"].text;
    const meta::Index* index = FindIndex(schema, name);
    if (action.name == "Create") {
      ASSIGN_OR_RETURN(*update.add_create_indexes(), PlanNewIndex(request, action, schema));
      RETURN_IF_ERROR(ApplyNewIndexThroughput(action, settings));
    } else if (index == nullptr || FamilyOf(*index) != IndexFamily::kGlobal) {
      return IndexNotFound(name);
    } else if (action.name == "Delete") {
      update.add_delete_indexes(name);
      settings.mutable_indexes()->erase(name);
    } else {
      RETURN_IF_ERROR(ApplyThroughput(action, settings.provisioned(), now_ms,
                                      (*settings.mutable_indexes())[name]));
    }
  }
  return absl::OkStatus();
}

// A switch to PROVISIONED has to give every remaining global index its throughput.
absl::Status CheckIndexesProvisioned(const meta::TableSchema& schema,
                                     const v1::TableSettings& settings,
                                     const meta::UpdateTableRequest& update) {
  for (const meta::Index& index : schema.indexes()) {
    const auto& deleted = update.delete_indexes();
    if (!index.global() || index.state() == meta::INDEX_STATE_DELETING ||
        std::find(deleted.begin(), deleted.end(), index.name()) != deleted.end()) {
      continue;
    }
    if (index.has_vector()) return VectorsNeedOnDemand();
    const auto found = settings.indexes().find(index.name());
    if (found == settings.indexes().end() || !found->second.has_provisioned()) {
      return InvalidParameter("ProvisionedThroughput must be specified for index: " + index.name());
    }
  }
  return absl::OkStatus();
}

}  // namespace

absl::StatusOr<meta::CreateTableRequest> PlanCreateTable(const Field& request) {
  v1::TableSettings settings;
  settings.set_provisioned(request["BillingMode"].text != "PAY_PER_REQUEST");
  if (settings.provisioned() && !request["ProvisionedThroughput"]) return MissingThroughput();
  RETURN_IF_ERROR(
      ApplyThroughput(request, settings.provisioned(), 0, *settings.mutable_throughput()));
  ASSIGN_OR_RETURN(const KeyTypes types, ReadAttributeDefinitions(request["AttributeDefinitions"]));
  ASSIGN_OR_RETURN(meta::TableSchema schema, ReadTableKey(request["KeySchema"], types));
  RETURN_IF_ERROR(AddIndexes(request["LocalSecondaryIndexes"], types, schema, settings));
  RETURN_IF_ERROR(AddIndexes(request["GlobalSecondaryIndexes"], types, schema, settings));
  RETURN_IF_ERROR(
      AddVectorIndexes(request["VectorIndexes"], types, settings.provisioned(), schema));
  RETURN_IF_ERROR(CheckAllDefinitionsUsed(types, schema));
  RETURN_IF_ERROR(ApplyTableOptions(request, settings));
  ASSIGN_OR_RETURN(const meta::StreamView view, ReadStreamView(request["StreamSpecification"]));
  if (view != meta::STREAM_VIEW_NONE) schema.mutable_stream()->set_view(view);
  RETURN_IF_ERROR(ApplyTags(request["Tags"], *settings.mutable_tags()));
  // A plain on-demand table has empty settings, so a cluster of an older version can create it.
  if (settings.throughput().ByteSizeLong() == 0) settings.clear_throughput();
  meta::CreateTableRequest create;
  create.set_name(TableNameOf(request["TableName"].text));
  *create.mutable_schema() = std::move(schema);
  create.set_deletion_protection(request["DeletionProtectionEnabled"].flag);
  create.set_settings(settings.SerializeAsString());
  return create;
}

absl::Status CheckUpdateTable(const Field& request) {
  const bool changes_something =
      std::any_of(request.children.begin(), request.children.end(), [](const Field& member) {
        if (member.name == "VectorIndexUpdates") return !member.children.empty();
        return member.name != "TableName" && member.name != "AttributeDefinitions";
      });
  if (!changes_something) {
    return ValidationError(
        "At least one of ProvisionedThroughput, BillingMode, UpdateStreamEnabled, "
        "GlobalSecondaryIndexUpdates or SSESpecification or ReplicaUpdates is required");
  }
  return CheckIndexUpdates(request["GlobalSecondaryIndexUpdates"], request["VectorIndexUpdates"]);
}

absl::Status PlanUpdateTable(const Field& request, const meta::Table& table, int64_t now_ms,
                             meta::UpdateTableRequest& update) {
  ASSIGN_OR_RETURN(v1::TableSettings settings, SettingsOf(table));
  const bool was_provisioned = settings.provisioned();
  RETURN_IF_ERROR(ApplyTableOptions(request, settings));
  if (const Field& stream = request["StreamSpecification"]) {
    ASSIGN_OR_RETURN(const meta::StreamView view, ReadStreamView(stream));
    update.set_stream_view(view);
  }
  RETURN_IF_ERROR(PlanBilling(request, table.created_ms(), now_ms, settings));
  RETURN_IF_ERROR(PlanIndexUpdates(request, table.schema(), now_ms, settings, update));
  RETURN_IF_ERROR(PlanVectorUpdate(request, table, settings.provisioned(), update));
  RETURN_IF_ERROR(CheckConcurrentBuilds(table.schema(), update));
  if (settings.provisioned() && !was_provisioned)
    RETURN_IF_ERROR(CheckIndexesProvisioned(table.schema(), settings, update));
  if (const Field& protection = request["DeletionProtectionEnabled"])
    update.set_deletion_protection(protection.flag);
  update.set_settings(settings.SerializeAsString());
  return absl::OkStatus();
}

}  // namespace ringleader::dynamodb
