#include "client/routing/request_key.h"

#include <string>
#include <utility>
#include <vector>

#include "common/base/status.h"
#include "google/protobuf/io/coded_stream.h"
#include "google/protobuf/wire_format_lite.h"
#include "model/bucket_keys.h"
#include "model/codec/key_codec.h"
#include "model/error.h"
#include "model/expression/key_condition.h"
#include "model/expression/search_condition.h"
#include "model/item_codec.h"
#include "model/large_items.h"
#include "model/vector.h"

namespace ringleader::client {
namespace {

using google::protobuf::io::CodedInputStream;
using model::AttributeValue;

constexpr uint32_t kAttributesTag = 0x0A;  // Item.attributes, and a map entry's key: field 1
constexpr uint32_t kEntryValueTag = 0x12;  // a map entry's value: field 2

absl::Status Malformed() { return model::SerializationError("an item's bytes can't be read"); }

bool ReadBytes(CodedInputStream* in, absl::string_view* bytes) {
  uint32_t length = 0;
  const void* data = nullptr;
  int available = 0;
  if (!in->ReadVarint32(&length)) return false;
  if (length == 0) {
    *bytes = {};
    return true;
  }
  if (!in->GetDirectBufferPointer(&data, &available)) return false;
  if (static_cast<uint32_t>(available) < length) return false;
  *bytes = absl::string_view(static_cast<const char*>(data), length);
  return in->Skip(static_cast<int>(length));
}

CodedInputStream Reader(absl::string_view bytes) {
  return CodedInputStream(reinterpret_cast<const uint8_t*>(bytes.data()),
                          static_cast<int>(bytes.size()));
}

// A map entry's name and encoded value.
bool ReadEntry(absl::string_view entry, absl::string_view* name, absl::string_view* value) {
  CodedInputStream in = Reader(entry);
  while (const uint32_t tag = in.ReadTag()) {
    if (tag == kAttributesTag) {
      if (!ReadBytes(&in, name)) return false;
    } else if (tag == kEntryValueTag) {
      if (!ReadBytes(&in, value)) return false;
    } else {
      return false;
    }
  }
  return in.ConsumedEntireMessage();
}

// Of the key attributes of `item`, which holds the whole key if `is_key`. What is wrong is said by
// the checks that the leader makes too.
absl::StatusOr<model::Token> TokenOfItem(absl::string_view item, bool is_key,
                                         const model::TableSchema& schema) {
  ASSIGN_OR_RETURN(auto key, FindEncodedAttribute(item, schema.key.partition.name));
  if (key.has_value() && key->type() == schema.key.partition.type) {
    return model::TokenOfKey(schema.id, *key);
  }
  ASSIGN_OR_RETURN(const model::Item decoded, model::DecodeItem(item));
  ASSIGN_OR_RETURN(const model::KeyView view,
                   is_key ? schema.ValidateKey(decoded) : schema.ValidateItemKeys(decoded));
  return model::TokenOfKey(schema.id, *view.partition);
}

absl::StatusOr<model::IndexCodec> FindIndex(const model::TableSchema& schema,
                                            absl::string_view name) {
  const std::optional<model::IndexCodec> index = model::IndexCodec::Find(schema, name);
  if (!index.has_value()) return model::NoSuchIndex(name);
  return *index;
}

absl::StatusOr<model::Token> TokenOfScanStart(const data::v1::Scan& scan,
                                              const model::TableSchema& schema) {
  if (scan.index_name().empty()) return TokenOfItem(scan.exclusive_start_key(), true, schema);
  ASSIGN_OR_RETURN(const model::IndexCodec index, FindIndex(schema, scan.index_name()));
  ASSIGN_OR_RETURN(const model::Item start, model::DecodeItem(scan.exclusive_start_key()));
  ASSIGN_OR_RETURN(const std::string key, index.KeyOfStart(start));
  return model::TokenInKey(key);
}

absl::StatusOr<model::Placeholders> PlaceholdersOf(const data::v1::Expressions& expressions) {
  std::vector<std::pair<std::string, std::string>> names(expressions.names().begin(),
                                                         expressions.names().end());
  ASSIGN_OR_RETURN(model::Item values, model::DecodeItem(expressions.values()));
  return model::Placeholders::Make(std::move(names), std::move(values));
}

// Returns nothing for a search of all partitions.
absl::StatusOr<std::optional<model::Token>> TokenOfSearch(const data::v1::Search& search,
                                                          const model::TableSchema& schema) {
  ASSIGN_OR_RETURN(const model::IndexCodec index, FindIndex(schema, search.index_name()));
  RETURN_IF_ERROR(model::CheckIndexKind(index.schema().vector.has_value(), "SearchVectors"));
  if (search.has_first_token()) return std::optional(search.first_token());
  RETURN_IF_ERROR(model::ValidateSearchVector(*index.schema().vector, search.vector()));
  ASSIGN_OR_RETURN(model::Placeholders placeholders, PlaceholdersOf(search.expressions()));
  ASSIGN_OR_RETURN(const model::SearchCondition condition,
                   model::SearchCondition::Parse(search.expressions().key_condition(),
                                                 index.schema(), &placeholders));
  if (condition.hash == nullptr) return std::nullopt;
  return std::optional(model::TokenInKey(index.Prefix({condition.hash})));
}

absl::StatusOr<model::Token> TokenOfQuery(const data::v1::Query& query,
                                          const model::TableSchema& schema) {
  const auto& expressions = query.expressions();
  ASSIGN_OR_RETURN(model::Placeholders placeholders, PlaceholdersOf(expressions));
  if (!query.index_name().empty()) {
    ASSIGN_OR_RETURN(const model::IndexCodec index, FindIndex(schema, query.index_name()));
    RETURN_IF_ERROR(model::CheckIndexKind(index.schema().vector.has_value(), "Query"));
    ASSIGN_OR_RETURN(
        const model::IndexCondition selected,
        model::IndexCondition::Parse(expressions.key_condition(), index, &placeholders));
    return model::TokenInKey(selected.partition.start);
  }
  ASSIGN_OR_RETURN(
      const model::KeyCondition condition,
      model::KeyCondition::Parse(expressions.key_condition(), schema.key, &placeholders));
  return model::TokenOfKey(schema.id, condition.partition);
}

}  // namespace

absl::StatusOr<std::optional<AttributeValue>> FindEncodedAttribute(absl::string_view item,
                                                                   absl::string_view name) {
  if (item.size() > model::kLargeItemBytesMax) {
    return model::ValidationError(model::kPutTooLarge);
  }
  CodedInputStream in = Reader(item);
  while (const uint32_t tag = in.ReadTag()) {
    absl::string_view entry;
    absl::string_view entry_name;
    absl::string_view value;
    if (tag != kAttributesTag || !ReadBytes(&in, &entry)) return Malformed();
    if (!ReadEntry(entry, &entry_name, &value)) return Malformed();
    if (entry_name != name) continue;
    ASSIGN_OR_RETURN(AttributeValue decoded, model::DecodeValue(value));
    return std::make_optional(std::move(decoded));
  }
  if (!in.ConsumedEntireMessage()) return Malformed();
  return std::optional<AttributeValue>();
}

const std::string& IndexNameOf(const data::v1::Request& request) {
  if (request.has_search()) return request.search().index_name();
  return request.has_query() ? request.query().index_name() : request.scan().index_name();
}

absl::Status CheckIndexIsReadable(const model::TableSchema& schema, absl::string_view name) {
  ASSIGN_OR_RETURN(const model::IndexCodec index, FindIndex(schema, name));
  if (!index.schema().backfilling) return absl::OkStatus();
  if (index.schema().vector.has_value())
    return model::ValidationError(absl::StrCat("Cannot search backfilling vector index: ", name));
  return model::ValidationError(
      absl::StrCat("Cannot read from backfilling global secondary index: ", name));
}

absl::StatusOr<std::optional<model::Token>> TokenOfRequest(const data::v1::Request& request,
                                                           const model::TableSchema& schema) {
  switch (request.operation_case()) {
    case data::v1::Request::kGet: {
      ASSIGN_OR_RETURN(const model::Token token, TokenOfItem(request.get().key(), true, schema));
      return std::make_optional(token);
    }
    case data::v1::Request::kPut: {
      ASSIGN_OR_RETURN(const model::Token token, TokenOfItem(request.put().item(), false, schema));
      return std::make_optional(token);
    }
    case data::v1::Request::kDelete: {
      ASSIGN_OR_RETURN(const model::Token token,
                       TokenOfItem(request.delete_().key(), true, schema));
      return std::make_optional(token);
    }
    case data::v1::Request::kUpdate: {
      ASSIGN_OR_RETURN(const model::Token token, TokenOfItem(request.update().key(), true, schema));
      return std::make_optional(token);
    }
    case data::v1::Request::kQuery: {
      if (key_value::IsHashedPrefixQuery(request))
        return std::optional(request.query().prefix().first_token());
      ASSIGN_OR_RETURN(const model::Token token, TokenOfQuery(request.query(), schema));
      return std::make_optional(token);
    }
    case data::v1::Request::kScan: {
      const std::string& start = request.scan().exclusive_start_key();
      if (start.empty()) return std::optional<model::Token>();
      ASSIGN_OR_RETURN(const model::Token token, TokenOfScanStart(request.scan(), schema));
      return std::make_optional(token);
    }
    case data::v1::Request::kSearch:
      return TokenOfSearch(request.search(), schema);
    case data::v1::Request::kCheck: {
      ASSIGN_OR_RETURN(const model::Token token, TokenOfItem(request.check().key(), true, schema));
      return std::make_optional(token);
    }
    default:
      break;
  }
  return model::ValidationError("The request names no operation");
}

}  // namespace ringleader::client
