#include "gateway/dynamodb/operations/items/update_size.h"

#include <algorithm>
#include <utility>

#include "common/base/status.h"
#include "model/error.h"
#include "model/expression/update.h"
#include "model/item_codec.h"

namespace ringleader::dynamodb {
namespace {

// DynamoDB documents none of these charges. They were measured at AWS by dynamodb-conformance.
constexpr size_t kUpdateBytes = 3;
constexpr size_t kWritingActionBytes = 19;  // SET and ADD
constexpr size_t kRemovingActionBytes = 2;  // REMOVE and DELETE
constexpr size_t kListIndexBytes = 1;
constexpr size_t kNestingBytes = 4;  // of a map or a list with one element

size_t GivenValueBytes(const model::UpdateValue& value) {
  size_t bytes = value.value == nullptr ? 0 : model::ValueBytes(*value.value);
  for (const model::UpdateValue& operand : value.operands) bytes += GivenValueBytes(operand);
  return bytes;
}

// An action on a nested path counts as if it wrote an attribute that holds nothing else.
size_t ActionBytes(const model::UpdateAction& action) {
  using Kind = model::UpdateAction::Kind;
  if (action.kind == Kind::kRemove || action.kind == Kind::kDelete) return kRemovingActionBytes;
  size_t bytes = kWritingActionBytes + kNestingBytes * (action.path.size() - 1);
  for (const model::PathElement& element : action.path)
    bytes += element.is_index ? kListIndexBytes : element.name.size();
  return bytes + GivenValueBytes(action.value);
}

}  // namespace

absl::Status CheckAssignedBytes(const data::v1::Expressions& expressions) {
  // An ordinary update is far below the limit, and is not parsed again.
  const auto uses = static_cast<size_t>(std::ranges::count(expressions.update(), ':'));
  if (uses * expressions.values().size() < model::kItemBytesMax / 2) return absl::OkStatus();
  ASSIGN_OR_RETURN(model::Item values, model::DecodeItem(expressions.values()));
  std::vector<std::pair<std::string, std::string>> names;
  for (const auto& [placeholder, name] : expressions.names()) names.emplace_back(placeholder, name);
  ASSIGN_OR_RETURN(model::Placeholders placeholders,
                   model::Placeholders::Make(std::move(names), std::move(values)));
  ASSIGN_OR_RETURN(const model::Update update,
                   model::Update::Parse(expressions.update(), &placeholders));
  size_t bytes = kUpdateBytes;
  for (const model::UpdateAction& action : update.actions()) bytes += ActionBytes(action);
  if (bytes <= model::kItemBytesMax) return absl::OkStatus();
  return model::ValidationError(model::kUpdateTooLarge);
}

}  // namespace ringleader::dynamodb
