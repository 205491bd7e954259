// Builds native requests from JSON text and executes them through a simulated client's router.
#ifndef RINGLEADER_TESTS_SIMULATION_CLUSTER_NATIVE_REQUESTS_H_
#define RINGLEADER_TESTS_SIMULATION_CLUSTER_NATIVE_REQUESTS_H_

#include <string>

#include "tests/simulation/cluster/cluster_world.h"

namespace ringleader::simulation {

// Returns the encoded item of a plain JSON object.
std::string EncodedJson(absl::string_view json);
// Returns the whole-number attribute `name` of an encoded item, or 0 if it has none.
int64_t NumberIn(absl::string_view item, absl::string_view name);
// Returns the encoded key of the item whose attribute "id" is `id`.
std::string KeyWithId(absl::string_view id);

data::v1::Request GetById(absl::string_view table, absl::string_view id);
data::v1::Request PutJson(absl::string_view table, absl::string_view json);
data::v1::Request DeleteById(absl::string_view table, absl::string_view id);
// Adds `amount` to an attribute. The condition may use the amount as :n.
data::v1::Request AddById(absl::string_view table, absl::string_view id,
                          absl::string_view attribute, int64_t amount,
                          absl::string_view condition = "");
// Tests a condition in a transaction. The condition must use `number` as :n.
data::v1::Request CheckById(absl::string_view table, absl::string_view id,
                            absl::string_view condition, int64_t number);
data::v1::Request WriteTransaction(std::vector<data::v1::Request> actions,
                                   const std::string& token = "");
data::v1::Request ReadTransactionOf(absl::string_view table, const std::vector<std::string>& ids);

// NativeClient sends requests through the administration client, which no fault kills.
class NativeClient {
 public:
  // Waits.
  explicit NativeClient(ClusterWorld& world);

  void Send(data::v1::Request request, client::ResponseCallback done) {
    router_->Execute(std::move(request), std::move(done));
  }
  // Waits.
  data::v1::Response Execute(data::v1::Request request);
  // Waits. Creates a table with the key "id", the given stream, and the global index "by-balance".
  // Returns the table once it is active.
  absl::StatusOr<coordinator::v1::Table> CreateTable(const std::string& name,
                                                     coordinator::v1::StreamView view,
                                                     bool has_index = true);
  // Returns one request for each shard of the table's stream, starting at the oldest record.
  std::vector<data::v1::Request> ShardReads(const coordinator::v1::Table& table) const;
  const client::ClusterMap& map() const { return router_->map(); }

 private:
  ClusterWorld& world_;
  client::RequestSender* router_ = nullptr;
};

// Repeats an attempt until it succeeds or the time is over, and returns its last result.
absl::Status AwaitSuccess(Simulation& simulation, Duration within,
                          absl::FunctionRef<absl::Status()> attempt);

}  // namespace ringleader::simulation

#endif  // RINGLEADER_TESTS_SIMULATION_CLUSTER_NATIVE_REQUESTS_H_
