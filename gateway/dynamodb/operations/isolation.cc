#include "gateway/dynamodb/operations/isolation.h"

#include "absl/strings/escaping.h"
#include "absl/strings/match.h"
#include "absl/strings/str_cat.h"
#include "absl/strings/str_replace.h"
#include "absl/strings/strip.h"
#include "common/base/status.h"
#include "common/crypto/digest.h"
#include "dynamodb/errors.h"

namespace ringleader::dynamodb {
namespace {

// No request shape has this member, so a client cannot send it.
constexpr absl::string_view kPrefixMember = "Ringleader table prefix";
constexpr absl::string_view kArnTablePart = ":table/";
constexpr size_t kPrefixHashBytes = 7;
constexpr size_t kIsolatedNameMax = 240;  // the prefix takes the rest of a name's 255 characters

void AddTextMember(Field& structure, absl::string_view name, const std::string& text) {
  static const Shape* const shape = new Shape();
  Field& member = structure.children.emplace_back();
  member.shape = shape;
  member.name = std::string(name);
  member.text = text;
}

absl::Status AddPrefix(const std::string& prefix, std::string& name_or_arn) {
  if (absl::StartsWith(name_or_arn, "arn:")) {
    const size_t part = name_or_arn.find(std::string(kArnTablePart));
    if (part != std::string::npos) name_or_arn.insert(part + kArnTablePart.size(), prefix);
    return absl::OkStatus();
  }
  if (name_or_arn.size() > kIsolatedNameMax) {
    return ValidationError(
        absl::StrCat("With --isolate, a table name has at most ", kIsolatedNameMax, " characters"));
  }
  name_or_arn = prefix + name_or_arn;
  return absl::OkStatus();
}

absl::Status AddPrefixes(const std::string& prefix, Field& field) {
  if (!field) return absl::OkStatus();
  for (Field& child : field.children) {
    if (field.shape->kind == Shape::Kind::kTableMap) RETURN_IF_ERROR(AddPrefix(prefix, child.name));
    const bool names_table =
        absl::EndsWith(child.name, "TableName") ||
        ((absl::EndsWith(child.name, "Arn") || child.name == "ShardIterator") &&
         absl::StartsWith(child.text, "arn:"));
    if (field.shape->kind == Shape::Kind::kStructure && child && names_table)
      RETURN_IF_ERROR(AddPrefix(prefix, child.text));
    RETURN_IF_ERROR(AddPrefixes(prefix, child));
  }
  if (field.shape->kind == Shape::Kind::kStructure && field["Statement"])
    AddTextMember(field, kPrefixMember, prefix);
  return absl::OkStatus();
}

}  // namespace

std::string PrefixOfAccessKey(absl::string_view authorization) {
  constexpr absl::string_view kCredential = "Credential=";
  const size_t start = authorization.find(kCredential);
  absl::string_view key =
      start == absl::string_view::npos ? "" : authorization.substr(start + kCredential.size());
  key = key.substr(0, key.find('/'));
  return absl::BytesToHexString(crypto::Sha256(key).substr(0, kPrefixHashBytes)) + ".";
}

absl::Status IsolateRequest(const std::string& prefix, absl::string_view operation,
                            Field& request) {
  RETURN_IF_ERROR(AddPrefixes(prefix, request));
  for (Field& member : request.children) {
    if (member && member.name == "ClientRequestToken") member.text.insert(0, prefix);
  }
  if (operation == "ListTables" || operation == "ListStreams") {
    AddTextMember(request, kPrefixMember, prefix);
  } else if (absl::StartsWith(operation, "List") && !request["TableName"] && !request["TableArn"] &&
             !request["ResourceArn"]) {
    return ValidationError(absl::StrCat("With --isolate, ", operation, " must name a table"));
  }
  return absl::OkStatus();
}

const std::string& TablePrefixOf(const Field& given) { return given[kPrefixMember].text; }

absl::StatusOr<std::string> WithoutPrefix(const std::string& prefix,
                                          const absl::StatusOr<std::string>& result) {
  if (result.ok()) return absl::StrReplaceAll(*result, {{prefix, ""}});
  absl::Status error(result.status().code(),
                     absl::StrReplaceAll(result.status().message(), {{prefix, ""}}));
  result.status().ForEachPayload([&](absl::string_view type, const absl::Cord& payload) {
    error.SetPayload(type, absl::Cord(absl::StripPrefix(std::string(payload), prefix)));
  });
  return error;
}

}  // namespace ringleader::dynamodb
