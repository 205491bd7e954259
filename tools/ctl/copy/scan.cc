#include "ctl/copy/scan.h"

#include <algorithm>
#include <cmath>
#include <utility>

#include "absl/strings/match.h"
#include "absl/strings/str_cat.h"
#include "common/base/status.h"
#include "jobs/formats/json_outline.h"
#include "model/json.h"
#include "ringleader/error.h"

namespace ringleader::ctl {
namespace {

constexpr double kScanLimitMax = 100'000;

}  // namespace

absl::Status SourceScan::Run(const std::vector<CopyPosition>& segments, const TakePage& take,
                             Duration time_max) {
  const Instant began = SystemClock().Now();
  return workers_.Run(segments.size(), [&](size_t segment) {
    CopyPosition position = segments[segment];
    while (!position.is_done && !workers_.has_failed() &&
           WaiterElapsed(began, SystemClock().Now()) < time_max) {
      RETURN_IF_ERROR(ReadPage(segment, segments.size(), position, take));
    }
    return absl::OkStatus();
  });
}

// With a rate, each page is sized to cost about one second of its segment's share.
absl::Status SourceScan::ReadPage(size_t segment, size_t segments, CopyPosition& position,
                                  const TakePage& take) {
  std::string request = absl::StrCat(R"("ConsistentRead":true,"ReturnConsumedCapacity":"TOTAL",)",
                                     "\"Segment\":", segment, ",\"TotalSegments\":", segments);
  if (!position.after.empty()) absl::StrAppend(&request, ",\"ExclusiveStartKey\":", position.after);
  if (const double rate = source_.reads().rate(); rate > 0) {
    const double limit = items_per_unit_ * std::max(1.0, rate / static_cast<double>(segments));
    absl::StrAppend(&request, ",\"Limit\":", std::lround(std::clamp(limit, 1.0, kScanLimitMax)));
  }
  ASSIGN_OR_RETURN(const std::string page, source_.CallTable("Scan", request));
  const std::vector<records::JsonMember> members = records::JsonMembers(page);
  const absl::string_view list = records::FindMember(members, "Items");
  if (!absl::StartsWith(list, "["))
    return MakeError(ErrorKind::kInternal, "the source has sent a page without Items");
  std::vector<model::Item> items;
  for (const absl::string_view json : records::JsonElements(list)) {
    ASSIGN_OR_RETURN(items.emplace_back(), model::ItemFromJson(json));
  }
  double units = JsonNumberAt(records::FindMember(members, "ConsumedCapacity"), "CapacityUnits");
  if (units <= 0) units = std::ceil(static_cast<double>(page.size()) / kBytesPerReadUnit);
  if (!items.empty()) items_per_unit_ = static_cast<double>(items.size()) / units;
  const absl::string_view last = records::FindMember(members, "LastEvaluatedKey");
  position.is_done = records::JsonMembers(last).empty();
  position.after = position.is_done ? "" : std::string(last);
  RETURN_IF_ERROR(take(segment, std::move(items), position));
  source_.reads().Pay(units);
  return absl::OkStatus();
}

}  // namespace ringleader::ctl
