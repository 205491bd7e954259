// The TableId of the DynamoDB API and of the manifests of exports. Thread-safe.
#ifndef RINGLEADER_DYNAMODB_TABLES_TABLE_UUID_H_
#define RINGLEADER_DYNAMODB_TABLES_TABLE_UUID_H_

#include <string>

#include "absl/strings/str_cat.h"
#include "common/env/random.h"
#include "ringleader/coordinator/v1/coordinator.pb.h"

namespace ringleader::dynamodb {

inline std::string UuidOf(const coordinator::v1::Table& table) {
  Random random(table.id() ^ (static_cast<uint64_t>(table.created_ms()) << 20));
  const uint64_t high = random.Next();
  const uint64_t low = random.Next();
  std::string text =
      absl::StrCat(absl::Hex(high, absl::kZeroPad16), absl::Hex(low, absl::kZeroPad16));
  text[12] = '4';
  text[16] = '8';
  for (const size_t position : {20, 16, 12, 8}) text.insert(position, 1, '-');
  return text;
}

}  // namespace ringleader::dynamodb

#endif  // RINGLEADER_DYNAMODB_TABLES_TABLE_UUID_H_
