#include "node/storage/split_records.h"

#include "common/base/coding.h"
#include "model/codec/key_codec.h"

namespace ringleader {
namespace {

constexpr char kSplitRecordFormat = 1;

std::string MetaKey(const char* name) {
  return static_cast<char>(model::KeySpace::kMeta) + std::string(name);
}

}  // namespace

std::string SealKey() { return MetaKey("seal"); }

std::string EncodeSeal(const Seal& seal) {
  std::string bytes(1, kSplitRecordFormat);
  PutVarint(seal.index, bytes);
  PutFixed64(seal.token, bytes);
  return bytes;
}

absl::StatusOr<Seal> DecodeSeal(absl::string_view bytes) {
  Decoder decoder(bytes);
  const bool is_known = decoder.Byte() == kSplitRecordFormat;
  Seal seal;
  seal.index = decoder.Varint();
  seal.token = decoder.Fixed64();
  if (!is_known || !decoder.AtEnd()) return absl::DataLossError("malformed seal");
  return seal;
}

std::string LineageKey() { return MetaKey("lineage"); }

std::string EncodeLineage(const Lineage& lineage) {
  std::string bytes(1, kSplitRecordFormat);
  PutVarint(lineage.foreign_through, bytes);
  PutVarint(lineage.ancestors.size(), bytes);
  for (const Lineage::Ancestor& ancestor : lineage.ancestors) {
    PutVarint(ancestor.shard, bytes);
    PutVarint(ancestor.seal_index, bytes);
  }
  return bytes;
}

absl::StatusOr<Lineage> DecodeLineage(absl::string_view bytes) {
  Decoder decoder(bytes);
  const bool is_known = decoder.Byte() == kSplitRecordFormat;
  Lineage lineage;
  lineage.foreign_through = decoder.Varint();
  lineage.ancestors.resize(decoder.VarintUpTo(bytes.size()));
  for (Lineage::Ancestor& ancestor : lineage.ancestors) {
    ancestor.shard = decoder.Varint();
    ancestor.seal_index = decoder.Varint();
  }
  if (!is_known || !decoder.AtEnd()) return absl::DataLossError("malformed lineage");
  return lineage;
}

}  // namespace ringleader
