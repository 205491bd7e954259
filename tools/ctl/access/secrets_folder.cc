#include "ctl/access/secrets_folder.h"

#include <sys/stat.h>

#include <algorithm>
#include <array>
#include <cerrno>
#include <map>
#include <system_error>

#include "absl/strings/escaping.h"
#include "absl/strings/match.h"
#include "absl/strings/str_cat.h"
#include "absl/strings/str_join.h"
#include "absl/strings/str_split.h"
#include "common/base/status.h"
#include "common/crypto/key_list.h"
#include "common/crypto/secure_random.h"
#include "common/env/file_system.h"
#include "common/env/text_file.h"
#include "common/net/tls/certificate_authority.h"
#include "common/net/tls/peer_role.h"
#include "common/net/tls/tls_identity.h"

namespace ringleader::ctl {
namespace {

constexpr absl::string_view kAuthorityKeyPath = "authority/ca.key";
constexpr absl::string_view kAuthorityCertificatePath = "authority/ca.pem";
constexpr absl::string_view kHostsPath = "authority/hosts";
constexpr uint64_t kSecretFileBytesMax = 1 << 20;
constexpr absl::string_view kIgnoredSecrets =
    "\n# The secrets of Ringleader\n"
    "ca.key\nidentity.pem\nroot.credentials\naccess.keys\nmaster.keys\nroot.env\n";

// Contents by path within the folder.
using SecretFiles = std::map<std::string, std::string>;

// The content is never readable by others, unless it is the authority's certificate or the replaced
// file was. That file's owner and access are kept, so that a server that could read it still can.
absl::Status WriteSecretFile(const std::string& path, absl::string_view content) {
  const bool is_public =
      absl::EndsWith(path, kAuthorityFile) && !PosixFileSystem().Exists(path).value_or(true);
  absl::Status written = ReplaceFile(PosixFileSystem(), path, content, Readers::kOwner);
  if (written.ok() && is_public) {
    written = chmod(path.c_str(), 0644) == 0
                  ? PosixFileSystem().SyncExisting(path)
                  : absl::InternalError(std::generic_category().message(errno));
  }
  if (written.ok()) return written;
  return absl::FailedPreconditionError(
      absl::StrCat("cannot write ", path, ": ", written.message()));
}

// A folder that also holds other files, such as the root of a project, hides only the secrets.
absl::Status KeepOutOfGit(const std::string& folder) {
  constexpr auto kOwnNames = std::to_array<absl::string_view>(
      {"authority", "coordinator", "gateway", "node", "client", "master.keys"});
  FileSystem& files = PosixFileSystem();
  RETURN_IF_ERROR(CreateDirectories(files, folder));
  ASSIGN_OR_RETURN(const std::vector<std::string> names, files.List(folder));
  const std::string path = JoinPath(folder, ".gitignore");
  const auto is_own = [&](const auto& name) { return std::ranges::count(kOwnNames, name) > 0; };
  if (std::ranges::all_of(names, is_own)) return ReplaceFile(files, path, "*\n", Readers::kAnyone);
  std::string text;
  if (std::ranges::count(names, ".gitignore") > 0) {
    ASSIGN_OR_RETURN(text, ReadTextFile(files, path, kSecretFileBytesMax));
  }
  if (text == "*\n" || absl::StrContains(text, kIgnoredSecrets)) return absl::OkStatus();
  return ReplaceFile(files, path, absl::StrCat(text, kIgnoredSecrets), Readers::kAnyone);
}

absl::Status WriteSecretFiles(const std::string& folder, const SecretFiles& files) {
  RETURN_IF_ERROR(KeepOutOfGit(folder));
  for (const auto& [name, content] : files) {
    const std::string path = JoinPath(folder, name);
    RETURN_IF_ERROR(CreateDirectories(PosixFileSystem(), ParentPath(path)));
    RETURN_IF_ERROR(WriteSecretFile(path, content));
  }
  return absl::OkStatus();
}

absl::StatusOr<SecretFiles> IssueIdentities(const CertificateAuthority& authority,
                                            const CertificateRequest& request) {
  std::vector<std::string> hosts = {"localhost", "127.0.0.1", "::1"};
  for (const std::string& host : request.hosts) {
    if (std::ranges::find(hosts, host) == hosts.end()) hosts.push_back(host);
  }
  SecretFiles files = {{std::string(kHostsPath), absl::StrJoin(hosts, "\n") + "\n"}};
  for (const PeerRole role :
       {PeerRole::kCoordinator, PeerRole::kGateway, PeerRole::kNode, PeerRole::kClient}) {
    const bool serves_https = role == PeerRole::kCoordinator || role == PeerRole::kGateway;
    ASSIGN_OR_RETURN(files[JoinPath(RoleName(role), kTlsIdentityFile)],
                     authority.Issue(role, serves_https ? hosts : std::vector<std::string>(),
                                     request.now_unix_s, request.life_days));
  }
  return files;
}

// Returns a key pair in the shape of AWS's, as a profile of an AWS credentials file.
std::string NewRootCredentials() {
  constexpr absl::string_view kAlphabet = "ABCDEFGHIJKLMNOPQRSTUVWXYZ234567";
  std::string id = "AKIA";
  for (const char byte : crypto::SecureRandomBytes(16)) {
    id.push_back(kAlphabet[static_cast<unsigned char>(byte) % kAlphabet.size()]);
  }
  return absl::StrCat("[default]\naws_access_key_id = ", id, "\naws_secret_access_key = ",
                      absl::Base64Escape(crypto::SecureRandomBytes(30)), "\n");
}

}  // namespace

absl::Status CreateSecrets(const std::string& folder, const CertificateRequest& request) {
  const CertificateAuthority authority = CertificateAuthority::Create(request.now_unix_s);
  ASSIGN_OR_RETURN(SecretFiles files, IssueIdentities(authority, request));
  for (const absl::string_view holder : {"authority", "coordinator", "gateway", "node", "client"}) {
    files[JoinPath(holder, kAuthorityFile)] = authority.certificate_pem();
  }
  files[std::string(kAuthorityKeyPath)] = authority.key_pem();
  files["coordinator/root.credentials"] = files["gateway/root.credentials"] = NewRootCredentials();
  files["coordinator/access.keys"] = files["gateway/access.keys"] =
      crypto::KeyList::Generate().ToText();
  files["master.keys"] = crypto::KeyList::Generate().ToText();
  for (const auto& [name, content] : files) {
    const std::string path = JoinPath(folder, name);
    ASSIGN_OR_RETURN(const bool exists, PosixFileSystem().Exists(path));
    if (!exists) continue;
    return absl::AlreadyExistsError(
        absl::StrCat(path,
                     " exists, and secrets are never overwritten. Choose an empty folder, or use "
                     "`ringctl security renew` for new certificates"));
  }
  return WriteSecretFiles(folder, files);
}

absl::Status RenewCertificates(const std::string& folder, CertificateRequest request) {
  const auto read = [&folder](absl::string_view name) {
    return ReadTextFile(PosixFileSystem(), JoinPath(folder, name), kSecretFileBytesMax);
  };
  ASSIGN_OR_RETURN(std::string key, read(kAuthorityKeyPath));
  ASSIGN_OR_RETURN(std::string certificate, read(kAuthorityCertificatePath));
  const auto authority = CertificateAuthority::Parse(std::move(key), std::move(certificate));
  if (!authority.ok()) return Annotate(authority.status(), JoinPath(folder, "authority"));
  if (request.hosts.empty()) {
    const auto identity = read(JoinPath(RoleName(PeerRole::kCoordinator), kTlsIdentityFile));
    const auto saved = read(kHostsPath);
    if (!identity.ok() && !saved.ok()) return Annotate(identity.status(), "give --hosts");
    request.hosts = identity.ok()
                        ? CertificateAuthority::HostsOf(*identity)
                        : std::vector<std::string>(absl::StrSplit(*saved, '\n', absl::SkipEmpty()));
  }
  ASSIGN_OR_RETURN(SecretFiles files, IssueIdentities(*authority, request));
  for (const auto& [name, content] : files) {
    const std::string trusted_path = JoinPath(ParentPath(name), kAuthorityFile);
    const absl::StatusOr<std::string> trusted = read(trusted_path);
    if (!trusted.ok() || authority->IsAmong(*trusted)) continue;
    return absl::FailedPreconditionError(
        absl::StrCat(JoinPath(folder, trusted_path), " does not trust the authority in ",
                     JoinPath(folder, "authority"),
                     ". If you replaced the authority, move the new folder authority/ here"));
  }
  // Folders of older builds have no gateway/. It needs copies of the coordinators' files.
  for (const absl::string_view name : {"ca.pem", "root.credentials", "access.keys"}) {
    const absl::StatusOr<std::string> content = read(JoinPath("coordinator", name));
    const std::string copy = JoinPath("gateway", name);
    if (content.ok() && absl::IsNotFound(read(copy).status())) files[copy] = *content;
  }
  return WriteSecretFiles(folder, files);
}

absl::StatusOr<uint32_t> AppendKey(const std::string& path) {
  ASSIGN_OR_RETURN(crypto::KeyList keys, crypto::KeyList::Read(PosixFileSystem(), path));
  const uint32_t number = keys.AddKey();
  RETURN_IF_ERROR(WriteSecretFile(path, keys.ToText()));
  return number;
}

}  // namespace ringleader::ctl
