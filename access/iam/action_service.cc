#include "access/iam/action_service.h"

#include <utility>

#include "access/iam/actions.h"
#include "access/identity/errors.h"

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

}  // namespace ringleader::iam
