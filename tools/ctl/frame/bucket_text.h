// Recognizes a bucket (client/key_value/bucket_format.h), and shows its keys and values as text.
// Pure.
#ifndef RINGLEADER_CTL_FRAME_BUCKET_TEXT_H_
#define RINGLEADER_CTL_FRAME_BUCKET_TEXT_H_

#include <string>

#include "model/item.h"
#include "model/table_schema.h"

namespace ringleader::ctl {

bool IsBucket(const model::TableSchema& schema);

// Turns the binary value of a bucket's item into a string if it is UTF-8. This is only for people,
// because the type is lost. The items of other tables are returned unchanged.
model::Item WithTextValue(const model::TableSchema& schema, model::Item item);

// Parses a key as JSON. For a bucket, or a table whose only key is a string or a number, it may
// also be the bare value. Errors are kValidation.
absl::StatusOr<model::Item> ParseKeyOf(const model::TableSchema& schema, const std::string& text);

}  // namespace ringleader::ctl

#endif  // RINGLEADER_CTL_FRAME_BUCKET_TEXT_H_
