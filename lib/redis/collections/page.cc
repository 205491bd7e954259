#include "redis/collections/page.h"

#include "common/base/check.h"

namespace ringleader::redis {

void EncodePage(const Page& page, std::string& bytes) {
  PutFixed64(page.stamp, bytes);
  bytes.push_back(static_cast<char>(page.height));
  PutVarint(page.entries.size() + page.children.size(), bytes);
  for (const Entry& entry : page.entries) {
    PutLengthPrefixed(entry.key, bytes);
    PutLengthPrefixed(entry.value, bytes);
  }
  for (const Child& child : page.children) {
    CHECK(child.changed == nullptr);
    PutLengthPrefixed(child.bound, bytes);
    PutVarint(child.count, bytes);
    PutVarint(child.bytes, bytes);
    PutFixed64(child.id, bytes);
    PutFixed64(child.stamp, bytes);
  }
}

std::string EncodePageWithStamp(const Page& page, uint64_t stamp) {
  std::string bytes;
  EncodePage(page, bytes);
  std::string stamped;
  stamped.reserve(bytes.size());
  PutFixed64(stamp, stamped);
  stamped.append(bytes, sizeof(stamp));
  return stamped;
}

std::optional<Page> DecodePage(Decoder& decoder) {
  Page page;
  page.stamp = decoder.Fixed64();
  page.height = decoder.Byte();
  const size_t count = decoder.VarintUpTo(decoder.remaining());
  page.height == 0 ? page.entries.resize(count) : page.children.resize(count);
  for (Entry& entry : page.entries) {
    entry.key = std::string(decoder.LengthPrefixed());
    entry.value = std::string(decoder.LengthPrefixed());
  }
  for (Child& child : page.children) {
    child.bound = std::string(decoder.LengthPrefixed());
    child.count = decoder.Varint();
    child.bytes = decoder.Varint();
    child.id = decoder.Fixed64();
    child.stamp = decoder.Fixed64();
  }
  if (!decoder.ok() || (page.height > 0 && count == 0)) return std::nullopt;
  return page;
}

void PutBigEndian(uint64_t number, size_t bytes, std::string& to) {
  while (bytes-- > 0) to.push_back(static_cast<char>(number >> (8 * bytes)));
}

uint64_t LoadBigEndian(absl::string_view bytes) {
  uint64_t number = 0;
  for (const char byte : bytes) number = number << 8 | static_cast<uint8_t>(byte);
  return number;
}

}  // namespace ringleader::redis
