// ConsumedCapacity and ItemCollectionMetrics of responses. Capacity is reported by DynamoDB's rules
// and is never enforced. Thread-compatible.
#ifndef RINGLEADER_GATEWAY_DYNAMODB_OPERATIONS_ITEMS_CAPACITY_H_
#define RINGLEADER_GATEWAY_DYNAMODB_OPERATIONS_ITEMS_CAPACITY_H_

#include <cstdint>
#include <map>
#include <string>

#include "dynamodb/json_writer.h"
#include "dynamodb/request/shape.h"
#include "ringleader/coordinator/v1/coordinator.pb.h"
#include "ringleader/data/v1/data.pb.h"

namespace ringleader::dynamodb {

// Returns whether a request asks for ConsumedCapacity.
bool WantsCapacity(const Field& request);

// Returns one unit for each started 4 KiB, at least one, and half of that for an eventually
// consistent read.
double ReadUnits(uint64_t bytes, bool is_consistent);

// The units that one request consumed in one table.
struct ConsumedCapacity {
  double table = 0;
  std::map<std::string, double> local_indexes;
  std::map<std::string, double> global_indexes;
  std::map<std::string, double> vector_bytes;  // by index; they are not part of the total

  // `factor` applies to the table, and not to its indexes.
  void Add(const data::v1::Capacity& write, double factor = 1);
  // Adds a page of a Query or Scan. `index` is empty for a read of the table.
  void AddPage(const data::v1::Page& page, const std::string& index, bool is_global,
               bool is_consistent);
  double Total() const;
  // Writes the members of the ConsumedCapacity object in the detail that `request` asks for. A
  // transaction repeats each number under a second name, `also_as`.
  void Write(const Field& request, absl::string_view table_name, JsonWriter& json,
             absl::string_view also_as = "") const;
};

// Returns the partition key of `item`, or an empty item if the table has no local index: only such
// a table has item collections.
model::Item CollectionKeyOf(const coordinator::v1::TableSchema& schema, const model::Item& item);

// Writes the members of an ItemCollectionMetrics object. `key` holds only the partition key.
void WriteCollectionMetrics(const model::Item& key, uint64_t collection_bytes, JsonWriter& json);

}  // namespace ringleader::dynamodb

#endif  // RINGLEADER_GATEWAY_DYNAMODB_OPERATIONS_ITEMS_CAPACITY_H_
