// ringctl security init, renew and add-key. These commands work on files and need no cluster.
#include <memory>

#include "absl/strings/str_cat.h"
#include "common/net/tls/certificate_authority.h"
#include "ctl/access/secrets_folder.h"
#include "ctl/frame/context.h"
#include "ctl/frame/output.h"
#include "model/json/writer.h"

namespace ringleader::ctl {
namespace {

struct SecurityArguments {
  std::string path;
  CertificateRequest request;
};

using CertificateAction =
    std::function<absl::Status(const std::string&, const CertificateRequest&)>;

absl::Status AsUserError(const absl::Status& status) {
  return MakeError(ErrorKind::kValidation, std::string(status.message()));
}

void AddCertificateCommand(CLI::App& command, Context& context, const CertificateAction& action,
                           const std::string& outcome) {
  auto arguments = std::make_shared<SecurityArguments>();
  command.add_option("folder", arguments->path, "The folder of the cluster's secrets")->required();
  command
      .add_option("--hosts", arguments->request.hosts,
                  "The DNS names and IP addresses by which HTTPS clients reach the cluster, "
                  "separated by commas. Loopback is always included")
      ->delimiter(',')
      ->allow_extra_args(false);
  command.add_option("--days", arguments->request.life_days, "How long the certificates are valid")
      ->check(CLI::Range(1, CertificateAuthority::kLifeDays))
      ->capture_default_str();
  command.callback([&context, arguments, action, outcome] {
    context.run = [&context, arguments, action, outcome] {
      arguments->request.now_unix_s = SystemClock().WallMicros() / 1'000'000;
      const absl::Status done = action(arguments->path, arguments->request);
      if (!done.ok()) return AsUserError(done);
      Print(context.is_json()
                ? model::JsonWriter::Spaced().Integer("days", arguments->request.life_days).Line()
                : absl::StrCat(arguments->path, ": ", outcome, "\n"));
      return absl::OkStatus();
    };
  });
}

absl::Status AddKeyTo(const Context& context, const std::string& path) {
  const absl::StatusOr<uint32_t> number = AppendKey(path);
  if (!number.ok()) return AsUserError(number.status());
  Print(context.is_json()
            ? model::JsonWriter::Spaced().Integer("key", *number).Line()
            : absl::StrCat(path, ": added key ", *number, ". Copy the file to every process.\n"));
  return absl::OkStatus();
}

}  // namespace

void AddSecurityCommands(CLI::App& app, Context& context) {
  CLI::App* group = app.add_subcommand("security", "Create and renew certificates and keys");
  group->require_subcommand(1);
  // An expired certificate must not keep its own renewal from running.
  group->callback([&context] { context.needs_cluster = false; });
  AddCertificateCommand(
      *group->add_subcommand("init",
                             "Create a certificate authority, a folder for each role, root's "
                             "credentials and the master keys. No file is overwritten"),
      context, CreateSecrets,
      "created. Give each process the folder of its role, keep authority/ offline, and back up "
      "master.keys and coordinator/access.keys.");
  AddCertificateCommand(
      *group->add_subcommand("renew",
                             "Replace the key and certificate of every role. Running processes "
                             "load them without a restart. Without --hosts, the hosts are kept"),
      context, RenewCertificates, "renewed. Copy each role's identity.pem to its processes.");
  CLI::App* add_key = group->add_subcommand(
      "add-key", "Append a new key to master.keys or access.keys, which starts a rotation");
  auto path = std::make_shared<std::string>();
  add_key->add_option("file", *path, "The file of keys")->required();
  add_key->callback(
      [&context, path] { context.run = [&context, path] { return AddKeyTo(context, *path); }; });
}

}  // namespace ringleader::ctl
