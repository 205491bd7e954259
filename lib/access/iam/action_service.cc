#include "access/iam/action_service.h"

#include <utility>

#include "access/iam/actions.h"
#include "access/identity/errors.h"
#include "common/env/executor.h"

namespace ringleader::iam {

absl::StatusOr<access::v1::ForwardRequest> ForwardRequestOf(const access::CallerPtr& caller,
                                                            access::v1::CallRequest request,
                                                            Authenticator& authenticator) {
  if (request.ByteSizeLong() > kActionRequestBytesMax) {
    return access::Error(access::Code::kValidation, "The request exceeds ", kActionRequestBytesMax,
                         " bytes.");
  }
  access::v1::ForwardRequest forward;
  *forward.mutable_identity() = caller->identity();
  *forward.mutable_origin() = caller->origin();
  if (ReadsKeyUses(request.action())) *forward.mutable_key_uses() = authenticator.UnsavedKeyUses();
  *forward.mutable_call() = std::move(request);
  forward.DiscardUnknownFields();
  return forward;
}

void AwaitRecords(std::function<uint64_t()> version, access::v1::CallResponse response,
                  std::function<void(const access::v1::CallResponse&)> done, int polls) {
  constexpr Duration kPollPeriod = std::chrono::milliseconds(5);
  constexpr int kPollsMax = 200;
  if (version() >= response.access_version() || polls == kPollsMax) return done(response);
  Executor::Current()->PostAfter(kPollPeriod,
                                 [=] { AwaitRecords(version, response, done, polls + 1); });
}

}  // namespace ringleader::iam
