// Bank is a workload for transactions and streams. It checks that
//   - every transactional read of all accounts sees the same sum,
//   - each transfer is applied once or not at all, as its answer said, also when its token is
//   reused,
//   - plain writes to the same items are not lost,
//   - a client that reads both items of a pair, perhaps from its cache, never sees new and then
//   old,
//   - of two transactions that each check the item which the other writes, at most one commits,
//   - the stream, which is read during the faults, links every item's versions without a gap,
//   - the global index agrees with the items, and no lock remains after healing.
#ifndef RINGLEADER_TESTS_SIMULATION_CLUSTER_WORKLOADS_CLUSTER_BANK_H_
#define RINGLEADER_TESTS_SIMULATION_CLUSTER_WORKLOADS_CLUSTER_BANK_H_

#include <cstdint>
#include <deque>
#include <map>
#include <optional>
#include <set>
#include <string>
#include <vector>

#include "tests/simulation/cluster/native_requests.h"

namespace ringleader::simulation {

class Bank {
 public:
  using Items = std::map<std::string, std::string>;  // encoded, by encoded key
  static constexpr const char* kTable = "bank";

  explicit Bank(ClusterWorld& world) : world_(world) {}

  // Waits. Returns false, and the reason in `why_not`, if the table cannot be used yet.
  bool CreateTable(std::string* why_not);
  // Runs until Stop, if the table was created.
  void Start();
  void Stop() { is_stopped_ = true; }
  // Waits. Returns false while the cluster has not caught up. Reports wrong results to the world.
  bool Check(std::string* why_not);

  // Waits. Returns all items of a table whose key is "id", or of its index.
  absl::StatusOr<Items> ScanAll(const std::string& table, const std::string& index);

  bool has_table() const { return has_table_; }
  // The stream's records as far as they were read. Those of one item are in order.
  const std::vector<data::v1::ChangeRecord>& history() const { return history_; }
  const std::map<std::string, uint64_t>& counts() const { return counts_; }

 private:
  using Lane = void (Bank::*)();

  // Sends a request, passes its response to `take`, and then runs any `lane` again after a pause.
  void Send(data::v1::Request request, Lane lane,
            std::function<void(const data::v1::Response&)> take);
  void Transfer();
  void RepeatTransfer();
  void SendTransfer(int64_t number, data::v1::Request request, Lane lane);
  void Touch();
  void AdvancePair();
  void Duel();
  void Audit();
  void ReadPair();
  void FollowStream();
  void TakeChanges(data::v1::Request& read, const data::v1::Changes& changes);
  void CheckBalances(const Items& items);
  void Wrong(const std::string& what) { world_.Violation("bank: " + what); }

  ClusterWorld& world_;
  std::optional<Random> random_;
  std::optional<NativeClient> client_;
  std::vector<std::string> accounts_;
  bool has_table_ = false;
  bool has_index_ = false;  // without one, a transaction is answered before its items are written
  bool is_stopped_ = false;
  int under_way_ = 0;
  int pair_reads_ = 0;
  int64_t last_transfer_ = 0;
  int64_t last_duel_ = 0;
  std::set<int64_t> acknowledged_;
  std::set<int64_t> uncertain_;
  std::optional<std::pair<int64_t, data::v1::Request>>
      repeatable_;  // an ended transfer with a token
  int64_t touches_acknowledged_ = 0;
  int64_t touches_uncertain_ = 0;
  std::deque<data::v1::Request> shards_;  // each continues where the last page ended
  Items streamed_;                        // the table according to the stream
  std::vector<data::v1::ChangeRecord> history_;
  std::map<std::string, uint64_t> counts_;
};

}  // namespace ringleader::simulation

#endif  // RINGLEADER_TESTS_SIMULATION_CLUSTER_WORKLOADS_CLUSTER_BANK_H_
