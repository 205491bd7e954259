// SdkCall identifies one call of an AWS SDK across its attempts, so that its writes apply once
// (node/write-path.md). An immutable value.
#ifndef RINGLEADER_GATEWAY_DYNAMODB_SDK_CALL_H_
#define RINGLEADER_GATEWAY_DYNAMODB_SDK_CALL_H_

#include <cstddef>
#include <cstdint>

#include "absl/status/status.h"
#include "absl/strings/string_view.h"
#include "client/protocol/call_attempts.h"
#include "common/http/http_message.h"
#include "gateway/calls/call_id.h"
#include "ringleader/coordinator/v1/coordinator.pb.h"
#include "ringleader/data/v1/data.pb.h"

namespace ringleader::dynamodb {

class SdkCall {
 public:
  // Stands for a request that names no call. It leaves all requests as they are.
  SdkCall() = default;
  // `body` is decompressed. `principal` and `table_prefix` are empty unless the cluster has them.
  SdkCall(const HttpRequest& request, absl::string_view body, absl::string_view principal,
          absl::string_view table_prefix);

  // Names the call in its only write.
  void Name(data::v1::Request& write) const { id_.Name(write); }
  // Names the call in its transaction, and gives that a request token if it has none.
  void NameTransaction(data::v1::Request& write) const;
  // Names the call in the write at `position` of its batch.
  void NameInBatch(data::v1::Request& write, size_t position) const;
  // Names the call in a CreateTableRequest or a TableRequest.
  template <typename Request>
  void NameTable(Request& request) const {
    if (id_.attempt == 0) return;
    request.mutable_call()->set_id(id_.low | 1);
    request.mutable_call()->set_is_retry(id_.attempt > client::kCollidingFirstAttempt);
  }

  // Returns true if a write may have been applied, or may be later, despite its error. The whole
  // call must then fail with that error, so that the SDK repeats it and learns the outcome.
  bool LeavesOpen(const absl::Status& error) const;

 private:
  gateway::CallId id_;
  bool is_retry_ = false;  // by the SDK's own count
};

// Marks a refusal whose receipt bars the earlier attempts of its call.
void MarkFinal(absl::Status& refusal);

}  // namespace ringleader::dynamodb

#endif  // RINGLEADER_GATEWAY_DYNAMODB_SDK_CALL_H_
