#include "access/identity/errors.h"

#include <array>
#include <string>

#include "absl/strings/cord.h"
#include "model/item_codec.h"

namespace ringleader::access {
namespace {

constexpr absl::string_view kCodePayload = "ringleader.access/code";
// Messages quote their caller's text, and gRPC limits the size of a status.
constexpr size_t kMessageBytesMax = 1500;

struct CodeForm {
  absl::string_view name;
  absl::StatusCode status;
  int http_status;
};

// In the order of Code.
constexpr auto kCodeForms = std::to_array<CodeForm>({
    {"MissingAuthenticationToken", absl::StatusCode::kUnauthenticated, 403},
    {"IncompleteSignature", absl::StatusCode::kUnauthenticated, 400},
    {"SignatureDoesNotMatch", absl::StatusCode::kUnauthenticated, 403},
    {"InvalidClientTokenId", absl::StatusCode::kUnauthenticated, 403},
    {"ExpiredToken", absl::StatusCode::kUnauthenticated, 403},
    {"InvalidIdentityToken", absl::StatusCode::kUnauthenticated, 400},
    {"ExpiredTokenException", absl::StatusCode::kUnauthenticated, 400},
    {"AccessDenied", absl::StatusCode::kPermissionDenied, 403},
    {"ServiceUnavailable", absl::StatusCode::kUnavailable, 503},
    {"ValidationError", absl::StatusCode::kInvalidArgument, 400},
    {"InvalidAction", absl::StatusCode::kInvalidArgument, 400},
    {"MalformedPolicyDocument", absl::StatusCode::kInvalidArgument, 400},
    {"NoSuchEntity", absl::StatusCode::kNotFound, 404},
    {"EntityAlreadyExists", absl::StatusCode::kAlreadyExists, 409},
    {"DeleteConflict", absl::StatusCode::kFailedPrecondition, 409},
    {"LimitExceeded", absl::StatusCode::kResourceExhausted, 409},
    {"InvalidAuthenticationCode", absl::StatusCode::kPermissionDenied, 403},
    {"IDPCommunicationError", absl::StatusCode::kUnavailable, 400},
    {"PackedPolicyTooLarge", absl::StatusCode::kInvalidArgument, 400},
    {"ServiceFailure", absl::StatusCode::kUnknown, 500},
});
static_assert(kCodeForms.size() == static_cast<size_t>(Code::kServiceFailure) + 1);

const CodeForm& FormOfCode(Code code) { return kCodeForms[static_cast<size_t>(code)]; }

}  // namespace

absl::Status MakeError(Code code, absl::string_view message) {
  absl::Status status(FormOfCode(code).status,
                      model::Readable(message.substr(0, kMessageBytesMax)));
  status.SetPayload(kCodePayload, absl::Cord(CodeName(code)));
  return status;
}

Code CodeOf(const absl::Status& status) {
  if (const auto name = status.GetPayload(kCodePayload)) return CodeNamed(std::string(*name));
  for (size_t code = 0; code < kCodeForms.size(); ++code) {
    if (kCodeForms[code].status == status.code()) return static_cast<Code>(code);
  }
  return Code::kServiceFailure;
}

absl::string_view CodeName(Code code) { return FormOfCode(code).name; }

Code CodeNamed(absl::string_view name) {
  for (size_t code = 0; code < kCodeForms.size(); ++code) {
    if (kCodeForms[code].name == name) return static_cast<Code>(code);
  }
  return Code::kServiceFailure;
}

int HttpStatusOf(Code code) { return FormOfCode(code).http_status; }

}  // namespace ringleader::access
