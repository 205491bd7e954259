#include "access/iam/query_protocol.h"

#include <utility>

#include "absl/strings/ascii.h"
#include "absl/strings/escaping.h"
#include "absl/strings/match.h"
#include "absl/strings/str_replace.h"
#include "absl/strings/str_split.h"
#include "absl/strings/strip.h"
#include "access/identity/errors.h"
#include "common/base/status.h"
#include "common/http/url_prefixes.h"
#include "model/item_codec.h"

namespace ringleader::iam {
namespace {

// Holds the longest policy with every byte escaped.
constexpr size_t kFormBytesMax = 80 << 10;

absl::StatusOr<std::string> DecodeFormText(absl::string_view text) {
  const std::string decoded = UriUnescape(absl::StrReplaceAll(text, {{"+", " "}}));
  if (std::ssize(text) - std::ssize(decoded) != 2 * std::ranges::count(text, '%'))
    return access::Error(access::Code::kValidation, "The form has a malformed % escape.");
  if (model::IsUtf8(decoded)) return decoded;
  return access::Error(access::Code::kValidation, "The form has text that is not UTF-8.");
}

// XML 1.0 cannot hold most control characters, even as references.
std::string XmlText(absl::string_view text) {
  std::string escaped;
  for (const unsigned char byte : text) {
    if (byte == '&' || byte == '<' || byte == '>' || byte == '\r') {
      absl::StrAppend(&escaped, "&#", static_cast<int>(byte), ";");
    } else {
      escaped += byte < ' ' && byte != '\n' && byte != '\t' ? '?' : static_cast<char>(byte);
    }
  }
  return escaped;
}

std::string Tag(absl::string_view name, absl::string_view xml) {
  return absl::StrCat("<", name, ">", xml, "</", name, ">");
}

std::string XmlContent(const access::v1::Element& element) {
  if (element.type() == access::v1::Element::TYPE_DOCUMENT) return UriEscape(element.text(), false);
  if (element.type() == access::v1::Element::TYPE_BLOB) return absl::Base64Escape(element.text());
  std::string xml = XmlText(element.text());
  const bool is_list = element.type() == access::v1::Element::TYPE_LIST;
  for (const access::v1::Element& child : element.children()) {
    xml += Tag(is_list ? absl::string_view("member") : child.name(), XmlContent(child));
  }
  return xml;
}

}  // namespace

bool IsQueryRequest(const HttpRequest& request) {
  return request.Header("x-amz-target").empty() &&
         absl::StartsWith(request.Header("content-type"), "application/x-www-form-urlencoded") &&
         !ClaimedAction(request.body).empty();
}

absl::string_view ClaimedAction(absl::string_view body) {
  constexpr size_t kActionBytesMax = 64;
  for (absl::string_view pair : absl::StrSplit(body.substr(0, kFormBytesMax), '&')) {
    if (absl::ConsumePrefix(&pair, "Action=")) return pair.substr(0, kActionBytesMax);
  }
  return {};
}

absl::StatusOr<access::v1::CallRequest> ParseForm(absl::string_view body) {
  if (body.size() > kFormBytesMax) {
    return access::Error(access::Code::kValidation, "The form has ", body.size(),
                         " bytes; the limit is ", kFormBytesMax, ".");
  }
  access::v1::CallRequest request;
  ASSIGN_OR_RETURN(*request.mutable_action(), DecodeFormText(ClaimedAction(body)));
  for (const absl::string_view part : absl::StrSplit(body, '&', absl::SkipEmpty())) {
    const std::pair<absl::string_view, absl::string_view> pair =
        absl::StrSplit(part, absl::MaxSplits('=', 1));
    if (pair.first == "Action" || pair.first == "Version") continue;
    access::v1::Parameter& parameter = *request.add_parameters();
    ASSIGN_OR_RETURN(*parameter.mutable_name(), DecodeFormText(pair.first));
    ASSIGN_OR_RETURN(*parameter.mutable_value(), DecodeFormText(pair.second));
  }
  return request;
}

access::v1::CallResponse ErrorResponse(const absl::Status& status) {
  access::v1::CallResponse response;
  response.set_error(std::string(access::CodeName(access::CodeOf(status))));
  response.set_message(model::Readable(status.message()));
  return response;
}

void WriteResponse(absl::string_view action, const access::v1::CallResponse& result,
                   absl::string_view request_id, HttpResponse& response) {
  response.content_type = "text/xml";
  const std::string id = Tag("RequestId", request_id);
  if (result.error().empty()) {
    response.body = Tag(absl::StrCat(action, "Response"),
                        Tag(absl::StrCat(action, "Result"), XmlContent(result.result())) +
                            Tag("ResponseMetadata", id));
    return;
  }
  response.status = access::HttpStatusOf(access::CodeNamed(result.error()));
  const std::string error = Tag("Type", response.status < 500 ? "Sender" : "Receiver") +
                            Tag("Code", result.error()) + Tag("Message", XmlText(result.message()));
  response.body = Tag("ErrorResponse", Tag("Error", error) + id);
}

}  // namespace ringleader::iam
