// PFADD, PFCOUNT and PFMERGE. A sketch is a string in Redis's format, so it can be copied between
// the two with GET and SET, and gives the same counts.
#include <algorithm>
#include <array>
#include <bit>
#include <cmath>

#include "redis/commands/command.h"

namespace ringleader::redis {
namespace {

constexpr int kRegisterIndexBits = 14;
constexpr size_t kRegisters = size_t{1} << kRegisterIndexBits;
constexpr int kRegisterMax = 64 - kRegisterIndexBits + 1;
constexpr size_t kSketchHeaderBytes = 16;
constexpr size_t kDenseSketchBytes = kSketchHeaderBytes + kRegisters * 6 / 8;
constexpr size_t kSparseSketchBytesMax = 3000;
constexpr uint8_t kSparseRegisterMax = 32;
constexpr size_t kSketchesMax = 10'000;  // bounds the work of a command that repeats a key

using Registers = std::array<uint8_t, kRegisters>;

// MurmurHash64A, with the seed that the format prescribes.
uint64_t SketchHash(absl::string_view bytes) {
  constexpr uint64_t kMultiplier = 0xc6a4a7935bd1e995;
  const auto fold = [](uint64_t number) { return number ^ number >> 47; };
  uint64_t hash = 0xadc83b19 ^ bytes.size() * kMultiplier;
  for (; bytes.size() >= 8; bytes.remove_prefix(8))
    hash = (hash ^ fold(LoadFixed64(bytes.data()) * kMultiplier) * kMultiplier) * kMultiplier;
  if (!bytes.empty()) {
    std::array<char, 8> tail{};
    std::copy(bytes.begin(), bytes.end(), tail.begin());
    hash = (hash ^ LoadFixed64(tail.data())) * kMultiplier;
  }
  return fold(fold(hash) * kMultiplier);
}

// A sparse sketch is a sequence of runs: 00xxxxxx and 01xxxxxx yyyyyyyy have zeros, and 1vvvvvxx
// has another value. Lengths and values are stored less one.
bool MergeSparse(Decoder decoder, Registers& registers) {
  size_t index = 0;
  while (decoder.remaining() > 0) {
    const uint8_t code = decoder.Byte();
    const size_t length = 1 + (code >= 0x80   ? code & 3
                               : code >= 0x40 ? (code & 0x3f) << 8 | decoder.Byte()
                                              : code);
    if (index + length > kRegisters) return false;
    for (size_t at = index; code >= 0x80 && at < index + length; ++at)
      registers[at] = std::max<uint8_t>(registers[at], (code >> 2 & 0x1f) + 1);
    index += length;
  }
  return decoder.ok() && index == kRegisters;
}

// Raises the registers to those of the key at `at`. Returns false if that key does not exist.
absl::StatusOr<bool> MergeSketch(Call& call, size_t at, Registers& registers) {
  ASSIGN_OR_RETURN(const std::string* const text, call.FindString(at));
  if (text == nullptr) return false;
  if (text->size() < kSketchHeaderBytes || !absl::StartsWith(*text, "HYLL") ||
      ((*text)[4] != 1 && ((*text)[4] != 0 || text->size() != kDenseSketchBytes))) {
    return absl::InvalidArgumentError("WRONGTYPE Key is not a valid HyperLogLog string value.");
  }
  const absl::string_view body = absl::string_view(*text).substr(kSketchHeaderBytes);
  if ((*text)[4] == 1) {
    if (MergeSparse(Decoder(body), registers)) return true;
    return absl::InvalidArgumentError("INVALIDOBJ Corrupted HLL object detected");
  }
  for (size_t index = 0; index < kRegisters; ++index) {
    const auto byte = [&](size_t n) { return static_cast<uint8_t>(body[index / 4 * 3 + n]); };
    const uint32_t four = byte(0) | byte(1) << 8 | byte(2) << 16;
    registers[index] = std::max<uint8_t>(registers[index], four >> (index % 4 * 6) & 0x3f);
  }
  return true;
}

// Returns false if the registers need the dense form.
bool AppendSparse(const Registers& registers, std::string& text) {
  for (size_t index = 0; index < kRegisters;) {
    const uint8_t value = registers[index];
    if (value > kSparseRegisterMax || text.size() > kSparseSketchBytesMax) return false;
    size_t more = 0;
    while (index + more + 1 < kRegisters && registers[index + more + 1] == value &&
           (value == 0 || more < 3)) {
      ++more;
    }
    if (value == 0 && more >= 0x40) text.push_back(static_cast<char>(0x40 | more >> 8));
    text.push_back(static_cast<char>(value == 0 ? more : 0x80 | (value - 1) << 2 | more));
    index += more + 1;
  }
  return true;
}

absl::Status StoreSketch(Call& call, const Registers& registers) {
  ASSIGN_OR_RETURN(std::string* const text, call.EditString(1));
  *text = "HYLL\1";
  text->resize(kSketchHeaderBytes);
  text->back() = '\x80';  // the header caches no count
  if (!AppendSparse(registers, *text)) {
    text->resize(kSketchHeaderBytes);
    (*text)[4] = 0;
    for (size_t index = 0; index < kRegisters; index += 4) {
      uint32_t four = 0;
      for (size_t n = 0; n < 4; ++n) four |= uint32_t{registers[index + n]} << (6 * n);
      for (int byte = 0; byte < 3; ++byte) text->push_back(static_cast<char>(four >> (8 * byte)));
    }
  }
  call.keyspace.Charge(text->size());
  return absl::OkStatus();
}

// The next three functions are algorithm 6 of Otmar Ertl, "New cardinality estimation algorithms
// for HyperLogLog sketches" (2017).
double SigmaSeries(double x) {
  if (x == 1) return INFINITY;
  double sum = x;
  for (double weight = 1;; weight *= 2) {
    x *= x;
    if (sum + x * weight == sum) return sum;
    sum += x * weight;
  }
}

double TauSeries(double x) {
  if (x == 0 || x == 1) return 0;
  double sum = 1 - x;
  for (double weight = 0.5;; weight /= 2) {
    x = std::sqrt(x);
    const double term = (1 - x) * (1 - x) * weight;
    if (sum - term == sum) return sum / 3;
    sum -= term;
  }
}

int64_t EstimateCardinality(const Registers& registers) {
  constexpr auto kCount = static_cast<double>(kRegisters);
  std::array<int, 64> histogram{};
  for (const uint8_t value : registers) ++histogram[value];
  double sum = kCount * TauSeries((kCount - histogram[kRegisterMax]) / kCount);
  for (int value = kRegisterMax - 1; value >= 1; --value) sum = (sum + histogram[value]) / 2;
  sum += kCount * SigmaSeries(histogram[0] / kCount);
  return std::llround(std::min(0.5 / std::log(2.0) * kCount * kCount / sum, 0x1p62));
}

absl::Status PfAdd(Call& call) {
  Registers registers{};
  ASSIGN_OR_RETURN(const bool exists, MergeSketch(call, 1, registers));
  bool is_changed = !exists;
  for (size_t at = 2; at < call.size(); ++at) {
    const uint64_t hash = SketchHash(call[at]);
    const int rank = std::min(std::countr_zero(hash >> kRegisterIndexBits) + 1, kRegisterMax);
    uint8_t& value = registers[hash % kRegisters];
    is_changed |= rank > value;
    value = std::max(value, static_cast<uint8_t>(rank));
  }
  if (is_changed) RETURN_IF_ERROR(StoreSketch(call, registers));
  return call.ReplyInteger(is_changed ? 1 : 0);
}

template <bool stores>
absl::Status PfUnion(Call& call) {
  if (call.size() - 1 > kSketchesMax)
    return Refusal(absl::StrCat("a command may name at most ", kSketchesMax, " sketches"));
  Registers registers{};
  for (size_t at = 1; at < call.size(); ++at)
    RETURN_IF_ERROR(MergeSketch(call, at, registers).status());
  if (!stores) return call.ReplyInteger(EstimateCardinality(registers));
  RETURN_IF_ERROR(StoreSketch(call, registers));
  return call.ReplyOk();
}

}  // namespace

std::vector<Command> HyperLogLogCommands() {
  return {{"pfadd", -2, kGrows, PfAdd},
          {"pfcount", -2, kReads, PfUnion<false>, kAllKeys},
          {"pfmerge", -2, kGrows, PfUnion<true>, kAllKeys}};
}

}  // namespace ringleader::redis
