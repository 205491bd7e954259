// Prints the keys, values and counts of `ringctl kv` and `ringctl locks`.
#ifndef RINGLEADER_CTL_KEY_VALUE_VALUE_OUTPUT_H_
#define RINGLEADER_CTL_KEY_VALUE_VALUE_OUTPUT_H_

#include <cstdint>
#include <string>

#include "ctl/frame/context.h"
#include "model/json/writer.h"

namespace ringleader::ctl {

// Prints and flushes. It fails if standard output has not taken everything so far.
absl::Status PrintNow(absl::string_view text);
// Prints the number on a line, or as the member `name` of a JSON object.
absl::Status PrintCount(const Context& context, absl::string_view name, uint64_t count);

// Escapes backslashes and control characters, and bytes that are not UTF-8.
std::string OnOneLine(absl::string_view bytes);
// Adds the member `name`, which ends in `_base64` if the bytes are not UTF-8.
model::JsonWriter& AddValue(model::JsonWriter& json, absl::string_view bytes,
                            absl::string_view name = "value");

}  // namespace ringleader::ctl

#endif  // RINGLEADER_CTL_KEY_VALUE_VALUE_OUTPUT_H_
