#include "common/object_store/s3_bucket.h"

#include <algorithm>

#include "absl/strings/ascii.h"
#include "absl/strings/escaping.h"
#include "absl/strings/match.h"
#include "absl/strings/numbers.h"
#include "absl/strings/str_cat.h"
#include "absl/strings/str_split.h"
#include "absl/strings/strip.h"
#include "common/aws/xml.h"
#include "common/base/status.h"
#include "common/crypto/md5.h"
#include "common/http/url_prefixes.h"

namespace ringleader {
namespace {

constexpr size_t kListedObjectsMax = 1'000'000;

// A missing bucket is not NOT_FOUND, which would read as "there is no such backup". A status
// without S3's error document comes from a proxy, which may recover.
absl::Status StatusOfS3Response(const HttpReply& response) {
  if (response.status / 100 == 2) return absl::OkStatus();
  const XmlTree error = ParseXml(response.body, "Error");
  const std::string code = error.get("Code", "");
  std::string message = absl::StrCat("status ", response.status, " ", code.substr(0, 100), " ",
                                     error.get("Message", "").substr(0, 200));
  absl::StripTrailingAsciiWhitespace(&message);
  if (response.status == 404 && code == "NoSuchKey") return absl::NotFoundError(message);
  if (IsTransientAwsError(response) || (code.empty() && !RefusesAwsKeys(response)))
    return absl::UnavailableError(message);
  return absl::PermissionDeniedError(message);
}

// A reader takes a short range for the end of the object, so the range must be the one asked for.
bool IsRequestedRange(const HttpReply& response, uint64_t offset, uint64_t size) {
  if (response.status != 206) return offset == 0;
  const std::string range = response.Header("content-range");
  if (range.empty()) return true;
  const std::vector<absl::string_view> parts = absl::StrSplit(range, absl::ByAnyChar(" -/"));
  uint64_t first = 0;
  uint64_t total = 0;
  if (parts.size() != 4 || !absl::SimpleAtoi(parts[1], &first) || first != offset) return false;
  return !absl::SimpleAtoi(parts[3], &total) ||
         offset + response.body.size() == std::min(offset + size, total);
}

}  // namespace

absl::Status S3Protection::Validate() const {
  if (!owner.empty() && (owner.size() != 12 || !std::ranges::all_of(owner, absl::ascii_isdigit)))
    return absl::InvalidArgumentError("a bucket's owner is an account id of 12 digits");
  if (!encryption.empty() && encryption != "AES256" && encryption != "aws:kms")
    return absl::InvalidArgumentError("server-side encryption is AES256 or aws:kms");
  if (!kms_key.empty() && encryption != "aws:kms")
    return absl::InvalidArgumentError("a KMS key needs server-side encryption with KMS");
  if (kms_key.size() > 2048 || !std::ranges::all_of(kms_key, absl::ascii_isgraph))
    return absl::InvalidArgumentError("a KMS key is an id, an alias or an ARN");
  return absl::OkStatus();
}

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

absl::Status S3Bucket::Named(const std::string& name, const absl::Status& status) const {
  return Annotate(status, absl::StrCat("s3://", bucket_, "/", prefix_, name));
}

absl::StatusOr<HttpReply> S3Bucket::Exchange(const std::string& name, AwsRequest request) {
  if (!absl::StartsWith(request.target, "?"))
    request.target = "/" + UriEscape(prefix_ + name, /*keeps_slashes=*/true);
  request.target.insert(0, "/" + bucket_);
  request.headers["x-amz-expected-bucket-owner"] = protection_.owner;
  absl::StatusOr<HttpReply> response = client_.Send(request);
  RETURN_IF_ERROR(Named(name, response.status()));
  return response;
}

absl::StatusOr<std::string> S3Bucket::Send(const std::string& name, AwsRequest request) {
  ASSIGN_OR_RETURN(HttpReply response, Exchange(name, std::move(request)));
  RETURN_IF_ERROR(Named(name, StatusOfS3Response(response)));
  return std::move(response.body);
}

// A bucket with Object Lock requires Content-MD5.
absl::Status S3Bucket::Put(const std::string& name, absl::string_view content) {
  const std::string encryption = "x-amz-server-side-encryption";
  AwsRequest request{.method = "PUT",
                     .headers = {{"content-md5", absl::Base64Escape(crypto::Md5(content))},
                                 {"content-type", "application/octet-stream"},
                                 {encryption, protection_.encryption},
                                 {encryption + "-aws-kms-key-id", protection_.kms_key}},
                     .body = content};
  ASSIGN_OR_RETURN(const HttpReply response, Exchange(name, std::move(request)));
  RETURN_IF_ERROR(Named(name, StatusOfS3Response(response)));
  if (protection_.encryption.empty() || response.Header(encryption) == protection_.encryption)
    return absl::OkStatus();
  return Named(name, absl::PermissionDeniedError(
                         "the server has ignored the request for server-side encryption"));
}

absl::StatusOr<std::string> S3Bucket::Get(const std::string& name, uint64_t bytes_max) {
  return Send(name, {.response_bytes_max = bytes_max});
}

absl::StatusOr<std::string> S3Bucket::GetRange(const std::string& name, uint64_t offset,
                                               uint64_t size) {
  MutexLock lock(mutex_);
  std::string etag = offset == 0 ? "" : etags_[name];
  lock.Unlock();
  absl::StatusOr<std::string> bytes = GetRange(name, offset, size, &etag);
  lock.Lock();
  if (bytes.ok()) etags_[name] = etag;
  return bytes;
}

absl::StatusOr<std::string> S3Bucket::GetRange(const std::string& name, uint64_t offset,
                                               uint64_t size, std::string* etag) {
  AwsRequest request{.headers = {{"range", absl::StrCat("bytes=", offset, "-", offset + size - 1)}},
                     .response_bytes_max = size};
  if (!etag->empty()) request.headers["if-match"] = *etag;
  ASSIGN_OR_RETURN(HttpReply response, Exchange(name, std::move(request)));
  if (response.status == 416) return std::string();
  const absl::Status status = StatusOfS3Response(response);
  const std::string version = response.Header("etag");
  // Some servers ignore If-Match.
  const bool differs = status.ok() && !version.empty() && version != *etag;
  if (!etag->empty() && (response.status == 412 || absl::IsNotFound(status) || differs)) {
    return Named(name, absl::FailedPreconditionError(
                           "the object was replaced or deleted while it was being read"));
  }
  RETURN_IF_ERROR(Named(name, status));
  if (!IsRequestedRange(response, offset, size))
    return Named(name, absl::UnavailableError("the server has sent another range of the object"));
  if (etag->empty()) *etag = version;
  return std::move(response.body);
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
    const std::string next = page.get("NextContinuationToken", "");
    const bool is_truncated = page.get("IsTruncated", next.empty() ? "false" : "true") == "true";
    if (page.empty())
      return Named(start, absl::UnavailableError("the server's list of objects is malformed"));
    if (is_truncated && (next.empty() || next == token)) {
      return Named(start, absl::UnavailableError("the server's list of objects is truncated, and "
                                                 "has no token with which to continue it"));
    }
    for (const auto& [tag, entry] : page) {
      if (tag != "Contents" && tag != "CommonPrefixes") continue;
      names.emplace_back(
          absl::StripPrefix(entry.get(tag == "Contents" ? "Key" : "Prefix", ""), prefix_));
    }
    if (names.size() > kListedObjectsMax)
      return absl::OutOfRangeError(
          absl::StrCat("s3://", bucket_, " has too many objects under this prefix"));
    token = is_truncated ? next : "";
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
