#include "access/audit/search.h"

#include <simdjson.h>

#include <algorithm>
#include <initializer_list>
#include <vector>

#include "absl/strings/str_split.h"
#include "access/audit/trail.h"
#include "common/base/status.h"

namespace ringleader::access {
namespace {

using audit::v1::SearchRequest;
using audit::v1::SearchResponse;

constexpr int kEventsDefault = 100;
constexpr uint32_t kEventsMax = 1000;
constexpr size_t kEventBytesMax = 2 << 20;  // of one response

int LimitOf(const SearchRequest& request) {
  if (request.limit() == 0) return kEventsDefault;
  return static_cast<int>(std::min(request.limit(), kEventsMax));
}

// Returns whether nothing is wanted, or one of the JSON pointers leads to the wanted text.
bool HasText(simdjson::dom::element record, const std::string& wanted,
             std::initializer_list<const char*> pointers) {
  return wanted.empty() || std::ranges::any_of(pointers, [&](const char* pointer) {
           std::string_view text;
           return record.at_pointer(pointer).get(text) == simdjson::SUCCESS && text == wanted;
         });
}

bool IsWanted(simdjson::dom::element record, int64_t time_s, const SearchRequest& request) {
  const bool is_user =
      (request.user() == "root" && HasText(record, "Root", {"/userIdentity/type"})) ||
      HasText(record, request.user(),
              {"/userIdentity/userName", "/userIdentity/accessKeyId",
               "/userIdentity/sessionContext/sessionIssuer/userName",
               "/userIdentity/sessionContext/sourceAccessKeyId",
               "/userIdentity/sessionContext/sourceUserName",
               "/userIdentity/sessionContext/webIdFederationData/subject"});
  return is_user && time_s >= request.since_s() &&
         (request.until_s() == 0 || time_s < request.until_s()) &&
         (!request.errors_only() || record["errorCode"].error() == simdjson::SUCCESS) &&
         HasText(record, request.event_name(), {"/eventName"}) &&
         HasText(record, request.table(), {"/requestParameters/tableName"}) &&
         HasText(record, request.source_ip(), {"/sourceIPAddress"});
}

// Adds the newest matches of one file, at most `room`, and returns their number.
int SearchLines(const std::string& content, const SearchRequest& request, int room,
                SearchResponse& response) {
  const std::vector<absl::string_view> lines = absl::StrSplit(content, '\n', absl::SkipEmpty());
  simdjson::dom::parser parser;
  int found = 0;
  for (auto line = lines.rbegin(); line != lines.rend() && found < room; ++line) {
    simdjson::dom::element record;
    int64_t time_us = 0;
    if (parser.parse(line->data(), line->size()).get(record) != simdjson::SUCCESS ||
        record.at_pointer("/additionalEventData/timeMicros").get(time_us) != simdjson::SUCCESS ||
        !IsWanted(record, time_us / 1000000, request)) {
      continue;
    }
    audit::v1::Event& event = *response.add_events();
    event.set_time_us(time_us);
    event.set_json(std::string(*line));
    ++found;
  }
  return found;
}

}  // namespace

absl::StatusOr<SearchResponse> SearchTrail(FileSystem& file_system, const std::string& directory,
                                           const SearchRequest& request) {
  SearchResponse response;
  ASSIGN_OR_RETURN(const bool exists, file_system.Exists(directory));
  if (!exists) return response;
  for (const absl::string_view series : kAuditSeries) {
    ASSIGN_OR_RETURN(const std::vector<std::string> paths,
                     ListSeries(file_system, directory, series));
    int room = LimitOf(request);
    for (auto path = paths.rbegin(); path != paths.rend() && room > 0; ++path) {
      const absl::StatusOr<std::string> content =
          ReadFile(file_system, *path, 4 * kAuditFileBytesMax);
      if (absl::IsNotFound(content.status())) continue;  // it was rotated away meanwhile
      RETURN_IF_ERROR(content.status());
      room -= SearchLines(*content, request, room, response);
      KeepNewest(request, response);
    }
  }
  return response;
}

void KeepNewest(const SearchRequest& request, SearchResponse& response) {
  auto& events = *response.mutable_events();
  std::sort(events.pointer_begin(), events.pointer_end(),
            [](const audit::v1::Event* a, const audit::v1::Event* b) {
              return a->time_us() < b->time_us();
            });
  int first = events.size();
  size_t bytes = 0;
  while (first > 0 && events.size() - first < LimitOf(request) && bytes < kEventBytesMax) {
    bytes += events[--first].json().size();
  }
  events.DeleteSubrange(0, first);
}

}  // namespace ringleader::access
