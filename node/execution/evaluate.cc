#include "node/execution/evaluate.h"

#include <algorithm>
#include <utility>
#include <vector>

#include "absl/strings/str_cat.h"
#include "common/base/status.h"
#include "common/probes/mutants.h"
#include "model/bucket_keys.h"
#include "model/error.h"
#include "model/error_cause.h"
#include "model/expression/key_paths.h"
#include "model/expression/update.h"
#include "model/item.h"
#include "model/item_codec.h"
#include "model/large_items.h"
#include "node/execution/change_records.h"
#include "node/execution/index_entries.h"

namespace ringleader {
namespace {

using data::v1::ReturnValues;
using model::Item;

constexpr absl::string_view kConditionFailed = "The conditional request failed";

// What the three kinds of write have in common, taken apart.
struct WriteParts {
  explicit WriteParts(ReadMicros clock) : now(clock) {}

  const ReadMicros now;
  model::Placeholders placeholders;
  std::optional<model::Condition> condition;
  std::optional<model::Update> update;
  Item given;  // the item of a put, the key of the others
  std::string key;
  ReturnValues return_values = data::v1::RETURN_VALUES_NONE;
  bool item_on_failure = false;
  bool measures = false;  // the response gets the size of the new item
};

Evaluation Refused(const absl::Status& status) { return {.response = StatusResponse(status)}; }

absl::Status CheckReturnValues(ReturnValues values, bool is_update) {
  if (values == data::v1::RETURN_VALUES_NONE || values == data::v1::RETURN_VALUES_ALL_OLD) {
    return absl::OkStatus();
  }
  if (!data::v1::ReturnValues_IsValid(values)) {
    return model::ValidationError("Return values set to invalid value");
  }
  if (is_update) return absl::OkStatus();
  return model::ValidationError("ReturnValues can only be ALL_OLD or NONE");
}

// Returns the expressions' values, with the leader's time if that is later than the client's.
absl::StatusOr<Item> ValuesOfWrite(const data::v1::Expressions& expressions, ReadMicros now) {
  ASSIGN_OR_RETURN(Item values, model::DecodeItem(expressions.values()));
  const model::AttributeValue* const given = values.Find(key_value::kNowPlaceholder);
  if (given == nullptr || given->type() != model::AttributeType::kNumber ||
      MUTANT("write-trusts-clients-time"))
    return values;
  ASSIGN_OR_RETURN(model::Decimal seconds,
                   model::Decimal::Parse(absl::StrCat(now() / 1000, "e-3")));
  if (given->number() < seconds)
    values.Set(key_value::kNowPlaceholder, model::AttributeValue::Number(std::move(seconds)));
  return values;
}

absl::StatusOr<model::Placeholders> PlaceholdersWith(const data::v1::Expressions& expressions,
                                                     Item values) {
  return model::Placeholders::Make({expressions.names().begin(), expressions.names().end()},
                                   std::move(values));
}

absl::Status ParseExpressions(const data::v1::Expressions& expressions, bool is_update,
                              const model::KeySchema& key, WriteParts* parts) {
  if (expressions.ByteSizeLong() == 0) return absl::OkStatus();
  ASSIGN_OR_RETURN(Item values, ValuesOfWrite(expressions, parts->now));
  ASSIGN_OR_RETURN(parts->placeholders, PlaceholdersWith(expressions, std::move(values)));
  if (is_update && !expressions.update().empty()) {
    ASSIGN_OR_RETURN(parts->update,
                     model::Update::Parse(expressions.update(), &parts->placeholders));
  }
  if (!expressions.condition().empty()) {
    ASSIGN_OR_RETURN(parts->condition, model::Condition::Parse(expressions.condition(),
                                                               model::ExpressionKind::kCondition,
                                                               &parts->placeholders));
  }
  RETURN_IF_ERROR(parts->placeholders.CheckAllUsed());
  return CheckKeyPaths(key, parts->condition, std::nullopt);
}

// Put, Delete and Update differ in what they call their item and in what they allow.
template <typename Write>
absl::Status TakeWrite(const Write& write, const std::string& given, bool is_update,
                       const TableInfo& table, const model::TokenRange& range, bool is_put,
                       WriteParts* parts) {
  if constexpr (requires { write.return_values(); }) parts->return_values = write.return_values();
  parts->item_on_failure = write.return_item_on_condition_failure();
  RETURN_IF_ERROR(CheckReturnValues(parts->return_values, is_update));
  RETURN_IF_ERROR(ParseExpressions(write.expressions(), is_update, table.schema.key, parts));
  ASSIGN_OR_RETURN(parts->given, model::DecodeItem(given));
  model::KeyView key;
  if (is_put) {
    RETURN_IF_ERROR(table.schema.large_items
                        ? model::ValidateLargeItem(parts->given)
                        : model::ValidateItem(parts->given, model::kPutTooLarge));
    ASSIGN_OR_RETURN(key, table.schema.ValidateItemKeys(parts->given));
  } else {
    ASSIGN_OR_RETURN(key, table.schema.ValidateKey(parts->given));
  }
  if (parts->update.has_value()) RETURN_IF_ERROR(parts->update->CheckKeys(table.schema.key));
  RETURN_IF_ERROR(CheckToken(model::TokenOfKey(table.schema.id, *key.partition), range));
  parts->key = model::EncodeItemKey(table.schema.id, key);
  return absl::OkStatus();
}

absl::Status TakeApart(const data::v1::Request& request, const TableInfo& table,
                       const model::TokenRange& range, WriteParts* parts) {
  if (request.has_put()) {
    return TakeWrite(request.put(), request.put().item(), false, table, range, true, parts);
  }
  if (request.has_delete_()) {
    return TakeWrite(request.delete_(), request.delete_().key(), false, table, range, false, parts);
  }
  if (request.has_check()) {
    return TakeWrite(request.check(), request.check().key(), false, table, range, false, parts);
  }
  return TakeWrite(request.update(), request.update().key(), true, table, range, false, parts);
}

Evaluation ConditionFailed(const WriteParts& parts, const std::optional<std::string>& before) {
  Evaluation failed{.kind = Evaluation::Kind::kNothing};
  failed.response = ErrorResponse(data::v1::ERROR_CONDITION_FAILED, kConditionFailed);
  if (parts.item_on_failure && before.has_value()) failed.response.set_item(*before);
  return failed;
}

// The item after an update; `before` is null if there was none.
absl::StatusOr<Item> Updated(const WriteParts& parts, const TableInfo& table, const Item* before) {
  if (!parts.update.has_value()) return before != nullptr ? *before : parts.given;
  ASSIGN_OR_RETURN(Item after, parts.update->Apply(before != nullptr ? *before : parts.given));
  RETURN_IF_ERROR(model::ValidateItem(after, model::kUpdateTooLarge));
  RETURN_IF_ERROR(ValidateChangedIndexKeys(table.schema, before, after));
  return after;
}

void SetReturned(const WriteParts& parts, const Item* before, const std::string& before_bytes,
                 const Item* after, const std::string& after_bytes, data::v1::Response* response) {
  const auto project = [&](const Item& item) {
    return model::EncodeItem(model::Projection(parts.update->Paths()).Apply(item));
  };
  switch (parts.return_values) {
    case data::v1::RETURN_VALUES_ALL_OLD:
      if (before != nullptr) response->set_item(before_bytes);
      return;
    case data::v1::RETURN_VALUES_ALL_NEW:
      if (after != nullptr) response->set_item(after_bytes);
      return;
    case data::v1::RETURN_VALUES_UPDATED_OLD:
      if (before != nullptr && parts.update.has_value()) response->set_item(project(*before));
      return;
    case data::v1::RETURN_VALUES_UPDATED_NEW:
      if (after != nullptr && parts.update.has_value()) response->set_item(project(*after));
      return;
    default:
      return;
  }
}

bool HasDerivedRecords(const model::TableSchema& table) {
  return !table.local_indexes.empty() || !table.global_indexes.empty() || table.stream.enabled() ||
         table.archive.enabled();
}

// Puts and deletes must read the old item to maintain indexes and streams, or to report capacity.
bool NeedsBothItems(const data::v1::Request& request, const TableInfo& table) {
  return request.wants_capacity() || HasDerivedRecords(table.schema);
}

void AddDerived(const data::v1::Request& request, const TableInfo& table, const Item* before,
                const Item* after, Evaluation* evaluation) {
  if (!NeedsBothItems(request, table)) return;
  data::v1::Capacity* const capacity =
      request.wants_capacity() ? evaluation->response.mutable_capacity() : nullptr;
  AddChangeRecords(table.schema, before, after, evaluation);
  if (AddIndexMutations(table.schema, before, after, kMutationBytesMax, evaluation, capacity))
    return;
  *evaluation = {.kind = Evaluation::Kind::kNothing,
                 .response = ErrorResponse(data::v1::ERROR_VALIDATION,
                                           "The item, its index entries and its stream records "
                                           "together exceed 14 MiB when encoded")};
}

// The rest of an evaluation, once the item as it is has been found.
Evaluation Decide(const data::v1::Request& request, const WriteParts& parts, const TableInfo& table,
                  const std::optional<std::string>& before_bytes, const Item* before) {
  if (parts.condition.has_value() && !parts.condition->Holds(before)) {
    return ConditionFailed(parts, before_bytes);
  }
  Evaluation done{.kind = Evaluation::Kind::kEffect};
  Mutation& item = done.mutations.emplace_back(Mutation{.key = parts.key});
  const std::string old = before_bytes.value_or("");
  if (request.has_check()) {
    done.kind = Evaluation::Kind::kNothing;
    AddDerived(request, table, before, before, &done);
    return done;
  }
  if (request.has_delete_()) {
    if (before == nullptr) done.kind = Evaluation::Kind::kNothing;
    SetReturned(parts, before, old, nullptr, "", &done.response);
    AddDerived(request, table, before, nullptr, &done);
    return done;
  }
  if (request.has_put()) {
    item.value = model::EncodeItem(parts.given);
    if (parts.measures) done.response.set_item_bytes(model::ItemBytes(parts.given));
    SetReturned(parts, before, old, nullptr, "", &done.response);
    AddDerived(request, table, before, &parts.given, &done);
    return done;
  }
  if (before == nullptr && parts.update.has_value() && !parts.update->CanCreate()) {
    done.kind = Evaluation::Kind::kNothing;
    AddDerived(request, table, nullptr, nullptr, &done);
    return done;
  }
  absl::StatusOr<Item> after = Updated(parts, table, before);
  if (!after.ok()) {
    // Whether it applies depends on the item: the refusal is an answer about the state.
    return {.kind = Evaluation::Kind::kNothing, .response = StatusResponse(after.status())};
  }
  std::string bytes = model::EncodeItem(*after);
  SetReturned(parts, before, old, &*after, bytes, &done.response);
  if (before_bytes.has_value() && bytes == *before_bytes) done.kind = Evaluation::Kind::kNothing;
  item.value = std::move(bytes);
  if (parts.measures) done.response.set_item_bytes(model::ItemBytes(*after));
  AddDerived(request, table, before, &*after, &done);
  return done;
}

absl::Status DecodeStored(const std::optional<std::string>& bytes, Item* item) {
  if (!bytes.has_value()) return absl::OkStatus();
  auto decoded = model::DecodeItem(*bytes);
  if (!decoded.ok()) return absl::DataLossError(decoded.status().message());
  *item = *std::move(decoded);
  return absl::OkStatus();
}

absl::StatusOr<Evaluation> Evaluate(const data::v1::Request& request, const TableInfo& table,
                                    const model::TokenRange& range, const ReadCurrent& current,
                                    ReadMicros now, bool measures) {
  WriteParts parts(now);
  parts.measures = measures;
  if (absl::Status taken = TakeApart(request, table, range, &parts); !taken.ok()) {
    return Refused(taken);
  }
  std::optional<std::string> before_bytes;
  Item before;
  if (!IsBlindPut(request, table)) {
    ASSIGN_OR_RETURN(before_bytes, current(parts.key));
    RETURN_IF_ERROR(DecodeStored(before_bytes, &before));
  }
  Evaluation evaluation =
      Decide(request, parts, table, before_bytes, before_bytes.has_value() ? &before : nullptr);
  evaluation.has_global_index = !table.schema.global_indexes.empty();
  if (evaluation.mutations.empty()) evaluation.unchanged_key = std::move(parts.key);
  return evaluation;
}

const std::string& NamedItem(const data::v1::Request& action) {
  if (action.has_put()) return action.put().item();
  if (action.has_delete_()) return action.delete_().key();
  if (action.has_update()) return action.update().key();
  return action.has_check() ? action.check().key() : action.get().key();
}

}  // namespace

bool Evaluation::ChangesGlobalIndex() const {
  return std::ranges::any_of(mutations, [](const Mutation& mutation) {
    return mutation.kind == Mutation::Kind::kIndexChange;
  });
}

size_t Evaluation::MutationBytes() const {
  size_t bytes = 0;
  for (const Mutation& mutation : mutations)
    bytes += mutation.value.has_value() ? mutation.value->size() : 0;
  return bytes;
}

bool IsBlindPut(const data::v1::Request& request, const TableInfo& table) {
  return request.has_put() && request.put().expressions().condition().empty() &&
         request.put().return_values() == data::v1::RETURN_VALUES_NONE &&
         !NeedsBothItems(request, table);
}

absl::StatusOr<Evaluation> EvaluateWrite(const data::v1::Request& request, const TableInfo& table,
                                         const model::TokenRange& range, const ReadCurrent& current,
                                         ReadMicros now) {
  return Evaluate(request, table, range, current, now, /*measures=*/false);
}

absl::StatusOr<Evaluation> EvaluateAction(const data::v1::Request& action, const TableInfo& table,
                                          const model::TokenRange& range,
                                          const ReadCurrent& current, ReadMicros now) {
  return Evaluate(action, table, range, current, now, /*measures=*/true);
}

absl::StatusOr<Evaluation> EvaluateCommit(const std::string& key, std::optional<std::string> after,
                                          const TableInfo& table, const ReadCurrent& current) {
  Evaluation evaluation{.kind = Evaluation::Kind::kEffect,
                        .has_global_index = !table.schema.global_indexes.empty()};
  evaluation.mutations.push_back({.key = key, .value = std::move(after)});
  if (!HasDerivedRecords(table.schema)) return evaluation;
  ASSIGN_OR_RETURN(const std::optional<std::string> before_bytes, current(key));
  Item old_item;
  Item new_item;
  RETURN_IF_ERROR(DecodeStored(before_bytes, &old_item));
  RETURN_IF_ERROR(DecodeStored(evaluation.mutations.front().value, &new_item));
  const Item* const from = before_bytes.has_value() ? &old_item : nullptr;
  const Item* const to = evaluation.mutations.front().value.has_value() ? &new_item : nullptr;
  AddChangeRecords(table.schema, from, to, &evaluation);
  AddIndexMutations(table.schema, from, to, SIZE_MAX, &evaluation, nullptr);
  return evaluation;
}

absl::StatusOr<std::string> KeyOfAction(const data::v1::Request& action, const TableInfo& table) {
  ASSIGN_OR_RETURN(const Item item, model::DecodeItem(NamedItem(action)));
  ASSIGN_OR_RETURN(const model::KeyView key, action.has_put() ? table.schema.ValidateItemKeys(item)
                                                              : table.schema.ValidateKey(item));
  return model::EncodeItemKey(table.schema.id, key);
}

data::v1::Response ErrorResponse(data::v1::Error error, absl::string_view message) {
  data::v1::Response response;
  response.set_error(error);
  response.set_message(model::Readable(message));
  return response;
}

data::v1::Response StatusResponse(const absl::Status& status) {
  switch (status.code()) {
    case absl::StatusCode::kInvalidArgument: {
      data::v1::Response response = ErrorResponse(data::v1::ERROR_VALIDATION, status.message());
      response.set_cause(static_cast<uint32_t>(model::CauseOf(status)));
      return response;
    }
    case absl::StatusCode::kOutOfRange:
      return ErrorResponse(data::v1::ERROR_WRONG_ROUTE, status.message());
    case absl::StatusCode::kUnavailable:
      return ErrorResponse(data::v1::ERROR_UNAVAILABLE, status.message());
    default:
      return ErrorResponse(data::v1::ERROR_INTERNAL, status.message());
  }
}

absl::Status CheckToken(model::Token token, const model::TokenRange& range) {
  if (range.Contains(token)) return absl::OkStatus();
  return absl::OutOfRangeError("the key belongs to another partition");
}

absl::Status CheckKeyPaths(const model::KeySchema& key,
                           const std::optional<model::Condition>& condition,
                           const std::optional<model::Projection>& projection) {
  std::vector<const model::Path*> paths;
  if (condition.has_value()) paths = condition->Paths();
  if (projection.has_value()) {
    for (const model::Path& path : projection->paths()) paths.push_back(&path);
  }
  return model::ValidateKeyPaths(key, paths);
}

absl::StatusOr<model::Placeholders> MakePlaceholders(const data::v1::Expressions& expressions) {
  ASSIGN_OR_RETURN(Item values, model::DecodeItem(expressions.values()));
  return PlaceholdersWith(expressions, std::move(values));
}

}  // namespace ringleader
