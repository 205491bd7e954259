#include "node/nearest/kernels.h"

#include <algorithm>

#include "node/nearest/neon_kernels.h"

namespace ringleader::nearest {
namespace {

// The compiler lowers these types to AVX2, or to pairs of SSE2 or NEON registers. They are
// unaligned, and may alias their elements.
typedef float Floats __attribute__((vector_size(32), aligned(4), may_alias));
typedef float FourFloats __attribute__((vector_size(16), aligned(4), may_alias));
typedef double Doubles __attribute__((vector_size(32)));
typedef int32_t Integers __attribute__((vector_size(32)));
typedef uint32_t Bits __attribute__((vector_size(32)));

constexpr size_t kLanes = 8;
constexpr int kStepsMax = (1 << kQueryBits) - 1;

template <bool kIsDistance>
[[gnu::always_inline]] inline void AddTerms(const float* a, const float* b, Doubles& sum) {
  const Doubles x = {a[0], a[1], a[2], a[3]};
  const Doubles y = {b[0], b[1], b[2], b[3]};
  sum += kIsDistance ? (x - y) * (x - y) : x * y;
}

template <bool kIsDistance>
[[gnu::always_inline]] inline void AddTerms(const float* a, const float* b, Floats& sum) {
  const Floats x = *reinterpret_cast<const Floats*>(a);
  const Floats y = *reinterpret_cast<const Floats*>(b);
  sum += kIsDistance ? (x - y) * (x - y) : x * y;
}

// The sums are unrolled in the source, because g++ 12 ignores the pragma in these templates.
template <bool kIsDistance>
[[gnu::always_inline]] inline double ExactSum(const float* a, const float* b, size_t size) {
  Doubles first = {}, second = {};
  size_t i = 0;
  for (; i + 8 <= size; i += 8) {
    AddTerms<kIsDistance>(a + i, b + i, first);
    AddTerms<kIsDistance>(a + i + 4, b + i + 4, second);
  }
  const Doubles both = first + second;
  double sum = (both[0] + both[1]) + (both[2] + both[3]);
  for (; i < size; ++i) {
    const double x = a[i];
    const double y = b[i];
    sum += kIsDistance ? (x - y) * (x - y) : x * y;
  }
  return sum;
}

template <bool kIsDistance>
[[gnu::always_inline]] inline float FastSum(const float* a, const float* b, size_t size) {
  Floats first = {}, second = {}, third = {}, fourth = {};
  for (const float* const end = a + size; a < end; a += 4 * kLanes, b += 4 * kLanes) {
    AddTerms<kIsDistance>(a, b, first);
    AddTerms<kIsDistance>(a + kLanes, b + kLanes, second);
    AddTerms<kIsDistance>(a + 2 * kLanes, b + 2 * kLanes, third);
    AddTerms<kIsDistance>(a + 3 * kLanes, b + 3 * kLanes, fourth);
  }
  const Floats all = (first + second) + (third + fourth);
  const FourFloats half =
      FourFloats{all[0], all[1], all[2], all[3]} + FourFloats{all[4], all[5], all[6], all[7]};
  return (half[0] + half[2]) + (half[1] + half[3]);
}

[[gnu::always_inline]] inline void Subtract(const float* a, const float* b, float weight,
                                            size_t size, float* out) {
  for (size_t i = 0; i < size; i += kLanes) {
    *reinterpret_cast<Floats*>(out + i) =
        *reinterpret_cast<const Floats*>(a + i) - weight * *reinterpret_cast<const Floats*>(b + i);
  }
}

[[gnu::always_inline]] inline void Hadamard(float* values, size_t size) {
  for (size_t gap = size / 16; gap < size; gap *= 2) {
    for (float* block = values; block < values + size; block += 2 * gap) {
      for (float* at = block; at < block + gap; at += 4) {
        const FourFloats x = *reinterpret_cast<FourFloats*>(at);
        const FourFloats y = *reinterpret_cast<FourFloats*>(at + gap);
        *reinterpret_cast<FourFloats*>(at) = x + y;
        *reinterpret_cast<FourFloats*>(at + gap) = x - y;
      }
    }
  }
}

[[gnu::always_inline]] inline float Quantize(const float* values, size_t size, uint64_t* planes) {
  Floats peaks = {};
  for (size_t i = 0; i < size; i += kLanes) {
    const Floats x = *reinterpret_cast<const Floats*>(values + i);
    const Floats magnitude = x > -x ? x : -x;
    peaks = peaks > magnitude ? peaks : magnitude;
  }
  float peak = 1e-30F;
  for (size_t lane = 0; lane < kLanes; ++lane) peak = std::max(peak, peaks[lane]);
  const float factor = 7.99F / peak;
  for (size_t i = 0; i < size; i += kWordBits, planes += kQueryBits) {
    // Each lane collects its eight levels, as one byte for each plane.
    Bits bytes = {};
#pragma GCC unroll 8
    for (uint32_t row = 0; row < 8; ++row) {
      const Floats x = *reinterpret_cast<const Floats*>(values + i + row * kLanes);
      const Bits levels =
          __builtin_convertvector(__builtin_convertvector(x * factor + 8.0F, Integers), Bits);
      bytes |= (levels * 0x00204081 & 0x01010101) << row;
    }
#pragma GCC unroll 4
    for (size_t plane = 0; plane < kQueryBits; ++plane) {
      uint64_t word = 0;
#pragma GCC unroll 8
      for (size_t lane = 0; lane < kLanes; ++lane)
        word |= uint64_t{bytes[lane] >> 8 * plane & 0xff} << 8 * lane;
      planes[plane] = word;
    }
  }
  return 0.5F / factor;
}

[[gnu::always_inline]] inline float Encode(const float* values, size_t size, uint64_t* code) {
  Floats sums = {};
  for (size_t i = 0; i < size; i += kWordBits, ++code) {
    Integers bytes = {};
    for (size_t row = 0; row < 8; ++row) {
      const Floats x = *reinterpret_cast<const Floats*>(values + i + row * kLanes);
      bytes |= (x > -x) & (1 << row);
      sums += x > -x ? x : -x;
    }
    *code = 0;
    for (size_t lane = 0; lane < kLanes; ++lane)
      *code |= static_cast<uint64_t>(bytes[lane]) << 8 * lane;
  }
  float sum = 0;
  for (size_t lane = 0; lane < kLanes; ++lane) sum += sums[lane];
  return sum;
}

[[gnu::always_inline]] inline void CodeProducts(const uint64_t* planes, const uint64_t* codes,
                                                size_t size, std::span<const uint32_t> rows,
                                                float* products) {
  const size_t words = size / kWordBits;
  for (const uint32_t row : rows) {
    const uint64_t* const code = codes + row * words;
    int opposed[kQueryBits] = {};
    for (size_t word = 0; word < words; ++word) {
#pragma GCC unroll 4
      for (size_t plane = 0; plane < kQueryBits; ++plane)
        opposed[plane] += __builtin_popcountll(code[word] ^ planes[word * kQueryBits + plane]);
    }
    const int steps = opposed[0] + 2 * opposed[1] + 4 * opposed[2] + 8 * opposed[3];
    *products++ = static_cast<float>(kStepsMax * static_cast<int>(size) - 2 * steps);
  }
}

// Each instruction set inlines the loops above into functions of its own.
struct Baseline {
  template <auto kLoop, typename Result, typename... Arguments>
  static Result Run(Arguments... arguments) {
    return kLoop(arguments...);
  }
};

#if defined(__x86_64__)
struct Avx2 {
  template <auto kLoop, typename Result, typename... Arguments>
  [[gnu::target("avx2,popcnt")]] static Result Run(Arguments... arguments) {
    return kLoop(arguments...);
  }
};
#endif

template <typename Set>
constexpr Kernels KernelsOf(const char* name) {
  return {.name = name,
          .exact_product = Set::template Run<ExactSum<false>>,
          .exact_squared_distance = Set::template Run<ExactSum<true>>,
          .product = Set::template Run<FastSum<false>>,
          .squared_distance = Set::template Run<FastSum<true>>,
          .subtract = Set::template Run<Subtract>,
          .hadamard = Set::template Run<Hadamard>,
          .encode = Set::template Run<Encode>,
          .quantize = Set::template Run<Quantize>,
          .code_products = Set::template Run<CodeProducts>};
}

#if defined(__aarch64__)
constexpr Kernels NeonKernels() {
  Kernels kernels = KernelsOf<Baseline>("neon");
  kernels.product = neon::FastSum<false>;
  kernels.squared_distance = neon::FastSum<true>;
  kernels.encode = neon::Encode;
  kernels.quantize = neon::Quantize;
  kernels.code_products = neon::CodeProducts;
  return kernels;
}
#endif

}  // namespace

std::span<const Kernels> SupportedKernels() {
#if defined(__x86_64__)
  static constexpr Kernels kAll[] = {KernelsOf<Baseline>("sse2"), KernelsOf<Avx2>("avx2")};
  const bool has_avx2 = __builtin_cpu_supports("avx2") && __builtin_cpu_supports("popcnt");
  return {kAll, has_avx2 ? 2U : 1U};
#elif defined(__aarch64__)
  static constexpr Kernels kAll[] = {KernelsOf<Baseline>("baseline"), NeonKernels()};
  return kAll;
#else
  static constexpr Kernels kAll[] = {KernelsOf<Baseline>("baseline")};
  return kAll;
#endif
}

}  // namespace ringleader::nearest
