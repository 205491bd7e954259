// Any text is refused as a policy or can be evaluated, and its verdict depends only on the
// condition keys that it reports.
#include "access/policy/policy.h"
#include "tests/fuzz/fuzz.h"

extern "C" int LLVMFuzzerTestOneInput(const uint8_t* data, size_t size) {
  using namespace ringleader::policy;
  ringleader::fuzz::Input input(ringleader::fuzz::View(data, size));
  const absl::string_view json = input.Text();
  const std::string value(input.Rest());
  for (const PolicyType type : {PolicyType::kIdentity, PolicyType::kTrust, PolicyType::kResource}) {
    const auto policy = Policy::Parse(json, type);
    if (!policy.ok()) continue;
    Context all;
    Context used;
    for (size_t number = 0; number < kKeys; ++number) {
      const auto family = static_cast<Key>(number);
      const KeyName key(family, family < Key::kNeverSet ? "" : "team");
      all.Add(key, value);
      if (policy->used_keys().Has(family)) used.Add(key, value);
    }
    const Resource resource{"dynamodb", "table/" + value, /*is_prefix=*/size % 2 == 0};
    CHECK(policy->Evaluate({"dynamodb:GetItem", resource, all, value}) ==
          policy->Evaluate({"dynamodb:GetItem", resource, used, value}));
  }
  return 0;
}
