// The operations of the DynamoDB API. Each takes a request that has passed the checks of its shape.
// It either returns an error, or returns OK and calls `reply` exactly once, at once or later.
#ifndef RINGLEADER_GATEWAY_DYNAMODB_OPERATIONS_OPERATIONS_H_
#define RINGLEADER_GATEWAY_DYNAMODB_OPERATIONS_OPERATIONS_H_

#include <memory>
#include <string>

#include "absl/status/status.h"
#include "gateway/dynamodb/backend.h"
#include "gateway/dynamodb/request/shape.h"

namespace ringleader::dynamodb {

// One request in progress. One thread uses it at a time.
struct Call {
  Backend& backend;
  Field request;
  std::string region;           // for the ARNs in the response
  std::string host;             // the address by which the client reached the gateway
  Callback<std::string> reply;  // takes the JSON body
  std::shared_ptr<Backend> own_backend = nullptr;  // holds `backend` in a secured cluster
};
using CallPtr = std::shared_ptr<Call>;

// items.cc
absl::Status GetItem(const CallPtr& call);
absl::Status PutItem(const CallPtr& call);
absl::Status DeleteItem(const CallPtr& call);
absl::Status UpdateItem(const CallPtr& call);

// pages.cc
absl::Status Query(const CallPtr& call);
absl::Status Scan(const CallPtr& call);

// batch_get.cc, batch_write.cc
absl::Status BatchGetItem(const CallPtr& call);
absl::Status BatchWriteItem(const CallPtr& call);

// transact_items.cc
absl::Status TransactWriteItems(const CallPtr& call);
absl::Status TransactGetItems(const CallPtr& call);

// statements.cc, batch_statements.cc
absl::Status ExecuteStatement(const CallPtr& call);
absl::Status ExecuteTransaction(const CallPtr& call);
absl::Status BatchExecuteStatement(const CallPtr& call);

// streams.cc, stream_records.cc
absl::Status ListStreams(const CallPtr& call);
absl::Status DescribeStream(const CallPtr& call);
absl::Status GetShardIterator(const CallPtr& call);
absl::Status GetRecords(const CallPtr& call);

// tables.cc
absl::Status CreateTable(const CallPtr& call);
absl::Status DescribeTable(const CallPtr& call);
absl::Status DeleteTable(const CallPtr& call);
absl::Status ListTables(const CallPtr& call);
absl::Status DescribeLimits(const CallPtr& call);
absl::Status DescribeEndpoints(const CallPtr& call);

// table_updates.cc
absl::Status UpdateTable(const CallPtr& call);
absl::Status UpdateTimeToLive(const CallPtr& call);
absl::Status DescribeTimeToLive(const CallPtr& call);

// backups.cc, restores.cc
absl::Status CreateBackup(const CallPtr& call);
absl::Status DescribeBackup(const CallPtr& call);
absl::Status ListBackups(const CallPtr& call);
absl::Status DeleteBackup(const CallPtr& call);
absl::Status UpdateContinuousBackups(const CallPtr& call);
absl::Status RestoreTableFromBackup(const CallPtr& call);
absl::Status RestoreTableToPointInTime(const CallPtr& call);
absl::Status DescribeContinuousBackups(const CallPtr& call);

// transfers.cc
absl::Status ExportTableToPointInTime(const CallPtr& call);
absl::Status DescribeExport(const CallPtr& call);
absl::Status ListExports(const CallPtr& call);
absl::Status ImportTable(const CallPtr& call);
absl::Status DescribeImport(const CallPtr& call);
absl::Status ListImports(const CallPtr& call);

// tags.cc
absl::Status TagResource(const CallPtr& call);
absl::Status UntagResource(const CallPtr& call);
absl::Status ListTagsOfResource(const CallPtr& call);

}  // namespace ringleader::dynamodb

#endif  // RINGLEADER_GATEWAY_DYNAMODB_OPERATIONS_OPERATIONS_H_
