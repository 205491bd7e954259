// No request verifies under a secret that its sender does not know, and any form is refused or has
// only valid text.
#include "access/iam/query_protocol.h"
#include "access/iam/signature.h"
#include "model/item_codec.h"
#include "tests/fuzz/fuzz.h"

extern "C" int LLVMFuzzerTestOneInput(const uint8_t* data, size_t size) {
  using namespace ringleader;
  constexpr int64_t kNowS = 1440938160;  // the date of the seed input
  fuzz::Input input(fuzz::View(data, size));
  HttpRequest request{.method = "POST", .target = std::string(input.Text())};
  for (const char* name : {"authorization", "x-amz-date", "x-amz-target", "host"}) {
    request.headers.emplace_back(name, input.Text());
  }
  request.body = std::string(input.Rest());
  absl::Status status;
  if (const auto signature = iam::ParseSignature(request); signature.ok()) {
    status = iam::VerifySignature(request, *signature, "unknown to the fuzzer", kNowS);
  } else {
    status = signature.status();
  }
  CHECK(absl::IsUnauthenticated(status) && model::IsUtf8(status.message()));
  if (const auto form = iam::ParseForm(request.body); form.ok()) {
    CHECK(access::v1::CallRequest().ParseFromString(form->SerializeAsString()));
  }
  return 0;
}
