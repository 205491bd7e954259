// The records that splits keep. They need cluster version 6 and may not change.
//
//   key            value
//   01 "lineage"   byte 1, varint foreign_through, varint count, (varint shard, varint seal index)*
//   01 "seal"      byte 1, varint index, fixed64 token
//
// Decoders return DATA_LOSS for malformed bytes.
#ifndef RINGLEADER_NODE_STORAGE_SPLIT_RECORDS_H_
#define RINGLEADER_NODE_STORAGE_SPLIT_RECORDS_H_

#include <cstdint>
#include <string>
#include <vector>

#include "absl/status/statusor.h"
#include "absl/strings/string_view.h"
#include "model/token.h"

namespace ringleader {

// The log entry after which a partition never changes.
struct Seal {
  uint64_t index = 0;
  model::Token token = 0;  // the first token of the upper child
};

// The origin of a partition that a split created. A lower child keeps its parent's stream records,
// and an upper child does not.
struct Lineage {
  struct Ancestor {
    uint64_t shard = 0;
    uint64_t seal_index = 0;
  };
  uint64_t foreign_through = 0;  // stream records up to this log index belong to another partition
  std::vector<Ancestor> ancestors;  // whose stream records are here, oldest first
};

std::string SealKey();
std::string EncodeSeal(const Seal& seal);
absl::StatusOr<Seal> DecodeSeal(absl::string_view bytes);

std::string LineageKey();
std::string EncodeLineage(const Lineage& lineage);
absl::StatusOr<Lineage> DecodeLineage(absl::string_view bytes);

}  // namespace ringleader

#endif  // RINGLEADER_NODE_STORAGE_SPLIT_RECORDS_H_
