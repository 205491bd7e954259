// The kernels of kernels.h that need their own code on 64-bit Arm, where g++ keeps the vectors of
// 32 bytes in memory and compares their lanes one by one. Each function does the operations of its
// namesake in kernels.cc in the same order, with a pair of registers for each such vector.
#ifndef RINGLEADER_NODE_NEAREST_NEON_KERNELS_H_
#define RINGLEADER_NODE_NEAREST_NEON_KERNELS_H_

#ifdef __aarch64__
#include <arm_neon.h>

#include <algorithm>

#include "node/nearest/kernels.h"

namespace ringleader::nearest::neon {

template <bool kIsDistance>
float FastSum(const float* a, const float* b, size_t size) {
  float32x4_t s0 = {}, s1 = {}, s2 = {}, s3 = {}, s4 = {}, s5 = {}, s6 = {}, s7 = {};
  for (const float* const end = a + size; a < end; a += 32, b += 32) {
    const auto term = [a, b](size_t at) {
      const float32x4_t x = vld1q_f32(a + at), y = vld1q_f32(b + at);
      return kIsDistance ? (x - y) * (x - y) : x * y;
    };
    s0 += term(0), s1 += term(4), s2 += term(8), s3 += term(12);
    s4 += term(16), s5 += term(20), s6 += term(24), s7 += term(28);
  }
  const float32x4_t half = ((s0 + s2) + (s4 + s6)) + ((s1 + s3) + (s5 + s7));
  return (half[0] + half[2]) + (half[1] + half[3]);
}

inline float Encode(const float* values, size_t size, uint64_t* code) {
  float32x4_t low_sums = {}, high_sums = {};
  for (const float* const end = values + size; values < end; ++code) {
    uint16x8_t bytes = {};
#pragma GCC unroll 8
    for (unsigned row = 0; row < 8; ++row, values += 8) {
      const float32x4_t low = vld1q_f32(values), high = vld1q_f32(values + 4);
      const uint16x8_t is_positive = vmovn_high_u32(vmovn_u32(vcgtzq_f32(low)), vcgtzq_f32(high));
      bytes |= is_positive & vdupq_n_u16(static_cast<uint16_t>(1U << row));
      low_sums += vabsq_f32(low);
      high_sums += vabsq_f32(high);
    }
    *code = vreinterpret_u64_u8(vmovn_u16(bytes))[0];
  }
  return low_sums[0] + low_sums[1] + low_sums[2] + low_sums[3] + high_sums[0] + high_sums[1] +
         high_sums[2] + high_sums[3];
}

inline float Quantize(const float* values, size_t size, uint64_t* planes) {
  float32x4_t peaks = {};
  for (size_t i = 0; i < size; i += 4) peaks = vmaxq_f32(peaks, vabsq_f32(vld1q_f32(values + i)));
  const float factor = 7.99F / std::max(1e-30F, vmaxvq_f32(peaks));
  const auto bits_of = [factor](const float* four) {
    const uint32x4_t levels = vreinterpretq_u32_s32(vcvtq_s32_f32(vld1q_f32(four) * factor + 8.0F));
    return levels * 0x00204081 & 0x01010101;
  };
  for (const float* const end = values + size; values < end; planes += kQueryBits) {
    uint32x4_t low = {}, high = {};
#pragma GCC unroll 8
    for (unsigned row = 0; row < 8; ++row, values += 8) {
      low |= bits_of(values) << row;
      high |= bits_of(values + 4) << row;
    }
    // Plane p consists of byte p of each lane.
    const uint8x16x2_t bytes = {vreinterpretq_u8_u32(low), vreinterpretq_u8_u32(high)};
    const uint8x16_t first = {0, 4, 8, 12, 16, 20, 24, 28, 1, 5, 9, 13, 17, 21, 25, 29};
    vst1q_u64(planes, vreinterpretq_u64_u8(vqtbl2q_u8(bytes, first)));
    vst1q_u64(planes + 2, vreinterpretq_u64_u8(vqtbl2q_u8(bytes, first + 2)));
  }
  return 0.5F / factor;
}

// The sums of 16 bits suffice for 26,000 dimensions.
inline void CodeProducts(const uint64_t* planes, const uint64_t* codes, size_t size,
                         std::span<const uint32_t> rows, float* products) {
  static_assert(kQueryBits == 4);
  const size_t words = size / kWordBits;
  const uint16x8_t weights = {1, 1, 1, 1, 2, 2, 2, 2};
  for (const uint32_t row : rows) {
    const uint64_t* const code = codes + row * words;
    uint16x8_t low = {}, high = {};  // the opposed bits of the planes 0 and 1, and of 2 and 3
    for (size_t word = 0; word < words; ++word) {
      const uint64x2_t signs = vdupq_n_u64(code[word]);
      const uint64_t* const four = planes + word * kQueryBits;
      low = vpadalq_u8(low, vcntq_u8(vreinterpretq_u8_u64(signs ^ vld1q_u64(four))));
      high = vpadalq_u8(high, vcntq_u8(vreinterpretq_u8_u64(signs ^ vld1q_u64(four + 2))));
    }
    const auto steps = static_cast<int>(vaddlvq_u16((low + high * 4) * weights));
    *products++ = static_cast<float>(15 * static_cast<int>(size) - 2 * steps);
  }
}

}  // namespace ringleader::nearest::neon
#endif  // __aarch64__

#endif  // RINGLEADER_NODE_NEAREST_NEON_KERNELS_H_
