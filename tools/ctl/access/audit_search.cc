#include "ctl/access/audit_search.h"

#include <simdjson.h>

#include <algorithm>
#include <initializer_list>
#include <set>

#include "absl/strings/escaping.h"
#include "absl/strings/str_cat.h"
#include "common/base/status.h"
#include "ctl/access/access_call.h"
#include "ctl/frame/output.h"
#include "model/json.h"

namespace ringleader::ctl {
namespace {

// The limits of one search (docs/operations/audit.md).
constexpr int kAuditEventsDefault = 100;
constexpr int kAuditPageEvents = 1000;
constexpr size_t kAuditPageBytes = 2 << 20;
constexpr int64_t kMicrosPerAuditSecond = 1'000'000;

// Returns the first text that one of the JSON pointers finds. Callers chose these texts, so control
// characters must not reach the terminal.
std::string EventCell(simdjson::dom::element event, std::initializer_list<const char*> pointers) {
  for (const char* pointer : pointers) {
    if (std::string_view text; event.at_pointer(pointer).get(text) == simdjson::SUCCESS) {
      return absl::CHexEscape(std::string(text.substr(text.rfind(':') + 1)));
    }
  }
  return "-";
}

bool IsFullAuditPage(const audit::v1::SearchResponse& page) {
  size_t bytes = 0;
  for (const audit::v1::Event& event : page.events()) bytes += event.json().size();
  return page.events_size() >= kAuditPageEvents || bytes >= kAuditPageBytes;
}

}  // namespace

AuditEventView ViewOfEvent(const audit::v1::Event& event) {
  thread_local simdjson::dom::parser parser;
  simdjson::dom::element root;
  if (parser.parse(event.json()).get(root) != simdjson::SUCCESS) return {};
  AuditEventView view;
  view.caller = EventCell(root, {"/userIdentity/arn", "/userIdentity/accessKeyId"});
  view.name = EventCell(root, {"/eventName"});
  view.resource = EventCell(root, {"/resources/0/ARN", "/requestParameters/roleArn"});
  view.error = EventCell(root, {"/errorCode"});
  if (std::string_view source; root["sourceIPAddress"].get(source) == simdjson::SUCCESS)
    view.source = source;
  if (simdjson::dom::element key;
      root.at_pointer("/requestParameters/key").get(key) == simdjson::SUCCESS)
    view.key = model::ItemFromJson(simdjson::minify(key)).value_or(Item());
  bool only_reads = true;
  view.is_item_write = root["readOnly"].get(only_reads) == simdjson::SUCCESS && !only_reads &&
                       EventCell(root, {"/eventCategory"}) == "Data" && view.error == "-";
  return view;
}

absl::StatusOr<audit::v1::SearchResponse> SearchAuditTrail(
    const Context& context, const audit::v1::SearchRequest& request) {
  ASSIGN_OR_RETURN(const std::string answer, CallAccessService(context, "Audit", request));
  audit::v1::SearchResponse response;
  if (response.ParseFromString(answer)) return response;
  return MakeError(ErrorKind::kInternal, "the coordinator's answer cannot be read");
}

absl::StatusOr<audit::v1::SearchResponse> SearchAuditTrailByKey(
    const Context& context, audit::v1::SearchRequest request,
    absl::FunctionRef<bool(const Item&)> is_wanted) {
  const int limit = request.limit() == 0 ? kAuditEventsDefault : static_cast<int>(request.limit());
  request.set_limit(kAuditPageEvents);
  audit::v1::SearchResponse found;
  std::set<std::string> missing;
  for (bool has_more = true; has_more && found.events_size() < limit;) {
    ASSIGN_OR_RETURN(const audit::v1::SearchResponse page, SearchAuditTrail(context, request));
    missing.insert(page.unreachable().begin(), page.unreachable().end());
    has_more = IsFullAuditPage(page);
    // A full page may lack events of its oldest second, so the next page has that second again.
    int64_t complete_s = has_more ? page.events(0).time_us() / kMicrosPerAuditSecond + 1 : 0;
    if (has_more && complete_s == request.until_s()) {
      missing.insert(absl::StrCat("the second ",
                                  MillisecondTimeText(--complete_s * kMicrosPerAuditSecond),
                                  " has too many events; add --table, --event or --user"));
    }
    for (auto event = page.events().rbegin(); event != page.events().rend(); ++event) {
      if (event->time_us() < complete_s * kMicrosPerAuditSecond || found.events_size() == limit)
        break;
      if (is_wanted(ViewOfEvent(*event).key)) *found.add_events() = *event;
    }
    request.set_until_s(complete_s);
  }
  std::reverse(found.mutable_events()->pointer_begin(), found.mutable_events()->pointer_end());
  for (const std::string& cause : missing) found.add_unreachable(cause);
  return found;
}

}  // namespace ringleader::ctl
