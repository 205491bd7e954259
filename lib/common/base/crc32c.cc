#include "common/base/crc32c.h"

#include <array>
#include <cstddef>
#include <cstring>

#if defined(__x86_64__)
#include <nmmintrin.h>
#define RINGLEADER_CRC_TARGET __attribute__((target("sse4.2")))
#elif defined(__aarch64__) && defined(__linux__)
#include <sys/auxv.h>
#ifdef __clang__
#define RINGLEADER_CRC_TARGET __attribute__((target("crc")))
#else
#define RINGLEADER_CRC_TARGET __attribute__((target("+crc")))
#endif
#endif

namespace ringleader::crc32c {
namespace {

constexpr uint32_t kPolynomial = 0x82f63b78;  // reversed

// tables[k][b]: the checksum state after byte b and then k zero bytes ("slicing by 8").
constexpr std::array<std::array<uint32_t, 256>, 8> MakeTables() {
  std::array<std::array<uint32_t, 256>, 8> tables{};
  for (uint32_t byte = 0; byte < 256; ++byte) {
    uint32_t state = byte;
    for (int bit = 0; bit < 8; ++bit) state = (state >> 1) ^ ((state & 1) != 0 ? kPolynomial : 0);
    tables[0][byte] = state;
  }
  for (size_t k = 1; k < 8; ++k) {
    for (size_t byte = 0; byte < 256; ++byte) {
      const uint32_t before = tables[k - 1][byte];
      tables[k][byte] = (before >> 8) ^ tables[0][before & 0xff];
    }
  }
  return tables;
}

constexpr std::array<std::array<uint32_t, 256>, 8> kTables = MakeTables();

#ifdef RINGLEADER_CRC_TARGET
#if defined(__x86_64__)
bool HasCrcInstructions() { return __builtin_cpu_supports("sse4.2") != 0; }
RINGLEADER_CRC_TARGET inline uint64_t CrcOfWord(uint64_t state, uint64_t word) {
  return _mm_crc32_u64(state, word);
}
RINGLEADER_CRC_TARGET inline uint32_t CrcOfByte(uint32_t state, uint8_t byte) {
  return _mm_crc32_u8(state, byte);
}
#else
bool HasCrcInstructions() { return (getauxval(AT_HWCAP) & HWCAP_CRC32) != 0; }
// Clang 14 declares the intrinsics only if the whole file is compiled for these instructions.
RINGLEADER_CRC_TARGET inline uint64_t CrcOfWord(uint64_t state, uint64_t word) {
  __asm__("crc32cx %w0, %w0, %x1" : "+r"(state) : "r"(word));
  return state;
}
RINGLEADER_CRC_TARGET inline uint32_t CrcOfByte(uint32_t state, uint8_t byte) {
  __asm__("crc32cb %w0, %w0, %w1" : "+r"(state) : "r"(byte));
  return state;
}
#endif

// The instruction takes a new word each cycle and gives its result after three: three parts are
// worked on at a time. Four times three of them are a page of the log.
constexpr size_t kPartBytes = 336;

// shifted[k][b]: what byte k of a state, being b, becomes after kPartBytes zero bytes.
constexpr std::array<std::array<uint32_t, 256>, 4> MakeShift() {
  std::array<std::array<uint32_t, 256>, 4> shifted{};
  for (size_t bit = 0; bit < 32; ++bit) {
    uint32_t state = uint32_t{1} << bit;
    for (size_t i = 0; i < kPartBytes; ++i) state = (state >> 8) ^ kTables[0][state & 0xff];
    for (size_t byte = 0; byte < 256; ++byte) {
      if ((byte >> (bit % 8) & 1) != 0) shifted[bit / 8][byte] ^= state;
    }
  }
  return shifted;
}

constexpr std::array<std::array<uint32_t, 256>, 4> kShift = MakeShift();

uint64_t Shift(uint64_t state) {
  return kShift[0][state & 0xff] ^ kShift[1][state >> 8 & 0xff] ^ kShift[2][state >> 16 & 0xff] ^
         kShift[3][state >> 24 & 0xff];
}

uint64_t LoadWord(const char* at) {
  uint64_t word;
  std::memcpy(&word, at, sizeof(word));
  return word;
}

RINGLEADER_CRC_TARGET uint32_t ExtendWithInstructions(uint32_t crc, absl::string_view data) {
  uint64_t state = static_cast<uint32_t>(~crc);
  const char* at = data.data();
  size_t left = data.size();
  for (; left >= 3 * kPartBytes; left -= 3 * kPartBytes, at += 3 * kPartBytes) {
    uint64_t second = 0, third = 0;
    for (size_t i = 0; i < kPartBytes; i += 8) {
      state = CrcOfWord(state, LoadWord(at + i));
      second = CrcOfWord(second, LoadWord(at + kPartBytes + i));
      third = CrcOfWord(third, LoadWord(at + 2 * kPartBytes + i));
    }
    state = Shift(Shift(state) ^ second) ^ third;
  }
  for (; left >= 8; left -= 8, at += 8) state = CrcOfWord(state, LoadWord(at));
  uint32_t narrow = static_cast<uint32_t>(state);
  for (; left > 0; --left, ++at) narrow = CrcOfByte(narrow, static_cast<uint8_t>(*at));
  return ~narrow;
}
#endif

}  // namespace

uint32_t ExtendPortable(uint32_t crc, absl::string_view data) {
  uint32_t state = ~crc;
  const unsigned char* at = reinterpret_cast<const unsigned char*>(data.data());
  size_t left = data.size();
  for (; left >= 8; left -= 8, at += 8) {
    const uint32_t low =
        state ^ (static_cast<uint32_t>(at[0]) | static_cast<uint32_t>(at[1]) << 8 |
                 static_cast<uint32_t>(at[2]) << 16 | static_cast<uint32_t>(at[3]) << 24);
    state = kTables[7][low & 0xff] ^ kTables[6][(low >> 8) & 0xff] ^
            kTables[5][(low >> 16) & 0xff] ^ kTables[4][low >> 24] ^ kTables[3][at[4]] ^
            kTables[2][at[5]] ^ kTables[1][at[6]] ^ kTables[0][at[7]];
  }
  for (; left > 0; --left, ++at) state = (state >> 8) ^ kTables[0][(state ^ *at) & 0xff];
  return ~state;
}

uint32_t Extend(uint32_t crc, absl::string_view data) {
#ifdef RINGLEADER_CRC_TARGET
  static const bool has_instruction = HasCrcInstructions();
  if (has_instruction) return ExtendWithInstructions(crc, data);
#endif
  return ExtendPortable(crc, data);
}

}  // namespace ringleader::crc32c
