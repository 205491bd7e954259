// Protects the rule that every instruction set, on every processor, computes the same bits.
#include "node/nearest/kernels.h"

#include <gtest/gtest.h>

#include <array>
#include <vector>

#include "common/base/crc32c.h"
#include "common/env/random.h"

namespace ringleader::nearest {
namespace {

// Returns a checksum of the results of every kernel, for vectors of several sizes.
uint32_t ChecksumOfResults(const Kernels& kernels) {
  uint32_t checksum = 0;
  const auto add = [&checksum](const auto& values) {
    checksum = crc32c::Extend(checksum, {reinterpret_cast<const char*>(values.data()),
                                         values.size() * sizeof(values[0])});
  };
  Random random(1);
  for (const size_t size : {64, 192, 4096}) {
    std::vector<float> a(size), b(size), rest(size);
    for (float& value : a) value = static_cast<float>(random.Between(-999999, 999999)) / 7;
    for (float& value : b) value = static_cast<float>(random.Between(-9, 9)) / 3;
    add(std::array{kernels.exact_product(a.data(), b.data(), size - 3),
                   kernels.exact_squared_distance(a.data(), b.data(), size - 3)});
    kernels.subtract(a.data(), b.data(), 0.3F, size, rest.data());
    kernels.hadamard(rest.data(), size);
    add(rest);
    const size_t words = size / kWordBits;
    std::vector<uint64_t> codes(2 * words), planes(words * kQueryBits);
    add(std::array{kernels.product(a.data(), b.data(), size),
                   kernels.squared_distance(a.data(), b.data(), size),
                   kernels.encode(a.data(), size, codes.data()),
                   kernels.encode(b.data(), size, codes.data() + words),
                   kernels.quantize(a.data(), size, planes.data())});
    add(codes);
    add(planes);
    std::array<float, 2> products{};
    const std::array<uint32_t, 2> rows = {1, 0};
    kernels.code_products(planes.data(), codes.data(), size, rows, products.data());
    add(products);
  }
  return checksum;
}

TEST(KernelsTest, EveryInstructionSetComputesTheSameBits) {
  for (const Kernels& kernels : SupportedKernels())
    EXPECT_EQ(ChecksumOfResults(kernels), 0x8886707cU) << kernels.name;
}

}  // namespace
}  // namespace ringleader::nearest
