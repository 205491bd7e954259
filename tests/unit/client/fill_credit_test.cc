// Protects a gateway from paying for leases that bring no hits, and its hot keys from that guard.
#include "client/cache/fill_credit.h"

#include <gtest/gtest.h>

namespace ringleader::client {
namespace {

// Returns how many of the misses try to fill the cache, if each try follows so many hits.
int TriesOf(FillCredit& credit, uint64_t table, int misses, uint32_t hits_per_try) {
  int tries = 0;
  for (int miss = 0; miss < misses; ++miss) {
    if (!credit.MayTry(table)) continue;
    ++tries;
    credit.NoteTry(table, hits_per_try);
  }
  return tries;
}

TEST(FillCreditTest, OnlyASampleTriesUntilHitsPayAgain) {
  FillCredit credit(/*cache_bytes=*/1 << 20);
  EXPECT_EQ(TriesOf(credit, 1, 1024, 0), 1024);
  EXPECT_NEAR(TriesOf(credit, 1, 6400, 0), 100, 5);
  EXPECT_EQ(TriesOf(credit, 2, 1000, 0), 1000);
  EXPECT_GT(TriesOf(credit, 1, 1000, 4), 850);
}

}  // namespace
}  // namespace ringleader::client
