#include "tests/simulation/regions/backdated_reset.h"

#include <algorithm>
#include <map>
#include <optional>
#include <string>
#include <vector>

#include "absl/strings/match.h"
#include "absl/strings/str_cat.h"
#include "client/calls/errors.h"
#include "common/base/status.h"

namespace ringleader::simulation {
namespace {

class BackdatedReset {
 public:
  BackdatedReset(RegionWorld& world, const std::set<size_t>& members, size_t site)
      : world_(world), site_(site) {
    for (const size_t member : members) {
      if (member != site) peers_.push_back(member);
    }
  }

  void Run(Random& random) {
    const bool has_memory = random.Chance(0.3);
    Pause();  // The peers confirm the last start.
    SetCut(true);
    // The peers never get this item, which is as if they had deleted it long ago.
    Put("before", has_memory ? std::nullopt : std::optional(false));
    Pause();
    world_.DropHistory(site_, /*forgets_peers=*/random.Chance(0.5));
    if (!has_memory) RestartCoordinators();
    Pause();
    Put("undetected", true);
    Put("contested", std::nullopt);
    const int64_t written_us = NowMicros();
    Pause();
    if (!has_memory && random.Chance(0.5)) {
      RestartCoordinators();
      stays_["undetected"].reset();  // the repair takes this start for the reset
    }
    Write(peers_.front(), DeleteById(kGlobalTable, "contested"));
    Pause();
    // With two peers, only the first one drops the tombstone of the contested item.
    for (const size_t peer : peers_)
      world_.RaiseCompleteTime(peer, written_us + (peer == peers_.front() ? 120'000'000 : 0));
    Pause();
    SetCut(false);
    AwaitRepair(true);
    Put("repairing", true);
    AwaitRepair(false);
    Put("repaired", true);
    world_.Await("after a reset with a slow clock", [this] { return Check(); });
  }

 private:
  // Outlasts the drift between the clocks of a region, and the margin that a repair allows for it.
  void Pause() {
    world_.simulation().RunFor(std::chrono::seconds(3) + world_.simulation().now() / 100);
  }

  int64_t NowMicros() {
    return world_.site(site_).world->machine(kNodeHosts + 1).clock->WallMicros();
  }

  void SetCut(bool is_cut) {
    for (const size_t peer : peers_) {
      world_.SetCut(site_, peer, is_cut);
      world_.SetCut(peer, site_, is_cut);
    }
  }

  void RestartCoordinators() {
    ClusterWorld& cluster = *world_.site(site_).world;
    for (const HostId host : cluster.Hosts(MachineKind::kCoordinator)) {
      if (cluster.machine(host).up()) cluster.Kill(host);
      cluster.Start(host);
    }
  }

  void Write(size_t site, const data::v1::Request& request) {
    world_.Await("writing around a reset", [&] {
      return client::StatusOfResponse(world_.site(site).client->Execute(request));
    });
  }

  void Put(const std::string& key, std::optional<bool> stays) {
    Write(site_, PutJson(kGlobalTable, absl::StrCat(R"({"id": ")", key, R"("})")));
    stays_[key] = stays;
  }

  void AwaitRepair(bool is_repairing) {
    world_.Await("the repair after a reset", [&]() -> absl::Status {
      ASSIGN_OR_RETURN(const coordinator::v1::Table table, world_.Describe(site_));
      if (table.schema().replication().is_repairing() == is_repairing) return absl::OkStatus();
      return absl::UnavailableError(table.schema().replication().ShortDebugString());
    });
  }

  absl::StatusOr<bool> Has(size_t site, const std::string& key) {
    const data::v1::Response read = world_.site(site).client->Execute(GetById(kGlobalTable, key));
    RETURN_IF_ERROR(client::StatusOfResponse(read));
    return read.found();
  }

  // Succeeds if a table about which health warns has the item.
  absl::Status CheckKept(const std::string& key) {
    ASSIGN_OR_RETURN(
        const auto status,
        world_.site(site_).world->administration().Administer<coordinator::v1::StatusResponse>(
            "Status", coordinator::v1::StatusRequest()));
    for (const coordinator::v1::TableUsage& table : status.tables()) {
      const auto names_it = [&table](const std::string& warning) {
        return absl::StrContains(warning, absl::StrCat("The table ", table.name(), " has them"));
      };
      if (std::ranges::any_of(status.warnings(), names_it) &&
          world_.site(site_).client->Execute(GetById(table.name(), key)).found())
        return absl::OkStatus();
    }
    return absl::UnavailableError(key + " is removed, and no copy is kept");
  }

  absl::Status Check() {
    for (const auto& [key, stays] : stays_) {
      ASSIGN_OR_RETURN(const bool has, Has(site_, key));
      if (has != stays.value_or(has))
        return absl::UnavailableError(key + (has ? " has come back" : " is lost"));
      if (!has && key != "contested") RETURN_IF_ERROR(CheckKept(key));
      for (const size_t peer : peers_) {
        ASSIGN_OR_RETURN(const bool peer_has, Has(peer, key));
        if (peer_has != has) return absl::UnavailableError("the regions differ at " + key);
      }
    }
    return absl::OkStatus();
  }

  RegionWorld& world_;
  const size_t site_;
  std::vector<size_t> peers_;
  std::map<std::string, std::optional<bool>> stays_;  // by key; nothing: the regions must agree
};

}  // namespace

void CheckBackdatedReset(RegionWorld& world, const std::set<size_t>& members, size_t site,
                         Random& random) {
  BackdatedReset(world, members, site).Run(random);
  ++world.count("region reset with a slow clock");
}

}  // namespace ringleader::simulation
