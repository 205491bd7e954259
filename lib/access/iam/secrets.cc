#include "access/iam/secrets.h"

#include <utility>

#include "absl/strings/ascii.h"
#include "absl/strings/escaping.h"
#include "access/identity/errors.h"
#include "common/base/ini_file.h"
#include "common/base/status.h"
#include "common/crypto/digest.h"
#include "common/env/text_file.h"
#include "model/json/base64.h"

namespace ringleader::iam {
namespace {

constexpr absl::string_view kTokenPurpose = "session token";

}  // namespace

absl::StatusOr<Secrets> Secrets::Read(FileSystem& file_system, const std::string& folder) {
  constexpr size_t kLengthMin = 16;
  ASSIGN_OR_RETURN(crypto::KeyList keys,
                   crypto::KeyList::Read(file_system, JoinPath(folder, "access.keys")));
  const std::string path = JoinPath(folder, "root.credentials");
  ASSIGN_OR_RETURN(const std::string text, ReadTextFile(file_system, path, 64 << 10));
  IniSection root = ReadIniSection(text, "default").value_or(IniSection());
  Secrets secrets{std::move(keys), root["aws_access_key_id"], root["aws_secret_access_key"]};
  const auto is_alphanumeric = [](unsigned char c) { return absl::ascii_isalnum(c); };
  if (secrets.root_key_id.size() >= kLengthMin && secrets.root_secret.size() >= kLengthMin &&
      std::all_of(secrets.root_key_id.begin(), secrets.root_key_id.end(), is_alphanumeric)) {
    return secrets;
  }
  return absl::InvalidArgumentError(
      absl::StrCat(path, " needs a profile [default] with an alphanumeric aws_access_key_id and ",
                   "an aws_secret_access_key, each of at least ", kLengthMin, " characters"));
}

access::v1::VerificationKeys Secrets::VerificationKeys() const {
  access::v1::VerificationKeys verification;
  verification.set_root_key_id(root_key_id);
  for (const auto& [number, key] : keys.keys()) {
    access::v1::VerificationKeys::Key& derived = *verification.add_ticket_keys();
    derived.set_number(number);
    derived.set_key(crypto::HkdfSha256(key, "", "ringleader ticket"));
  }
  return verification;
}

std::string Secrets::SealToken(const access::v1::SessionToken& token) const {
  return absl::Base64Escape(keys.Seal(kTokenPurpose, token.SerializeAsString()));
}

absl::StatusOr<access::v1::SessionToken> Secrets::OpenToken(absl::string_view text) const {
  absl::StatusOr<std::string> bytes = model::DecodeBase64(text);
  if (bytes.ok()) bytes = keys.Open(kTokenPurpose, *bytes);
  access::v1::SessionToken token;
  if (bytes.ok() && token.ParseFromString(*bytes)) return token;
  return access::Error(access::Code::kUnknownKey,
                       "The security token included in the request is invalid.");
}

absl::StatusOr<std::string> Secrets::OpenSecret(const access::v1::Record& record) const {
  absl::StatusOr<std::string> secret = keys.Open(record.id(), record.sealed_secret());
  if (secret.ok()) return secret;
  return access::Error(access::Code::kUnavailable, "This coordinator cannot decrypt the secret of ",
                       record.id(), ": ", secret.status().message(),
                       ". All coordinators need the same access.keys.");
}

}  // namespace ringleader::iam
