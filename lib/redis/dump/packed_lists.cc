#include "redis/dump/packed_lists.h"

#include <algorithm>
#include <array>
#include <bit>

#include "absl/strings/str_cat.h"
#include "redis/collections/page.h"

namespace ringleader::redis {
namespace {

constexpr uint8_t kPackedEnd = 0xff;
constexpr size_t kPackedCountUnknown = 0xffff;

// An element of a listpack ends with its own size, for reading backwards.
size_t BackLengthBytes(size_t size) {
  size_t bytes = size < 128 ? 1 : 2;
  while (bytes > 1 && size >= (size_t{1} << (7 * bytes)) - 1) ++bytes;
  return bytes;
}

size_t ShortBackLengthBytes(size_t size) { return (std::bit_width(size) + 6) / 7; }

std::optional<std::string> ListpackContent(uint8_t code, Decoder& decoder) {
  constexpr std::array<size_t, 4> kIntegerBytes = {2, 3, 4, 8};
  if (code < 0x80) return absl::StrCat(code);
  if (code < 0xc0) return std::string(decoder.Bytes(code & 0x3f));
  if (code < 0xe0) return absl::StrCat((((code & 0x1f) << 8 | decoder.Byte()) ^ 0x1000) - 0x1000);
  if (code < 0xf0) return std::string(decoder.Bytes((code & 0x0f) << 8 | decoder.Byte()));
  if (code == 0xf0) return std::string(decoder.Bytes(decoder.Fixed32()));
  if (code > 0xf4) return std::nullopt;
  return absl::StrCat(LoadSigned(decoder.Bytes(kIntegerBytes[code - 0xf1])));
}

std::optional<std::string> ListpackElement(uint8_t first, Decoder& decoder) {
  const size_t before = decoder.remaining() + 1;
  std::optional<std::string> element = ListpackContent(first, decoder);
  const size_t bytes = ShortBackLengthBytes(before - decoder.remaining());
  const bool is_padded = decoder.Byte() == 0;
  decoder.Bytes(is_padded ? bytes : bytes - 1);
  return element;
}

// An element of a ziplist begins with the size of the previous one.
std::optional<std::string> ZiplistElement(uint8_t first, Decoder& decoder) {
  if (first == 0xfe) decoder.Fixed32();
  const uint8_t code = decoder.Byte();
  if (code < 0x40) return std::string(decoder.Bytes(code));
  if (code < 0x80) return std::string(decoder.Bytes((code & 0x3f) << 8 | decoder.Byte()));
  if (code < 0xc0) return std::string(decoder.Bytes(LoadBigEndian(decoder.Bytes(4))));
  if (code > 0xf0 && code < 0xfe) return absl::StrCat(code - 0xf1);
  for (const auto& [known, bytes] :
       {std::pair(0xfe, 1), {0xc0, 2}, {0xf0, 3}, {0xd0, 4}, {0xe0, 8}}) {
    if (code == known) return absl::StrCat(LoadSigned(decoder.Bytes(bytes)));
  }
  return std::nullopt;
}

// Both kinds of list begin with their size, and have their count `gap_bytes` after it.
std::vector<std::string> ReadPacked(RdbInput& input, size_t gap_bytes,
                                    std::optional<std::string> (*read)(uint8_t, Decoder&)) {
  const std::string bytes = input.String();
  Decoder decoder(bytes);
  input.Require(decoder.Fixed32() == bytes.size(), "a packed list has the wrong size");
  decoder.Bytes(gap_bytes);
  const size_t count = static_cast<uint16_t>(LoadSigned(decoder.Bytes(2)));
  std::vector<std::string> elements;
  for (uint8_t first = decoder.Byte(); first != kPackedEnd && input.ok(); first = decoder.Byte()) {
    std::optional<std::string> element = read(first, decoder);
    input.Require(element.has_value() && decoder.ok(), "a packed list is malformed");
    input.Charge(kRdbElementOverheadBytes);
    elements.push_back(std::move(element).value_or(""));
  }
  input.Require(decoder.AtEnd() && (count == elements.size() || count == kPackedCountUnknown),
                "a packed list has the wrong count");
  if (!input.ok()) elements.clear();
  return elements;
}

}  // namespace

std::vector<std::string> ReadListpack(RdbInput& input) {
  return ReadPacked(input, 0, ListpackElement);
}

std::vector<std::string> ReadZiplist(RdbInput& input) {
  return ReadPacked(input, 4, ZiplistElement);
}

std::vector<std::string> ReadIntset(RdbInput& input) {
  const std::string bytes = input.String();
  Decoder decoder(bytes);
  const uint64_t width = decoder.Fixed32();
  const uint64_t count = decoder.Fixed32();
  input.Require(decoder.ok() && (width == 2 || width == 4 || width == 8) &&
                    width * count == decoder.remaining(),
                "a set of integers is malformed");
  input.Charge(count * kRdbElementOverheadBytes);
  std::vector<std::string> elements;
  while (input.ok() && decoder.remaining() > 0)
    elements.push_back(absl::StrCat(LoadSigned(decoder.Bytes(width))));
  return elements;
}

// A count is followed by names and values. Each has its length, and a value also has unused bytes.
std::vector<std::string> ReadZipmap(RdbInput& input) {
  const std::string bytes = input.String();
  Decoder decoder(bytes);
  decoder.Byte();
  std::vector<std::string> elements;
  for (uint8_t first = decoder.Byte(); first != kPackedEnd && input.ok(); first = decoder.Byte()) {
    const size_t size = first == 0xfe ? decoder.Fixed32() : first;
    const size_t unused = elements.size() % 2 == 1 ? decoder.Byte() : 0;
    elements.emplace_back(decoder.Bytes(size));
    decoder.Bytes(unused);
    input.Charge(kRdbElementOverheadBytes);
    input.Require(decoder.ok(), "a packed hash ends early");
  }
  input.Require(decoder.AtEnd(), "bytes follow a packed hash");
  return elements;
}

std::string ListpackWithShortLengths(absl::string_view listpack) {
  Decoder decoder(listpack);
  decoder.Fixed32();
  std::string body(decoder.Bytes(2));
  while (decoder.ok() && decoder.remaining() > 1) {
    const absl::string_view rest = listpack.substr(listpack.size() - decoder.remaining());
    ListpackContent(decoder.Byte(), decoder);
    const size_t size = rest.size() - decoder.remaining();
    decoder.Bytes(BackLengthBytes(size) - ShortBackLengthBytes(size));
    absl::StrAppend(&body, rest.substr(0, size));
    body.push_back(static_cast<char>(decoder.Byte() & 0x7f));
    absl::StrAppend(&body, decoder.Bytes(ShortBackLengthBytes(size) - 1));
  }
  std::string bytes;
  PutFixed32(static_cast<uint32_t>(body.size() + 5), bytes);
  return bytes + body + static_cast<char>(kPackedEnd);
}

void ListpackWriter::Integer(int64_t number) {
  const size_t begin = elements_.size();
  const bool is_small = number >= 0 && number < 0x80;
  elements_.push_back(static_cast<char>(is_small ? number : 0xf4));
  if (!is_small) PutFixed64(static_cast<uint64_t>(number), elements_);
  EndElement(begin);
}

void ListpackWriter::String(absl::string_view text) {
  const size_t begin = elements_.size();
  const bool is_short = text.size() < 0x40;
  elements_.push_back(static_cast<char>(is_short ? 0x80 | text.size() : 0xf0));
  if (!is_short) PutFixed32(static_cast<uint32_t>(text.size()), elements_);
  elements_.append(text.data(), text.size());
  EndElement(begin);
}

void ListpackWriter::EndElement(size_t begin) {
  const size_t size = elements_.size() - begin;
  const size_t bytes = BackLengthBytes(size);
  for (size_t at = 0; at < bytes; ++at)
    elements_.push_back(
        static_cast<char>((size >> (7 * (bytes - 1 - at)) & 0x7f) | (at == 0 ? 0 : 0x80)));
  ++count_;
}

std::string ListpackWriter::Finish() const {
  const size_t count = std::min(count_, kPackedCountUnknown);
  std::string bytes;
  PutFixed32(static_cast<uint32_t>(elements_.size() + 7), bytes);
  bytes += {static_cast<char>(count), static_cast<char>(count >> 8)};
  return bytes + elements_ + static_cast<char>(kPackedEnd);
}

}  // namespace ringleader::redis
