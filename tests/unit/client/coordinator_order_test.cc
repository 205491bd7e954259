// Protects clients outside the cluster's network from waiting for one advertised name after
// another.
#include "client/routing/coordinator_order.h"

#include <gtest/gtest.h>

namespace ringleader::client {
namespace {

std::string FirstTen(const std::vector<std::string>& named) {
  std::string order;
  for (size_t failures = 0; failures < 10; ++failures)
    order += CoordinatorAfter(failures, named, {"a", "b", "c"});
  return order;
}

TEST(CoordinatorOrderTest, NamedAddressesComeBetweenAnyTwoAdvertisedOnes) {
  EXPECT_EQ(FirstTen({"1", "2"}), "12a12b12c1");
  EXPECT_EQ(FirstTen({"a"}), "abacabacab");
  EXPECT_EQ(FirstTen({"c", "b", "a"}), "cbacbacbac");
}

}  // namespace
}  // namespace ringleader::client
