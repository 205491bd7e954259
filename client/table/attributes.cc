#include "ringleader/attributes.h"

#include "common/base/status.h"

namespace ringleader {

Attributes::Attributes(std::initializer_list<Entry> entries) : Attributes() {
  for (const auto& [name, literal] : entries) {
    const absl::Status status = item_->Find(name) == nullptr
                                    ? literal.value().status()
                                    : absl::InvalidArgumentError("given twice");
    if (!status.ok()) {
      item_ = codec_internal::InAttribute(name, status);
      return;
    }
    item_->Set(name, *literal.value());
  }
}

absl::StatusOr<AttributeValue> ValueCodec<Attributes>::Encode(const Attributes& map) {
  RETURN_IF_ERROR(map.item().status());
  return AttributeValue::FromMap(*map.item());
}

}  // namespace ringleader
