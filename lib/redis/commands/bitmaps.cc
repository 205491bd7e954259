// The commands for the bits of strings. Bit 0 is the highest bit of the first byte.
#include <algorithm>
#include <bit>
#include <optional>

#include "absl/strings/ascii.h"
#include "absl/strings/str_cat.h"
#include "redis/commands/command.h"
#include "redis/commands/string_bytes.h"
#include "redis/protocol/numbers.h"

namespace ringleader::redis {
namespace {

__extension__ using WideInteger = __int128;

constexpr size_t kBitOperandBytesMax = 256 << 20;

bool BitAt(absl::string_view text, size_t offset) {
  return offset / 8 < text.size() && (text[offset / 8] & (0x80 >> (offset % 8))) != 0;
}

void SetBitAt(std::string& text, size_t offset, bool bit) {
  if (BitAt(text, offset) != bit) text[offset / 8] ^= static_cast<char>(0x80 >> (offset % 8));
}

// With a `width`, the offset may have the form "#3", which counts fields of that width.
absl::StatusOr<size_t> BitOffsetOf(absl::string_view text, int width = 0) {
  const bool counts_fields = width != 0 && absl::StartsWith(text, "#");
  const int64_t number = ParseInteger(text.substr(counts_fields ? 1 : 0)).value_or(-1);
  const WideInteger offset = WideInteger{number} * (counts_fields ? width : 1);
  if (offset < 0 || offset > UINT32_MAX)
    return Refusal("bit offset is not an integer or out of range");
  return static_cast<size_t>(offset);
}

// Returns the bytes that hold these bits.
Span BytesOfBits(Span bits) { return {bits.begin / 8, (bits.end + 7) / 8}; }

// Returns the string of the first key for a change, with at least `bits`.
absl::StatusOr<StringBytes> GrowBits(Call& call, size_t bits) {
  constexpr size_t kFlatBitmapBytesMax = 32 << 10;
  return StringBytes::Grow(call, 1, (bits + 7) / 8, kFlatBitmapBytesMax);
}

absl::Status GetBit(Call& call) {
  ASSIGN_OR_RETURN(const size_t offset, BitOffsetOf(call[2]));
  ASSIGN_OR_RETURN(const StringBytes text, StringBytes::Find(call, 1));
  return call.ReplyInteger(BitAt(text.Read(BytesOfBits({offset, offset + 1})), offset % 8) ? 1 : 0);
}

absl::Status SetBit(Call& call) {
  ASSIGN_OR_RETURN(const size_t offset, BitOffsetOf(call[2]));
  if (call[3] != "0" && call[3] != "1") return Refusal("bit is not an integer or out of range");
  ASSIGN_OR_RETURN(const StringBytes text, GrowBits(call, offset + 1));
  std::string byte = text.Read(BytesOfBits({offset, offset + 1}));
  const bool old = BitAt(byte, offset % 8);
  SetBitAt(byte, offset % 8, call[3] == "1");
  text.Write(offset / 8, byte);
  return call.ReplyInteger(old ? 1 : 0);
}

// Reads the optional start, end and unit from `at` on, and returns the bits that they select.
absl::StatusOr<Span> BitSpanOf(const Call& call, size_t at, size_t bytes) {
  if (call.size() > at + 3) return SyntaxError();
  ASSIGN_OR_RETURN(const int64_t first, call.size() > at ? IntegerOf(call[at]) : 0);
  ASSIGN_OR_RETURN(const int64_t last, call.size() > at + 1 ? IntegerOf(call[at + 1]) : -1);
  const bool counts_bits = call.size() == at + 3 && IsWord(call[at + 2], "bit");
  if (call.size() == at + 3 && !counts_bits && !IsWord(call[at + 2], "byte")) return SyntaxError();
  if (at == 2 && first < 0 && last < first) return Span();
  const size_t size = counts_bits ? 8 * bytes : bytes;
  // As in GETRANGE, an end before the string means its first unit.
  const Span span = SpanOf(first, std::max(last, -static_cast<int64_t>(size)), size);
  return counts_bits ? span : Span{8 * span.begin, 8 * span.end};
}

// Returns those of the bits that lie in a part of a string, counted from the part's start.
Span BitsWithin(Span bits, size_t offset, absl::string_view part) {
  return {std::max(bits.begin, 8 * offset) - 8 * offset,
          std::min(bits.end - 8 * offset, 8 * part.size())};
}

absl::Status BitCount(Call& call) {
  if (call.size() == 3) return SyntaxError();
  RETURN_IF_ERROR(BitSpanOf(call, 2, 0).status());
  ASSIGN_OR_RETURN(const StringBytes text, StringBytes::Find(call, 1));
  ASSIGN_OR_RETURN(const Span span, BitSpanOf(call, 2, text.length()));
  text.RequirePages(BytesOfBits(span));
  if (call.keyspace.has_missing()) return absl::UnavailableError("ERR pages have not been read");
  size_t count = 0;
  text.Visit(BytesOfBits(span), [&](size_t offset, absl::string_view part) {
    const Span bits = BitsWithin(span, offset, part);
    for (size_t at = bits.begin; at < bits.end;) {
      const bool is_whole = at % 8 == 0 && at + 8 <= bits.end;
      count += is_whole ? std::popcount(static_cast<uint8_t>(part[at / 8])) : int{BitAt(part, at)};
      at += is_whole ? 8 : 1;
    }
    return true;
  });
  return call.ReplyCount(count);
}

// Returns the first position of the bit within the span, or the span's end.
size_t FindBit(const StringBytes& text, Span span, bool bit) {
  const char other = bit ? '\0' : '\xff';
  size_t next = span.begin;  // no earlier bit matches
  bool is_found = false;
  text.Visit(BytesOfBits(span), [&](size_t offset, absl::string_view part) {
    if (!bit && 8 * offset > next) return false;  // a gap
    const Span bits = BitsWithin(span, offset, part);
    size_t at = bits.begin;
    while (at < bits.end && BitAt(part, at) != bit)
      at += at % 8 == 0 && part[at / 8] == other ? 8 : 1;
    next = 8 * offset + at;
    is_found = at < bits.end;
    return !is_found;
  });
  return is_found || !bit ? std::min(next, span.end) : span.end;
}

absl::Status BitPosition(Call& call) {
  ASSIGN_OR_RETURN(const int64_t bit, IntegerOf(call[2]));
  if (bit != 0 && bit != 1) return Refusal("The bit argument must be 1 or 0.");
  RETURN_IF_ERROR(BitSpanOf(call, 3, 0).status());
  ASSIGN_OR_RETURN(const StringBytes text, StringBytes::Find(call, 1));
  if (!text.exists()) return call.ReplyInteger(-bit);
  ASSIGN_OR_RETURN(const Span span, BitSpanOf(call, 3, text.length()));
  const size_t position = FindBit(text, span, bit == 1);
  // Without an end, the string continues with zeros.
  const bool continues = bit == 0 && call.size() < 5 && span.size() > 0;
  return position < span.end || continues ? call.ReplyCount(position) : call.ReplyInteger(-1);
}

// `kind` is the first letter of AND, OR, XOR or NOT.
std::string CombineBytes(char kind, const std::vector<StringBytes>& sources, Span bytes) {
  std::string result(bytes.size(), kind == 'a' || kind == 'n' ? '\xff' : '\0');
  for (const StringBytes& source : sources) {
    const std::string part = source.Read(bytes);
    for (size_t at = 0; at < result.size(); ++at) {
      const char byte = at < part.size() ? part[at] : '\0';
      kind == 'a' ? result[at] &= byte : kind == 'o' ? result[at] |= byte : result[at] ^= byte;
    }
  }
  return result;
}

absl::Status BitOperation(Call& call) {
  const std::string name = absl::AsciiStrToLower(call[1]);
  if (name != "and" && name != "or" && name != "xor" && name != "not") return SyntaxError();
  if (name == "not" && call.size() != 4)
    return Refusal("BITOP NOT must be called with a single source key.");
  std::vector<StringBytes> sources;
  size_t size = 0;
  for (size_t at = 3; at < call.size(); ++at) {
    ASSIGN_OR_RETURN(const StringBytes source, StringBytes::Find(call, at));
    size = std::max(size, sources.emplace_back(source).length());
  }
  if (size * sources.size() > kBitOperandBytesMax)
    return Refusal(absl::StrCat("the operands may have at most ", kBitOperandBytesMax, " bytes"));
  const bool is_sparse = std::ranges::any_of(sources, &StringBytes::is_sparse);
  if (is_sparse) RETURN_IF_ERROR(call.keyspace.Expand(size * sources.size()));
  // One run finds the missing pages of all sources, before it does any work.
  for (const StringBytes& source : sources) source.RequirePages({0, size});
  if (call.keyspace.has_missing()) return absl::UnavailableError("ERR pages have not been read");
  if (size == 0) {
    call.keyspace.Erase(call.KeyAt(2));
  } else if (!is_sparse) {
    call.keyspace.Put(call.KeyAt(2), {CombineBytes(name[0], sources, {0, size})});
  } else {
    constexpr size_t kCombinedBytes = 64 * Bitmap::kChunkBytes;
    Bitmap result(Bitmap::Sparse{.length = size});
    for (size_t at = 0; at < size; at += kCombinedBytes)
      result.Write(at, CombineBytes(name[0], sources, {at, std::min(size, at + kCombinedBytes)}));
    call.keyspace.Put(call.KeyAt(2), {std::move(result)});
  }
  return call.ReplyCount(size);
}

struct FieldOperation {
  char kind = 'g';      // the first letter of GET, SET or INCRBY
  char overflow = 'w';  // and of WRAP, SAT or FAIL
  bool is_signed = false;
  int width = 0;
  size_t offset = 0;
  int64_t operand = 0;

