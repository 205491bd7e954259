#include "client/calls/table_messages.h"

#include <string>
#include <utility>

#include "absl/strings/str_cat.h"
#include "client/protocol/table_description.h"
#include "common/base/status.h"

namespace ringleader::client {
namespace {

namespace meta = ::ringleader::coordinator::v1;

absl::Status SetKeyAttribute(const model::KeyAttribute& attribute, meta::KeyAttribute& message) {
  message.set_name(attribute.name);
  if (attribute.type == AttributeType::kNumber) {
    message.set_type(meta::KEY_TYPE_NUMBER);
  } else if (attribute.type == AttributeType::kBinary) {
    message.set_type(meta::KEY_TYPE_BINARY);
  } else if (attribute.type != AttributeType::kString) {
    return MakeError(ErrorKind::kValidation,
                     absl::StrCat("The type of key attribute ", attribute.name,
                                  " must be S, N or B, not ", model::TypeName(attribute.type)));
  }
  return absl::OkStatus();
}

model::KeyAttribute KeyAttributeFrom(const meta::KeyAttribute& message) {
  model::KeyAttribute attribute{.name = message.name()};
  if (message.type() == meta::KEY_TYPE_NUMBER) attribute.type = AttributeType::kNumber;
  if (message.type() == meta::KEY_TYPE_BINARY) attribute.type = AttributeType::kBinary;
  return attribute;
}

// Any further key attribute stays in the message, so that the coordinator refuses it.
absl::Status SetVector(const VectorDefinition& definition, meta::Index& message) {
  meta::VectorIndex& vector = *message.mutable_vector();
  vector.set_attribute(definition.attribute);
  vector.set_dimensions(definition.dimensions);
  vector.set_distance(static_cast<meta::VectorIndex::Distance>(definition.distance));
  if (message.partition_key_size() == 1) {
    *vector.mutable_hash() = message.partition_key(0);
    message.clear_partition_key();
  }
  for (const model::KeyAttribute& filter : definition.filters)
    RETURN_IF_ERROR(SetKeyAttribute(filter, *vector.add_filters()));
  return absl::OkStatus();
}

absl::Status SetIndex(const IndexDefinition& index, meta::Index& message) {
  message.set_name(index.name);
  message.set_global(index.kind == IndexKind::kGlobal);
  for (const model::KeyAttribute& attribute : index.partition_key) {
    RETURN_IF_ERROR(SetKeyAttribute(attribute, *message.add_partition_key()));
  }
  for (const model::KeyAttribute& attribute : index.sort_key) {
    RETURN_IF_ERROR(SetKeyAttribute(attribute, *message.add_sort_key()));
  }
  if (index.projection == ProjectionType::kKeysOnly) {
    message.set_projection(meta::PROJECTION_KEYS_ONLY);
  } else if (index.projection == ProjectionType::kInclude) {
    message.set_projection(meta::PROJECTION_INCLUDE);
  }
  for (const std::string& name : index.non_key_attributes) message.add_non_key_attributes(name);
  return index.vector.has_value() ? SetVector(*index.vector, message) : absl::OkStatus();
}

IndexDescription IndexFrom(const meta::Index& message) {
  IndexDescription index{.id = message.id()};
  if (message.state() == meta::INDEX_STATE_BACKFILLING) index.state = IndexState::kBackfilling;
  if (message.state() == meta::INDEX_STATE_DELETING) index.state = IndexState::kDeleting;
  IndexDefinition& definition = index.definition;
  definition.name = message.name();
  definition.kind = message.global() ? IndexKind::kGlobal : IndexKind::kLocal;
  for (const meta::KeyAttribute& attribute : message.partition_key()) {
    definition.partition_key.push_back(KeyAttributeFrom(attribute));
  }
  for (const meta::KeyAttribute& attribute : message.sort_key()) {
    definition.sort_key.push_back(KeyAttributeFrom(attribute));
  }
  if (message.projection() == meta::PROJECTION_KEYS_ONLY) {
    definition.projection = ProjectionType::kKeysOnly;
  } else if (message.projection() == meta::PROJECTION_INCLUDE) {
    definition.projection = ProjectionType::kInclude;
  }
  definition.non_key_attributes.assign(message.non_key_attributes().begin(),
                                       message.non_key_attributes().end());
  if (message.has_vector()) definition.vector = VectorOf(message.vector());
  if (message.vector().has_hash())
    definition.partition_key.push_back(KeyAttributeFrom(message.vector().hash()));
  return index;
}

}  // namespace

absl::StatusOr<meta::CreateTableRequest> CreateTableRequestOf(absl::string_view name,
                                                              const KeySchema& key,
                                                              const TableOptions& options) {
  meta::CreateTableRequest request;
  request.set_name(std::string(name));
  request.set_deletion_protection(options.deletion_protection);
  meta::TableSchema& schema = *request.mutable_schema();
  schema.set_expiry_attribute(options.expiry_attribute);
  if (options.stream != StreamView::kNone) {
    schema.mutable_stream()->set_view(static_cast<meta::StreamView>(options.stream));
  }
  RETURN_IF_ERROR(SetKeyAttribute(key.partition, *schema.mutable_partition_key()));
  if (key.sort.has_value()) RETURN_IF_ERROR(SetKeyAttribute(*key.sort, *schema.mutable_sort_key()));
  for (const IndexDefinition& index : options.indexes) {
    meta::Index& message = *schema.add_indexes();
    RETURN_IF_ERROR(SetIndex(index, message));
    if (index.kind == IndexKind::kLocal && index.partition_key.empty()) {
      *message.add_partition_key() = schema.partition_key();
    }
  }
  return request;
}

absl::StatusOr<meta::UpdateTableRequest> UpdateTableRequestOf(absl::string_view name,
                                                              const TableUpdate& update) {
  meta::UpdateTableRequest request;
  request.set_name(std::string(name));
  for (const IndexDefinition& index : update.create_indexes) {
    RETURN_IF_ERROR(SetIndex(index, *request.add_create_indexes()));
  }
  for (const std::string& index : update.delete_indexes) request.add_delete_indexes(index);
  if (update.expiry_attribute.has_value()) request.set_expiry_attribute(*update.expiry_attribute);
  if (update.stream.has_value()) {
    request.set_stream_view(static_cast<meta::StreamView>(*update.stream));
  }
  if (update.deletion_protection.has_value()) {
    request.set_deletion_protection(*update.deletion_protection);
  }
  return request;
}

TableDescription DescriptionOf(
    const meta::Table& table,
    const google::protobuf::RepeatedPtrField<meta::Statistics>& statistics) {
  const meta::TableSchema& schema = table.schema();
  TableDescription description{.id = table.id(),
                               .name = table.name(),
                               .key = {.partition = KeyAttributeFrom(schema.partition_key())},
                               .created_ms = table.created_ms(),
                               .updating = table.updating(),
                               .expiry_attribute = schema.expiry_attribute(),
                               .deletion_protection = table.deletion_protection(),
                               .stream = static_cast<StreamView>(schema.stream().view())};
  if (!schema.sort_key().name().empty()) description.key.sort = KeyAttributeFrom(schema.sort_key());
  if (table.state() == meta::TABLE_STATE_ACTIVE) description.state = TableState::kActive;
  if (table.state() == meta::TABLE_STATE_DELETING) description.state = TableState::kDeleting;
  for (const meta::Index& index : schema.indexes()) description.indexes.push_back(IndexFrom(index));
  for (const meta::Statistics& figures : statistics) {
    const SizeEstimate size{figures.items(), figures.bytes()};
    if (figures.id() == table.id()) description.size = size;
    for (IndexDescription& index : description.indexes) {
      if (index.id != figures.id()) continue;
      index.size = size;
      index.backfilled = figures.backfilled();
    }
  }
  return description;
}

}  // namespace ringleader::client
