// The commands for the bits of strings. Bit 0 is the highest bit of the first byte.
#include <algorithm>
#include <bit>
#include <optional>

#include "absl/strings/ascii.h"
#include "redis/commands/command.h"
#include "redis/protocol/numbers.h"

namespace ringleader::redis {
namespace {

__extension__ using WideInteger = __int128;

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

// Bits gives access to a few bytes of a string, whether it is flat, in pages or absent.
struct Bits {
  std::string* flat = nullptr;
  Bitmap* paged = nullptr;

  // Returns the bytes that hold these bits, as far as they exist.
  std::string Read(size_t offset, size_t width) const {
    const Span bytes = {offset / 8, (offset + width + 7) / 8};
    if (paged != nullptr) return paged->Read(bytes).value_or(std::string(bytes.size(), '\0'));
    return flat == nullptr ? ""
                           : std::string(absl::ClippedSubstr(*flat, bytes.begin, bytes.size()));
  }
  void Write(size_t offset, const std::string& bytes) const {
    paged != nullptr ? paged->Write(offset / 8, bytes)
                     : void(flat->replace(offset / 8, bytes.size(), bytes));
  }
};

absl::StatusOr<Bits> FindBits(Call& call) {
  if (Bitmap* const bitmap = call.FindBitmap(1)) return Bits{.paged = bitmap};
  ASSIGN_OR_RETURN(std::string* const text, call.FindString(1));
  return Bits{.flat = text};
}

// Returns the string of the first key for a change, with at least `bits`.
absl::StatusOr<Bits> GrowBits(Call& call, size_t bits) {
  constexpr size_t kFlatBitmapBytesMax = 32 << 10;
  const size_t bytes = (bits + 7) / 8;
  RETURN_IF_ERROR(CheckStringBytes(bytes));
  if (Bitmap* const bitmap = call.FindBitmap(1)) {
    call.MarkChanged(1);
    if (bitmap->length() < bytes) {
      call.keyspace.Charge(bytes - bitmap->length());
      bitmap->Write(bytes, "");
    }
    if (call.keyspace.has_missing()) return absl::UnavailableError("ERR pages have not been read");
    return Bits{.paged = bitmap};
  }
  ASSIGN_OR_RETURN(std::string* const text, call.EditString(1));
  if (text->size() < bytes) call.keyspace.Charge(bytes - text->size());
  text->resize(std::max(text->size(), bytes));
  if (text->size() <= kFlatBitmapBytesMax || !call.keyspace.pages_bitmaps())
    return Bits{.flat = text};
  Bitmap paged;
  paged.Write(0, *text);
  ASSIGN_OR_RETURN(Value* const value, call.Find(1));
  return Bits{.paged = &value->data.emplace<Bitmap>(std::move(paged))};
}

absl::Status GetBit(Call& call) {
  ASSIGN_OR_RETURN(const size_t offset, BitOffsetOf(call[2]));
  ASSIGN_OR_RETURN(const Bits bits, FindBits(call));
  return call.ReplyInteger(BitAt(bits.Read(offset, 1), offset % 8) ? 1 : 0);
}

absl::Status SetBit(Call& call) {
  ASSIGN_OR_RETURN(const size_t offset, BitOffsetOf(call[2]));
  if (call[3] != "0" && call[3] != "1") return Refusal("bit is not an integer or out of range");
  ASSIGN_OR_RETURN(const Bits bits, GrowBits(call, offset + 1));
  std::string byte = bits.Read(offset, 1);
  const bool old = BitAt(byte, offset % 8);
  SetBitAt(byte, offset % 8, call[3] == "1");
  bits.Write(offset, byte);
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

absl::Status BitCount(Call& call) {
  if (call.size() == 3) return SyntaxError();
  RETURN_IF_ERROR(BitSpanOf(call, 2, 0).status());
  ASSIGN_OR_RETURN(const std::string* const text, call.FindString(1));
  if (text == nullptr) return call.ReplyInteger(0);
  ASSIGN_OR_RETURN(const Span span, BitSpanOf(call, 2, text->size()));
  size_t count = 0;
  for (size_t offset = span.begin; offset < span.end;) {
    const bool is_whole = offset % 8 == 0 && offset + 8 <= span.end;
    count += is_whole ? std::popcount(static_cast<uint8_t>((*text)[offset / 8]))
                      : int{BitAt(*text, offset)};
    offset += is_whole ? 8 : 1;
  }
  return call.ReplyCount(count);
}

absl::Status BitPosition(Call& call) {
  ASSIGN_OR_RETURN(const int64_t bit, IntegerOf(call[2]));
  if (bit != 0 && bit != 1) return Refusal("The bit argument must be 1 or 0.");
  RETURN_IF_ERROR(BitSpanOf(call, 3, 0).status());
  ASSIGN_OR_RETURN(const std::string* const text, call.FindString(1));
  if (text == nullptr) return call.ReplyInteger(-bit);
  ASSIGN_OR_RETURN(const Span span, BitSpanOf(call, 3, text->size()));
  const char other = bit == 1 ? '\0' : '\xff';
  for (size_t offset = span.begin; offset < span.end;) {
    if (BitAt(*text, offset) == (bit == 1)) return call.ReplyCount(offset);
    offset += offset % 8 == 0 && (*text)[offset / 8] == other ? 8 : 1;
  }
  // Without an end, the string continues with zeros.
  const bool continues = bit == 0 && call.size() < 5 && span.size() > 0;
  return continues ? call.ReplyCount(span.end) : call.ReplyInteger(-1);
}

absl::Status BitOperation(Call& call) {
  const std::string name = absl::AsciiStrToLower(call[1]);
  if (name != "and" && name != "or" && name != "xor" && name != "not") return SyntaxError();
  if (name == "not" && call.size() != 4)
    return Refusal("BITOP NOT must be called with a single source key.");
  constexpr size_t kOperandBytesMax = 256 << 20;
  std::vector<absl::string_view> sources;
  size_t size = 0;
  for (size_t at = 3; at < call.size(); ++at) {
    ASSIGN_OR_RETURN(const std::string* const text, call.FindString(at));
    size =
        std::max(size, sources.emplace_back(text == nullptr ? absl::string_view() : *text).size());
  }
  if (size * sources.size() > kOperandBytesMax)
    return Refusal(absl::StrCat("the operands may have at most ", kOperandBytesMax, " bytes"));
  const char kind = name[0];
  std::string result(size, kind == 'a' || kind == 'n' ? '\xff' : '\0');
  for (const absl::string_view source : sources) {
    for (size_t at = 0; at < size; ++at) {
      const char byte = at < source.size() ? source[at] : '\0';
      kind == 'a' ? result[at] &= byte : kind == 'o' ? result[at] |= byte : result[at] ^= byte;
    }
  }
  size == 0 ? call.keyspace.Erase(call.KeyAt(2))
            : call.keyspace.Put(call.KeyAt(2), {std::move(result)});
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
  ASSIGN_OR_RETURN(const Bits stored, bits > 0 ? GrowBits(call, bits) : FindBits(call));
  call.reply.Array(operations.size());
  for (const FieldOperation& operation : operations) {
    std::string text = stored.Read(operation.offset, operation.width);
    const std::optional<int64_t> result =
        operation.kind == 'g' ? operation.Read(text) : operation.Write(text);
    if (operation.kind != 'g') stored.Write(operation.offset, text);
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