  int64_t Wrap(uint64_t bits) const {
    bits <<= 64 - width;
    return is_signed ? static_cast<int64_t>(bits) >> (64 - width)
                     : static_cast<int64_t>(bits >> (64 - width));
  }

  // In both functions, `text` holds only the bytes of the field.
  int64_t Read(absl::string_view text) const {
    uint64_t bits = 0;
    for (int bit = 0; bit < width; ++bit)
      bits = bits << 1 | (BitAt(text, offset % 8 + bit) ? 1 : 0);
    return Wrap(bits);
  }

  // Returns the reply, or nothing after an overflow that fails.
  std::optional<int64_t> Write(std::string& text) const {
    const int64_t old = Read(text);
    const WideInteger wanted = kind == 'i' ? WideInteger{old} + operand
                               : is_signed ? WideInteger{operand}
                                           : WideInteger{static_cast<uint64_t>(operand)};
    const WideInteger highest = (WideInteger{1} << (is_signed ? width - 1 : width)) - 1;
    const WideInteger nearest =
        std::clamp<WideInteger>(wanted, is_signed ? -highest - 1 : 0, highest);
    if (nearest != wanted && overflow == 'f') return std::nullopt;
    const auto bits = static_cast<uint64_t>(overflow == 's' ? nearest : wanted);
    for (int bit = 0; bit < width; ++bit)
      SetBitAt(text, offset % 8 + bit, (bits >> (width - 1 - bit) & 1) != 0);
    return kind == 's' ? old : Wrap(bits);
  }
};

absl::StatusOr<std::vector<FieldOperation>> FieldOperationsOf(const Call& call) {
  std::vector<FieldOperation> operations;
  char overflow = 'w';
  for (size_t at = 2; at < call.size(); ++at) {
    const std::string word = absl::AsciiStrToLower(call[at]);
    const size_t left = call.size() - at - 1;
    if (word == "overflow" && left >= 1) {
      const std::string mode = absl::AsciiStrToLower(call[++at]);
      if (mode != "wrap" && mode != "sat" && mode != "fail")
        return Refusal("Invalid OVERFLOW type specified");
      overflow = mode[0];
      continue;
    }
    if (word == "get" ? left < 2 : (word != "set" && word != "incrby") || left < 3)
      return SyntaxError();
    const std::string& type = call[++at];
    const bool is_signed = absl::StartsWith(type, "i");
    const int64_t width = ParseInteger(absl::ClippedSubstr(type, 1)).value_or(0);
    if ((!is_signed && !absl::StartsWith(type, "u")) || width < 1 ||
        width > (is_signed ? 64 : 63)) {
      return Refusal(
          "Invalid bitfield type. Use something like i16 u8. Note that u64 is not supported but "
          "i64 is.");
    }
    FieldOperation operation{word[0], overflow, is_signed, static_cast<int>(width)};
    ASSIGN_OR_RETURN(operation.offset, BitOffsetOf(call[++at], operation.width));
    ASSIGN_OR_RETURN(operation.operand, word == "get" ? 0 : IntegerOf(call[++at]));
    operations.push_back(operation);
  }
  return operations;
}

template <bool may_write>
absl::Status BitField(Call& call) {
  ASSIGN_OR_RETURN(const std::vector<FieldOperation> operations, FieldOperationsOf(call));
  size_t bits = 0;
  for (const FieldOperation& operation : operations) {
    if (operation.kind != 'g') bits = std::max(bits, operation.offset + operation.width);
  }
  if (bits > 0 && !may_write) return Refusal("BITFIELD_RO only supports the GET subcommand");
  // Each operation may create a chunk.
  if (std::min(bits / 8, operations.size() * Bitmap::kChunkBytes) > kBitOperandBytesMax)
    return Refusal(absl::StrCat("the fields may lie in at most ", kBitOperandBytesMax, " bytes"));
  ASSIGN_OR_RETURN(const StringBytes stored,
                   bits > 0 ? GrowBits(call, bits) : StringBytes::Find(call, 1));
  call.reply.Array(operations.size());
  for (const FieldOperation& operation : operations) {
    std::string text =
        stored.Read(BytesOfBits({operation.offset, operation.offset + operation.width}));
    const std::optional<int64_t> result =
        operation.kind == 'g' ? operation.Read(text) : operation.Write(text);
    if (operation.kind != 'g') stored.Write(operation.offset / 8, text);
    result.has_value() ? call.reply.Integer(*result) : call.reply.Null();
  }
  return absl::OkStatus();
}

}  // namespace

std::vector<Command> BitmapCommands() {
  return {{"getbit", 3, kReads, GetBit},
          {"setbit", 4, kGrows, SetBit},
          {"bitcount", -2, kReads, BitCount},
          {"bitpos", -3, kReads, BitPosition},
          {"bitop", -4, kGrows, BitOperation, {2, -1}},
          {"bitfield", -2, kGrows, BitField<true>},
          {"bitfield_ro", -2, kReads, BitField<false>}};
}

}  // namespace ringleader::redis
