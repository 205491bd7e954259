#include "common/object_store/s3_bucket.h"

#include <algorithm>
#include <sstream>

#include "absl/strings/ascii.h"
#include "absl/strings/match.h"
#include "absl/strings/str_cat.h"
#include "absl/strings/str_split.h"
#include "absl/strings/strip.h"
#include "boost/property_tree/xml_parser.hpp"
#include "common/base/status.h"

namespace ringleader {
namespace {

using XmlTree = boost::property_tree::ptree;

constexpr size_t kListedObjectsMax = 1'000'000;
constexpr uint64_t kErrorBodyBytes = 64 << 10;

// Returns the element `root`, or an empty one.
XmlTree ParseXml(const std::string& text, const char* root) {
  XmlTree tree;
  std::istringstream in(text);
  try {
    boost::property_tree::read_xml(in, tree);
  } catch (const boost::property_tree::xml_parser_error&) {
    return {};
  }
  const auto found = tree.get_child_optional(root);
  return found ? *found : XmlTree();
}

}  // namespace

absl::Status S3Bucket::Validate(absl::string_view bucket, absl::string_view prefix) {
  const auto is_allowed = [](char letter) {
    return absl::ascii_isalnum(letter) || absl::StrContains(".-_", letter);
  };
  if (bucket.size() < 3 || bucket.size() > 255 || !absl::ascii_isalnum(bucket[0]) ||
      !std::ranges::all_of(bucket, is_allowed)) {
    return absl::InvalidArgumentError(
        "a bucket's name is 3 to 255 letters, digits, dots, hyphens and underscores");
  }
  for (const absl::string_view part : absl::StrSplit(prefix, '/')) {
    if (part == "." || part == "..")
      return absl::InvalidArgumentError("a key prefix cannot contain . or .. as a part");
  }
  return absl::OkStatus();
}

// A missing bucket is not NOT_FOUND, which would read as "there is no such backup".
absl::StatusOr<std::string> S3Bucket::Send(const std::string& name, AwsRequest request) {
  if (!absl::StartsWith(request.target, "?"))
    request.target = "/" + UriEscape(prefix_ + name, /*keeps_slashes=*/true);
  request.target.insert(0, "/" + bucket_);
  const std::string object = absl::StrCat("s3://", bucket_, "/", prefix_, name, ": ");
  absl::StatusOr<AwsResponse> response = client_.Send(request);
  if (!response.ok())
    return absl::Status(response.status().code(),
                        absl::StrCat(object, response.status().message()));
  if (response->status / 100 == 2) return std::move(response->body);
  if (response->status == 416) return std::string();
  const XmlTree error = ParseXml(response->body, "Error");
  const std::string code = error.get("Code", "");
  const std::string message = absl::StrCat(object, "status ", response->status, " ", code, " ",
                                           error.get("Message", "").substr(0, 200));
  if (code == "NoSuchKey") return absl::NotFoundError(message);
  return response->status >= 500 ? absl::UnavailableError(message)
                                 : absl::PermissionDeniedError(message);
}

absl::Status S3Bucket::Put(const std::string& name, absl::string_view content) {
  return Send(name, {.method = "PUT",
                     .headers = {"Content-Type: application/octet-stream"},
                     .body = content})
      .status();
}

absl::StatusOr<std::string> S3Bucket::Get(const std::string& name, uint64_t bytes_max) {
  return Send(name, {.response_bytes_max = bytes_max});
}

absl::StatusOr<std::string> S3Bucket::GetRange(const std::string& name, uint64_t offset,
                                               uint64_t size) {
  return Send(name, {.headers = {absl::StrCat("Range: bytes=", offset, "-", offset + size - 1)},
                     .response_bytes_max = std::max(size, kErrorBodyBytes)});
}

absl::Status S3Bucket::Delete(const std::string& name) {
  const absl::Status deleted = Send(name, {.method = "DELETE"}).status();
  return absl::IsNotFound(deleted) ? absl::OkStatus() : deleted;
}

absl::StatusOr<std::vector<std::string>> S3Bucket::ListKeys(const std::string& start,
                                                            bool stops_at_slash) {
  std::vector<std::string> names;
  std::string token;
  do {
    const std::string query = absl::StrCat(
        "?", token.empty() ? "" : "continuation-token=" + UriEscape(token, false) + "&",
        stops_at_slash ? "delimiter=%2F&" : "",
        "list-type=2&prefix=", UriEscape(prefix_ + start, false));
    ASSIGN_OR_RETURN(const std::string body, Send(start, {.target = query}));
    const XmlTree page = ParseXml(body, "ListBucketResult");
    if (page.empty())
      return absl::UnavailableError(
          absl::StrCat("s3://", bucket_, ": the server's list of objects is malformed"));
    for (const auto& [tag, entry] : page) {
      if (tag != "Contents" && tag != "CommonPrefixes") continue;
      names.emplace_back(
          absl::StripPrefix(entry.get(tag == "Contents" ? "Key" : "Prefix", ""), prefix_));
    }
    if (names.size() > kListedObjectsMax)
      return absl::OutOfRangeError(
          absl::StrCat("s3://", bucket_, " has too many objects under this prefix"));
    token = page.get("IsTruncated", "") == "true" ? page.get("NextContinuationToken", "") : "";
  } while (!token.empty());
  std::ranges::sort(names);
  return names;
}

absl::StatusOr<std::vector<std::string>> S3Bucket::ListAll(const std::string& start) {
  return ListKeys(start, /*stops_at_slash=*/false);
}

absl::StatusOr<std::vector<std::string>> S3Bucket::List(const std::string& folder) {
  const std::string start = folder.empty() ? "" : folder + "/";
  ASSIGN_OR_RETURN(std::vector<std::string> names, ListKeys(start, /*stops_at_slash=*/true));
  for (std::string& name : names)
    name = std::string(absl::StripSuffix(absl::StripPrefix(name, start), "/"));
  std::erase(names, "");
  std::ranges::sort(names);
  names.erase(std::unique(names.begin(), names.end()), names.end());
  return names;
}

}  // namespace ringleader
