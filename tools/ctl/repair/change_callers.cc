#include "ctl/repair/change_callers.h"

#include <algorithm>
#include <cstdlib>
#include <utility>

#include "absl/strings/str_cat.h"
#include "absl/strings/str_join.h"
#include "common/base/status.h"
#include "ctl/access/audit_search.h"

namespace ringleader::ctl {
namespace {

// A write may wait this long between its event and its change, for example for a cache's lease.
constexpr int64_t kEventDistanceSecondsMax = 2;
// An event that is at most this much further away than the nearest one may be the cause too.
constexpr int64_t kEventMarginMicros = 100'000;

struct ItemWrite {
  int64_t time_us = 0;
  std::string caller;
};

// Searches only the seconds around the changes.
absl::Status FindItemWrites(const Context& context, const std::string& table, const Item& key,
                            const std::vector<int64_t>& times_us, std::vector<ItemWrite>& writes) {
  std::vector<std::pair<int64_t, int64_t>> spans;
  for (const int64_t time_us : times_us) {
    if (time_us == 0) continue;
    const int64_t since_s = time_us / 1'000'000 - kEventDistanceSecondsMax;
    if (spans.empty() || spans.back().second < since_s) spans.emplace_back(since_s, 0);
    spans.back().second = since_s + 2 * kEventDistanceSecondsMax + 1;
  }
  audit::v1::SearchRequest request;
  request.set_table(table);
  request.set_limit(INT32_MAX);
  for (const auto& [since_s, until_s] : spans) {
    request.set_since_s(since_s);
    request.set_until_s(until_s);
    ASSIGN_OR_RETURN(
        const audit::v1::SearchResponse found,
        SearchAuditTrailByKey(context, request, [&key](const Item& each) { return each == key; }));
    if (!found.unreachable().empty())
      return MakeError(ErrorKind::kUnavailable, absl::StrJoin(found.unreachable(), "; "));
    for (const audit::v1::Event& event : found.events()) {
      AuditEventView view = ViewOfEvent(event);
      if (view.is_item_write) writes.push_back({event.time_us(), std::move(view.caller)});
    }
  }
  return absl::OkStatus();
}

}  // namespace

// With a part of the events, it could name the wrong caller.
std::vector<std::set<std::string>> FindCallers(const Context& context, const std::string& table,
                                               const Item& key,
                                               const std::vector<int64_t>& times_us) {
  std::vector<std::set<std::string>> callers(times_us.size());
  if (context.identity == nullptr) return callers;
  std::vector<ItemWrite> writes;
  if (const absl::Status found = FindItemWrites(context, table, key, times_us, writes);
      !found.ok()) {
    context.Warn(absl::StrCat("the callers are not shown: ", found.message()));
    return callers;
  }
  for (size_t i = 0; i < times_us.size(); ++i) {
    const auto distance = [&](const ItemWrite& write) {
      return std::abs(write.time_us - times_us[i]);
    };
    const auto nearest = std::ranges::min_element(writes, {}, distance);
    if (nearest == writes.end() || distance(*nearest) > kEventDistanceSecondsMax * 1'000'000)
      continue;
    for (const ItemWrite& write : writes) {
      if (distance(write) <= distance(*nearest) + kEventMarginMicros)
        callers[i].insert(write.caller);
    }
  }
  return callers;
}

}  // namespace ringleader::ctl
