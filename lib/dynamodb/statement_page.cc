// A page token is the Base64 of "2:CHECKSUM:POSITION:" and the encoded start key. The checksum only
// detects a token of another statement; a forged token can select nothing that the statement does
// not. The version changes with the planner's choice of reads, to which POSITION refers.
#include "dynamodb/statement_page.h"

#include <optional>
#include <utility>

#include "absl/strings/escaping.h"
#include "absl/strings/numbers.h"
#include "absl/strings/str_cat.h"
#include "absl/strings/str_split.h"
#include "absl/strings/strip.h"
#include "common/base/status.h"
#include "model/error.h"
#include "model/item_codec.h"

namespace ringleader::dynamodb {
namespace {

using model::partiql::Plan;

constexpr uint64_t kStatementPageBytes = 1 << 20;

std::string TokenPrefixOf(const Plan& plan) { return absl::StrCat("2:", plan.checksum, ":"); }

data::v1::Expressions WireExpressionsOf(const Plan& plan, size_t position) {
  const model::partiql::Expressions& expressions = plan.expressions;
  data::v1::Expressions wire;
  wire.set_condition(expressions.condition);
  wire.set_update(expressions.update);
  wire.set_projection(expressions.projection);
  wire.set_filter(expressions.filter);
  wire.set_key_condition(expressions.key_condition);
  for (const auto& [placeholder, name] : expressions.names) {
    (*wire.mutable_names())[placeholder] = name;
  }
  model::AttributeMap values = expressions.values;
  if (plan.operation == Plan::Operation::kQuery) {
    for (const model::Attribute& key : plan.keys[position]) values.Set(key.name, key.value);
    if (const std::string& own = plan.bounds[position].sort_condition; !own.empty()) {
      absl::StrAppend(wire.mutable_key_condition(), " AND ", own);
      (*wire.mutable_names())[std::string(model::partiql::kSortPlaceholder)] = plan.sort_attribute;
    }
  }
  wire.set_values(model::EncodeItem(values));
  return wire;
}

data::v1::ReturnValues WireReturning(model::partiql::Returning returning) {
  static_assert(static_cast<int>(model::partiql::Returning::kModifiedNew) ==
                data::v1::RETURN_VALUES_UPDATED_NEW);
  return static_cast<data::v1::ReturnValues>(returning);
}

}  // namespace

data::v1::Request RequestOfPlan(const Plan& plan, size_t position, bool returns_item_on_failure) {
  data::v1::Request request;
  request.set_table_name(plan.table);
  const auto set_read = [&](auto& read) {
    *read.mutable_expressions() = WireExpressionsOf(plan, position);
    read.set_index_name(plan.index);
  };
  const auto set_write = [&](auto& write) {
    *write.mutable_expressions() = WireExpressionsOf(plan, position);
    write.set_return_item_on_condition_failure(returns_item_on_failure);
  };
  const std::string key = model::EncodeItem(plan.keys[position]);
  switch (plan.operation) {
    case Plan::Operation::kGet:
      request.mutable_get()->set_key(key);
      break;
    case Plan::Operation::kQuery:
      set_read(*request.mutable_query());
      request.mutable_query()->set_backward(plan.backward);
      break;
    case Plan::Operation::kScan:
      set_read(*request.mutable_scan());
      break;
    case Plan::Operation::kPut:
      set_write(*request.mutable_put());
      request.mutable_put()->set_item(model::EncodeItem(plan.item));
      break;
    case Plan::Operation::kUpdate:
      set_write(*request.mutable_update());
      request.mutable_update()->set_key(key);
      request.mutable_update()->set_return_values(WireReturning(plan.returning));
      break;
    case Plan::Operation::kDelete:
      set_write(*request.mutable_delete_());
      request.mutable_delete_()->set_key(key);
      request.mutable_delete_()->set_return_values(WireReturning(plan.returning));
      break;
    case Plan::Operation::kCheck:
      set_write(*request.mutable_check());
      request.mutable_check()->set_key(key);
      break;
  }
  return request;
}

absl::StatusOr<StatementPage> StatementPage::Start(const Plan& plan, uint32_t limit,
                                                   absl::string_view token) {
  if (plan.operation == Plan::Operation::kCheck) {
    return model::ValidationError(kMisplacedExistsMessage);
  }
  StatementPage page(plan, limit);
  if (token.empty()) return page;
  std::string decoded;
  const bool is_base64 = absl::Base64Unescape(token, &decoded);
  absl::string_view rest = decoded;
  if (!is_base64 || !plan.is_read() || !absl::ConsumePrefix(&rest, TokenPrefixOf(plan))) {
    return model::ValidationError("NextToken does not match request");
  }
  const std::pair<absl::string_view, absl::string_view> parts =
      absl::StrSplit(rest, absl::MaxSplits(':', 1));
  if (!absl::SimpleAtoi(parts.first, &page.position_) || page.position_ >= plan.keys.size()) {
    return model::ValidationError("Invalid NextToken");
  }
  page.start_key_ = std::string(parts.second);
  return page;
}

data::v1::Request StatementPage::NextRequest(bool returns_item_on_failure) const {
  data::v1::Request request = RequestOfPlan(*plan_, position_, returns_item_on_failure);
  const auto resume = [&](auto& read) {
    read.set_exclusive_start_key(start_key_);
    if (limit_ != 0) read.set_limit(limit_ - static_cast<uint32_t>(evaluated_));
  };
  if (request.has_query()) resume(*request.mutable_query());
  if (request.has_scan()) resume(*request.mutable_scan());
  return request;
}

absl::Status StatementPage::AddRow(const std::string& encoded_item) {
  ASSIGN_OR_RETURN(model::Item item, model::DecodeItem(encoded_item));
  std::optional<model::Item> row = plan_->rows.Select(std::move(item));
  if (row.has_value()) rows_.push_back(*std::move(row));
  return absl::OkStatus();
}

absl::Status StatementPage::Take(const data::v1::Response& response) {
  if (!response.item().empty()) RETURN_IF_ERROR(AddRow(response.item()));
  for (const std::string& item : response.page().items()) RETURN_IF_ERROR(AddRow(item));
  evaluated_ += response.page().scanned_count() + (response.found() ? 1 : 0);
  evaluated_bytes_ += response.page().scanned_bytes() + response.item().size();
  start_key_ = response.page().last_evaluated_key();
  if (plan_->operation == Plan::Operation::kQuery && !start_key_.empty()) {
    ASSIGN_OR_RETURN(const model::Item stopped, model::DecodeItem(start_key_));
    const model::AttributeValue* sort_key = stopped.Find(plan_->sort_attribute);
    if (sort_key != nullptr && *sort_key == plan_->bounds[position_].last_sort_key)
      start_key_.clear();
  }
  if (start_key_.empty()) ++position_;
  is_full_ = !start_key_.empty() || evaluated_bytes_ >= kStatementPageBytes ||
             (limit_ != 0 && evaluated_ >= limit_);
  return absl::OkStatus();
}

std::string StatementPage::NextToken() const {
  if (position_ == plan_->keys.size()) return "";
  return absl::Base64Escape(absl::StrCat(TokenPrefixOf(*plan_), position_, ":", start_key_));
}

}  // namespace ringleader::dynamodb
