#include "tests/simulation/cluster/runs/full_disks.h"

#include <memory>
#include <set>
#include <string>
#include <vector>

#include "absl/strings/str_cat.h"
#include "client/calls/errors.h"
#include "common/base/status.h"
#include "model/item_codec.h"
#include "tests/simulation/cluster/native_requests.h"

namespace ringleader::simulation {
namespace {

// Its methods wait.
class FullDisks {
 public:
  FullDisks(ClusterWorld& world, Random random) : world_(world), random_(random) {}

  absl::Status Check() {
    RETURN_IF_ERROR(Await("creating the table", [this] {
      return client_.CreateTable(kTable, coordinator::v1::STREAM_VIEW_NONE, has_index_).status();
    }));
    for (int number = 0; number < kAccounts; ++number) {
      const std::string& id = accounts_.emplace_back(absl::StrCat("account-", number));
      RETURN_IF_ERROR(Send("a put", AddById(kTable, id, "balance", 0)));
    }
    FillDuringTransfers();
    if (client_.Execute(PutJson(kTable, R"({"id":"new"})")).error() == data::v1::ERROR_NONE)
      return absl::InternalError("full disks: a new item is accepted");
    RETURN_IF_ERROR(Await("reading all items", [this] { return CheckSum(); }));
    if (has_reserve_) RETURN_IF_ERROR(CheckRemovals());
    return Await("deleting the table", [this] {
      const absl::Status deleted = world_.administration().DeleteTable(kTable);
      return client_.map().FindTable(kTable) == nullptr
                 ? absl::OkStatus()
                 : absl::UnavailableError("it is still there: " + deleted.ToString());
    });
  }

 private:
  static constexpr const char* kTable = "filled";
  static constexpr int kAccounts = 12;
  static constexpr int kLanes = 4;

  // Each lane has accounts of its own, so it holds locks nearly all the time.
  void Transfer(int lane) {
    const std::string& from = accounts_[lane];
    const std::string& to = accounts_[lane + kLanes * random_.Between(1, 2)];
    const int64_t amount = random_.Between(1, 100);
    client_.Send(WriteTransaction({AddById(kTable, from, "balance", -amount),
                                   AddById(kTable, to, "balance", amount)}),
                 [this, lane, is_running = is_running_](const data::v1::Response&) {
                   if (*is_running) Transfer(lane);
                 });
  }

  void FillDuringTransfers() {
    Simulation& simulation = world_.simulation();
    const std::vector<HostId> nodes = world_.Hosts(MachineKind::kNode);
    for (const HostId from : nodes) {
      for (const HostId to : nodes)
        world_.network().SlowLink(from, to, std::chrono::milliseconds(10));
    }
    for (int lane = 0; lane < kLanes; ++lane) Transfer(lane);
    simulation.RunFor(std::chrono::milliseconds(random_.Between(200, 800)));
    const uint64_t reserve = world_.options().node.free_bytes_min;
    for (const HostId host : nodes) {
      SimulatedFileSystem& disk = *world_.machine(host).disk;
      disk.SetCapacity(disk.UsedBytes() + (has_reserve_ ? reserve / 4 * 3 : reserve / 5));
    }
    simulation.RunFor(std::chrono::milliseconds(random_.Below(200)));
    if (random_.Chance(0.4)) {
      const HostId struck = nodes[random_.Below(nodes.size())];
      world_.Kill(struck);
      simulation.RunFor(std::chrono::seconds(random_.Below(4)));
      world_.Start(struck);
    }
    simulation.RunFor(std::chrono::seconds(2));
    *is_running_ = false;
    world_.network().MendLinks();
  }

  absl::Status CheckSum() {
    const data::v1::Response read = client_.Execute(ReadTransactionOf(kTable, accounts_));
    RETURN_IF_ERROR(client::StatusOfResponse(read));
    int64_t sum = 0;
    for (const data::v1::Response& account : read.results())
      sum += NumberIn(account.item(), "balance");
    if (sum != 0) world_.Violation("full disks: a transfer is applied in part");
    return Scan("").status();
  }

  absl::Status CheckRemovals() {
    RETURN_IF_ERROR(Send("a delete", DeleteById(kTable, accounts_[0])));
    RETURN_IF_ERROR(
        Send("a transaction of deletes",
             WriteTransaction({DeleteById(kTable, accounts_[1]), DeleteById(kTable, accounts_[2]),
                               DeleteById(kTable, accounts_[3])})));
    data::v1::Request removal;
    removal.set_table_name(kTable);
    removal.mutable_update()->set_key(KeyWithId(accounts_[4]));
    removal.mutable_update()->mutable_expressions()->set_update("REMOVE balance");
    RETURN_IF_ERROR(Send("the removal of an attribute", removal));
    return Await("after removals", [this]() -> absl::Status {
      ASSIGN_OR_RETURN(std::set<std::string> items, Scan(""));
      if (items.erase(KeyWithId(accounts_[4])) == 0 || items.size() != kAccounts - 5)
        return absl::DataLossError("the table has other items than the removals have left");
      if (!has_index_) return absl::OkStatus();
      ASSIGN_OR_RETURN(const std::set<std::string> entries, Scan("by-balance"));
      return entries == items ? absl::OkStatus() : absl::UnavailableError("the index lags");
    });
  }

  absl::StatusOr<std::set<std::string>> Scan(const std::string& index) {
    std::set<std::string> items;
    QueryOptions options{.index = index};
    do {
      ASSIGN_OR_RETURN(const QueryPage page, world_.administration().Scan(kTable, options));
      for (const Item& item : page.items) items.insert(model::EncodeItem(item));
      options.start_key = page.last_key;
    } while (!options.start_key.empty());
    return items;
  }

  absl::Status Send(absl::string_view what, const data::v1::Request& request) {
    return Await(what, [&] { return client::StatusOfResponse(client_.Execute(request)); });
  }

  absl::Status Await(absl::string_view what, absl::FunctionRef<absl::Status()> attempt) {
    return Annotate(AwaitSuccess(world_.simulation(), std::chrono::seconds(40), attempt),
                    absl::StrCat("full disks: ", what));
  }

  ClusterWorld& world_;
  Random random_;
  const bool has_index_ = random_.Chance(0.5);
  const bool has_reserve_ = random_.Chance(0.7);
  NativeClient client_{world_};
  std::vector<std::string> accounts_;
  const std::shared_ptr<bool> is_running_ = std::make_shared<bool>(true);
};

}  // namespace

absl::Status CheckFullDisks(ClusterWorld& world, Random random) {
  return FullDisks(world, random).Check();
}

}  // namespace ringleader::simulation
