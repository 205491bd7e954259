#include "access/key_visibility.h"

#include <string>
#include <utility>

#include "absl/strings/escaping.h"
#include "access/item_keys.h"

namespace ringleader::access {
namespace {

bool MayReadSubject(const Caller& caller, int64_t now_s, const data::v1::Subject& subject) {
  const bool is_redis = subject.table_id() == 0;
  const policy::Key name = is_redis ? policy::Key::kRedisKey : policy::Key::kLeadingKeys;
  policy::Context context;
  const v1::Catalog::Table* const table = caller.snapshot()->catalog->FindTable(subject.table_id());
  if (std::string key; !subject.key_is_partial() && absl::CUnescape(subject.key(), &key)) {
    context.Add(name, std::move(key));
  } else {
    context.SetAll(name);
  }
  if (is_redis) {
    return caller.Evaluate("ringleader:RedisRead", {"ringleader", subject.table()},
                           std::move(context), now_s) == policy::Effect::kAllow;
  }
  // The policy and the tags of a deleted table are unknown, and another table may have its name.
  if (table == nullptr) return caller.is_root();
  data::v1::Request get;
  get.mutable_get();
  AddOptionKeys(get, context);
  context.SetAll(policy::Key::kAttributes);
  return caller.Evaluate(subject.index().empty() ? "dynamodb:GetItem" : "dynamodb:Query",
                         TableResource(subject.table(), subject.index()), std::move(context),
                         now_s) == policy::Effect::kAllow;
}

}  // namespace

void HideUnreadableKeys(const Caller& caller, int64_t now_s,
                        coordinator::v1::ActivityReport& report) {
  const auto check = [&](data::v1::Subject& subject) {
    if (subject.key().empty() || MayReadSubject(caller, now_s, subject)) return;
    subject.clear_key();
    subject.clear_key_is_partial();
    subject.set_key_is_hidden(true);
  };
  for (auto& row : *report.mutable_keys()) check(*row.mutable_subject());
  for (auto& row : *report.mutable_slow()) check(*row.mutable_timing()->mutable_subject());
}

}  // namespace ringleader::access
