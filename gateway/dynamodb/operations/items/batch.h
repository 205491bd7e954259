// Batch is the common course of BatchGetItem and BatchWriteItem. It validates and authorizes every
// entry before it executes the first one, so that a bad entry fails the batch without effect.
// An entry that the cluster refused without executing it is returned as unprocessed, unless an
// earlier attempt of the call may apply it. Any other error, including an unknown outcome, fails
// the whole call.
//
// Threads: after Start, all methods run on the DataPath's executor.
#ifndef RINGLEADER_GATEWAY_DYNAMODB_OPERATIONS_ITEMS_BATCH_H_
#define RINGLEADER_GATEWAY_DYNAMODB_OPERATIONS_ITEMS_BATCH_H_

#include <cstddef>
#include <memory>
#include <string>
#include <utility>
#include <vector>

#include "absl/container/flat_hash_set.h"
#include "gateway/dynamodb/operations/items/capacity.h"
#include "gateway/dynamodb/operations/operations.h"

namespace ringleader::dynamodb {

class Batch : public std::enable_shared_from_this<Batch> {
 public:
  explicit Batch(CallPtr call) : call_(std::move(call)), capacities_(tables().size()) {}
  virtual ~Batch() = default;

  // Runs the batch and replies to the call.
  void Start() { FindTables(0); }

 protected:
  struct Entry {
    size_t table = 0;              // position in tables()
    const Field* given = nullptr;  // the key or the write request, for returning it as unprocessed
    data::v1::Request request;
    model::Item collection;  // the partition key, if ItemCollectionMetrics are to be returned
    bool is_processed = false;
  };

  // Validates the entries of one table and adds them.
  virtual absl::Status AddEntries(size_t table, const client::MapTable& found) = 0;
  // Takes the response to an entry and marks the entry as processed, unless the response is full.
  virtual absl::Status Take(Entry& entry, const data::v1::Response& response) = 0;
  // Returns whether the remaining entries are to be left unprocessed.
  virtual bool IsFull() const { return false; }
  // Writes the members of the response, except ConsumedCapacity.
  virtual void WriteResults(JsonWriter& json) = 0;

  // Adds an entry unless another one has the same key.
  absl::Status Add(Entry entry, const model::Item& key);

  const Field& request() const { return call_->request; }
  const std::vector<Field>& tables() const { return request()["RequestItems"].children; }
  std::vector<const Field*> Unprocessed(size_t table) const;
  ConsumedCapacity& capacity(size_t table) { return capacities_[table]; }

 private:
  void FindTables(size_t table);
  void SendMore();
  void Received(Entry& entry, const absl::StatusOr<data::v1::Response>& response);
  absl::StatusOr<std::string> Body();

  const CallPtr call_;
  std::vector<ConsumedCapacity> capacities_;  // by table
  std::vector<Entry> entries_;
  absl::flat_hash_set<std::pair<std::string, std::string>> keys_;  // table name and encoded key
  size_t next_ = 0;
  size_t in_flight_ = 0;
  bool is_sending_ = false;
  bool has_replied_ = false;
  absl::Status failure_;  // fails the call
  absl::Status refusal_;  // fails the call only if no entry was processed
};

}  // namespace ringleader::dynamodb

#endif  // RINGLEADER_GATEWAY_DYNAMODB_OPERATIONS_ITEMS_BATCH_H_
