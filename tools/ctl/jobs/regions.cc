#include "ctl/jobs/regions.h"

#include <map>
#include <memory>
#include <string>
#include <vector>

#include "absl/strings/str_cat.h"
#include "absl/strings/str_format.h"
#include "absl/strings/str_join.h"
#include "client/connection/aws_profile.h"
#include "common/base/status.h"
#include "common/env/random.h"
#include "common/net/tls/tls_identity.h"
#include "ctl/frame/output.h"
#include "ringleader/coordinator/v1/regions.pb.h"

namespace ringleader::ctl {
namespace {

using coordinator::v1::RegionRequest;
using coordinator::v1::RegionResponse;
using coordinator::v1::ReplicaInfo;
using coordinator::v1::ReplicaMember;

struct RegionArguments {
  RegionRequest request;
  std::vector<std::string> addresses;
  std::string certificates;
  std::string profile;
  bool force = false;
};

absl::StatusOr<RegionResponse> CallRegions(client::Connection& connection, absl::string_view method,
                                           const RegionRequest& request) {
  return connection.Administer<RegionResponse>(
      absl::StrCat("/ringleader.coordinator.v1.Regions/", method), request);
}

absl::Status AddPeerSecrets(const RegionArguments& arguments, coordinator::v1::RegionPeer& peer) {
  if (arguments.certificates.empty()) return absl::OkStatus();
  ASSIGN_OR_RETURN(const auto identity, client::OpenCertificates(arguments.certificates));
  ASSIGN_OR_RETURN(const auto find, client::FindCredentials(arguments.profile));
  const Credentials key = find();
  if (!key.session_token.empty())
    return MakeError(ErrorKind::kValidation, "--peer-profile needs a permanent access key");
  peer.set_identity_pem(identity->Current()->identity_pem);
  peer.set_authority_pem(identity->Current()->authority_pem);
  peer.set_access_key_id(key.access_key_id);
  peer.set_secret_access_key(key.secret_access_key);
  return absl::OkStatus();
}

absl::Status RunRegionChange(const Context& context, absl::string_view method,
                             const RegionArguments& arguments) {
  RegionRequest request = arguments.request;
  request.set_request_id(Random(SystemEntropy()).Next() | 1);
  request.set_force(arguments.force);
  for (const std::string& address : arguments.addresses)
    request.mutable_peer()->add_addresses(address);
  RETURN_IF_ERROR(AddPeerSecrets(arguments, *request.mutable_peer()));
  RETURN_IF_ERROR(CallRegions(*context.Connect(), method, request).status());
  if (context.is_json()) {
    Print("{}\n");
  } else if (!request.table().empty()) {
    Print("The change has begun. `ringctl replica list` shows its progress.\n");
  }
  return absl::OkStatus();
}

absl::Status RunRegionList(const Context& context) {
  ASSIGN_OR_RETURN(const RegionResponse response,
                   CallRegions(*context.Connect(), "ListRegions", {}));
  Table rows({"region", "addresses", "key", "state"});
  if (!response.region().empty()) rows.Add({response.region(), "(this cluster)", "", "active"});
  for (const coordinator::v1::RegionPeer& peer : response.peers())
    rows.Add({peer.name(), absl::StrJoin(peer.addresses(), ","), peer.access_key_id(),
              peer.paused() ? "paused" : "active"});
  Print(context.is_json() ? rows.Json() : rows.Text());
  return absl::OkStatus();
}

std::string ReplicaStateText(const ReplicaInfo& info) {
  if (info.state() == ReplicaMember::STATE_JOINING) return "creating";
  if (info.state() != ReplicaMember::STATE_ACTIVE) return "deleting";
  if (!info.condition().empty()) return info.condition();
  return info.is_scanning() ? "comparing" : "active";
}

absl::Status RunReplicaList(const Context& context) {
  ASSIGN_OR_RETURN(const RegionResponse response,
                   CallRegions(*context.Connect(), "ListRegions", {}));
  Table rows({"table", "from", "to", "state", "lag", "alarm", "error"});
  for (const ReplicaInfo& info : response.replicas()) {
    const double lag_s = static_cast<double>(info.lag_ms()) / 1000;
    rows.Add({info.table(), response.region(), info.region(), ReplicaStateText(info),
              info.has_lag_ms() ? absl::StrFormat("%.1fs", lag_s) : "-", info.alarm(),
              info.error()});
  }
  Print(context.is_json() ? rows.Json() : rows.Text());
  return absl::OkStatus();
}

// Returns the item count and the range hashes of a whole replica.
absl::StatusOr<RegionResponse> HashWholeReplica(client::Connection& connection,
                                                RegionRequest request) {
  RegionResponse total;
  do {
    ASSIGN_OR_RETURN(const RegionResponse part, CallRegions(connection, "HashReplica", request));
    total.mutable_range_hashes()->Resize(part.range_hashes_size(), 0);
    for (int i = 0; i < part.range_hashes_size(); ++i)
      total.set_range_hashes(i, total.range_hashes(i) + part.range_hashes(i));
    total.set_items(total.items() + part.items());
    request.set_start_key(part.next_key());
  } while (!request.start_key().empty());
  return total;
}

std::string CauseOfDifference(const RegionResponse& listed, const std::string& table) {
  for (const ReplicaInfo& info : listed.replicas()) {
    if (info.table() != table) continue;
    const std::string& trouble = info.alarm().empty() ? info.error() : info.alarm();
    if (!trouble.empty()) return absl::StrCat("Replication with ", info.region(), ": ", trouble);
  }
  return "Writes that are on their way cause that. If it lasts while nothing is written, a replica "
         "has lost data: do not remove the complete one";
}

absl::Status RunRegionVerify(const Context& context, RegionRequest request) {
  const std::unique_ptr<client::Connection> connection = context.Connect();
  ASSIGN_OR_RETURN(const RegionResponse listed, CallRegions(*connection, "ListRegions", {}));
  request.set_region(listed.region());
  ASSIGN_OR_RETURN(const RegionResponse own, HashWholeReplica(*connection, request));
  coordinator::v1::TableRequest describe;
  describe.set_name(request.table());
  ASSIGN_OR_RETURN(const auto described, connection->Administer<coordinator::v1::TableResponse>(
                                             "DescribeTable", describe));
  Table rows({"region", "items", "different"});
  rows.SetHeading("different", "different ranges");
  rows.Add({listed.region(), absl::StrCat(own.items()), "-"});
  bool are_equal = true;
  for (const ReplicaMember& member : described.table().schema().replication().members()) {
    if (member.region() == listed.region() || member.state() >= ReplicaMember::STATE_LEFT) continue;
    if (member.state() == ReplicaMember::STATE_JOINING) {
      rows.Add({member.region(), "-", "still loading"});
      are_equal = false;
      continue;
    }
    request.set_region(member.region());
    ASSIGN_OR_RETURN(const RegionResponse other, HashWholeReplica(*connection, request));
    int different = 0;
    for (int i = 0; i < own.range_hashes_size(); ++i)
      different +=
          i >= other.range_hashes_size() || own.range_hashes(i) != other.range_hashes(i) ? 1 : 0;
    rows.Add({member.region(), absl::StrCat(other.items()),
              absl::StrCat(different, " of ", own.range_hashes_size())});
    are_equal &= different == 0;
  }
  Print(context.is_json() ? rows.Json() : rows.Text());
  if (are_equal) return absl::OkStatus();
  return MakeError(ErrorKind::kConflict,
                   "the replicas differ. " + CauseOfDifference(listed, request.table()));
}

}  // namespace

void AddRegionCommands(CLI::App& app, Context& context) {
  const auto arguments = std::make_shared<RegionArguments>();
  std::string& region = *arguments->request.mutable_region();
  std::string& table = *arguments->request.mutable_table();
  const auto add = [&context](CLI::App* group, const char* name, const char* help,
                              const std::function<absl::Status()>& run) {
    return group->add_subcommand(name, help)->callback([&context, run] { context.run = run; });
  };
  const auto change = [&context, arguments](absl::string_view method) {
    return [&context, arguments, method] { return RunRegionChange(context, method, *arguments); };
  };
  CLI::App* regions = app.add_subcommand("region", "Connect the regions of global tables");
  regions->require_subcommand(1);
  CLI::App* command =
      add(regions, "add", "Add another region, or replace its addresses and secrets",
          change("AddRegion"));
  command->add_option("region", region, "Its --region")->required();
  command->add_option("--peer", arguments->addresses, "The gRPC addresses of its coordinators")
      ->delimiter(',')
      ->required();
  CLI::Option* profile = command->add_option("--peer-profile", arguments->profile,
                                             "The AWS profile with an access key of that region");
  profile->needs(command
                     ->add_option("--peer-certificates", arguments->certificates,
                                  "A folder of client certificates of that region")
                     ->needs(profile));
  add(regions, "resume", "Use a region that a restore has paused",
      [arguments, run = change("AddRegion")] {
        arguments->request.set_resumes(true);
        return run();
      })
      ->add_option("region", region, "Its name")
      ->required();
  add(regions, "list", "List the regions", [&context] { return RunRegionList(context); });
  add(regions, "remove", "Forget a region in which no table has a replica", change("RemoveRegion"))
      ->add_option("region", region, "Its name")
      ->required();
  add(regions, "verify", "Compare the replicas of a table by range hashes",
      [&context, arguments] { return RunRegionVerify(context, arguments->request); })
      ->add_option("table", table, "A global table")
      ->required();

  CLI::App* replicas = app.add_subcommand("replica", "Replicate tables to other regions");
  replicas->require_subcommand(1);
  CLI::App* create =
      add(replicas, "add", "Create a replica of a table in another region", change("AddReplica"));
  add(replicas, "list", "List the replicas with their lag and errors",
      [&context] { return RunReplicaList(context); });
  CLI::App* remove = add(replicas, "remove", "Delete a replica once the others have its writes",
                         change("RemoveReplica"));
  for (CLI::App* each : {create, remove}) {
    each->add_option("table", table, "The table's name")->required();
    each->add_option("region", region, "The replica's region")->required();
  }
  remove->add_flag("--force", arguments->force,
                   "Do not wait for its writes. Its region keeps the table");
}

}  // namespace ringleader::ctl
