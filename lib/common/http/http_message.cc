#include "common/http/http_message.h"

#include <algorithm>
#include <ctime>

#include "absl/strings/str_cat.h"

namespace ringleader {
namespace {

// Formatting takes a lock of the C library, so each thread does it once a second.
const std::string& DateOf(int64_t wall_micros) {
  thread_local std::time_t formatted = -1;
  thread_local std::string date;
  const std::time_t now = static_cast<std::time_t>(wall_micros / 1000000);
  if (std::exchange(formatted, now) == now) return date;
  std::tm utc{};
  gmtime_r(&now, &utc);
  char text[64];
  const size_t length = std::strftime(text, sizeof(text), "%a, %d %b %Y %H:%M:%S GMT", &utc);
  return date.assign(text, length);
}

// No header of ours may end early: what an answer quotes could hold a line's end.
void AppendHeader(absl::string_view name, absl::string_view value, std::string& head) {
  const auto start = std::ssize(head);
  absl::StrAppend(&head, name, ": ", value, "\r\n");
  std::replace_if(
      head.begin() + start, head.end() - 2,
      [](char c) { return c == '\r' || c == '\n' || c == '\0'; }, ' ');
}

}  // namespace

absl::string_view HttpRequest::Header(absl::string_view name) const {
  for (const auto& [its_name, value] : headers) {
    if (its_name == name) return value;
  }
  return "";
}

absl::string_view HttpRequest::path() const {
  return absl::string_view(target).substr(0, target.find('?'));
}

std::string EncodeHead(const HttpResponse& response, absl::string_view reason, bool close,
                       int64_t wall_micros) {
  constexpr size_t kUsualBytes = 255;
  std::string head;
  head.reserve(kUsualBytes);
  absl::StrAppend(&head, "HTTP/1.1 ", response.status, " ", reason,
                  "\r\nDate: ", DateOf(wall_micros), "\r\n");
  if (!response.content_type.empty()) AppendHeader("Content-Type", response.content_type, head);
  for (const auto& [name, value] : response.headers) AppendHeader(name, value, head);
  absl::StrAppend(&head, "Content-Length: ", response.body.size(), "\r\n");
  absl::StrAppend(&head, "Connection: ", close ? "close" : "keep-alive", "\r\n\r\n");
  return head;
}

}  // namespace ringleader
