// CallAccess authorizes one call of the DynamoDB API in a secured cluster. An operation on tables
// is authorized once, before it starts. An operation on items is authorized by its GatewayCall, on
// each native request that it becomes. Immutable and thread-safe.
#ifndef RINGLEADER_GATEWAY_DYNAMODB_CALL_ACCESS_H_
#define RINGLEADER_GATEWAY_DYNAMODB_CALL_ACCESS_H_

#include <optional>
#include <string>

#include "absl/status/statusor.h"
#include "access/authorizer.h"
#include "access/table_copies.h"
#include "dynamodb/request/shape.h"
#include "gateway/dynamodb/operations/operation_table.h"
#include "ringleader/data/v1/data.pb.h"

namespace ringleader::dynamodb {

// Converts an error of access/ to one of errors.h.
absl::Status AccessError(const absl::Status& status);

// Records the event with the outcome, which is an error of errors.h, and then runs `reply`. A
// change is durable in the audit trail by then. An event without a caller is not recorded.
void RecordOutcome(access::Authorizer* authorizer, access::AuditEvent event,
                   const absl::Status& outcome, Task reply);

class CallAccess {
 public:
  CallAccess(access::Authorizer& authorizer, access::CallerPtr caller, const Operation& operation);

  // Returns the management event that is to be recorded with the outcome, if the operation has one.
  absl::StatusOr<std::optional<access::AuditEvent>> AuthorizeOperation(const Field& request) const;
  // For an operation that learns only while it runs what it copies.
  absl::Status AuthorizeCopy(const access::Copy& copy) const;

  const access::CallerPtr& caller() const { return caller_; }
  access::Authorizer& authorizer() const { return authorizer_; }

 private:
  access::Authorizer& authorizer_;
  const access::CallerPtr caller_;
  const absl::string_view operation_;
  const Permission permission_;
};

}  // namespace ringleader::dynamodb

#endif  // RINGLEADER_GATEWAY_DYNAMODB_CALL_ACCESS_H_
