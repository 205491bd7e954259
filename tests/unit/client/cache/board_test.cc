// The board: a ticket holds exactly while the agent's cache may serve its entry.
#include <gtest/gtest.h>
#include <unistd.h>

#include "client/board/reader.h"
#include "client/serving/board_writer.h"
#include "common/base/coding.h"

namespace ringleader::board {
namespace {

using client::GrantDeadline;
constexpr Duration kHour = std::chrono::hours(1);

class BoardTest : public testing::Test {
 protected:
  BoardTest() { cache_.LendTo(*writer_); }
  ~BoardTest() override { ringleader_board_unmap(mapped_); }

  static std::shared_ptr<GrantDeadline> DeadlineIn(Duration raw, Duration boot) {
    auto deadline = std::make_shared<GrantDeadline>();
    const Instant now = SystemClock().Now();
    deadline->Extend({now.raw + raw, now.boot + boot}, Duration(0));
    return deadline;
  }
  Claim Insert(absl::string_view key) {
    cache_.Insert(key, std::nullopt, 1, DeadlineIn(kHour, kHour), 1);
    return writer_->ClaimOf(cache_.Lend(key).value()).value();
  }
  bool Checks(const std::string& ticket) {
    return ringleader_board_check(mapped_, ticket.data(), ticket.size()) == 1;
  }
  bool IsValid(const std::vector<Claim>& claims) {
    return Checks(writer_->TicketOf(claims, Duration::max()));
  }

  const std::unique_ptr<Writer> writer_ = Writer::Create(1 << 20, /*id=*/7).value();
  Board* const mapped_ = ringleader_board_map(writer_->descriptor());
  client::ItemCache cache_{SystemClock(), {.bytes_max = 64 << 10, .shards = 1}};
};

TEST_F(BoardTest, ATicketEndsWithAnyOfItsEntriesAndNeverReturns) {
  const Claim first = Insert("first"), second = Insert("second");
  EXPECT_TRUE(IsValid({first, second}));
  cache_.Erase("second", nullptr);
  EXPECT_FALSE(IsValid({first, second}));
  EXPECT_TRUE(IsValid({first, Insert("second")}));
  EXPECT_FALSE(IsValid({second}));
  cache_.Clear();
  EXPECT_FALSE(IsValid({first}));
}

TEST_F(BoardTest, AHitCountsAsUseAndARevocationEndsTheTicketAtOnce) {
  const auto deadline = DeadlineIn(kHour, kHour);
  cache_.Insert("key", std::nullopt, 1, deadline, 1);
  const Claim claim = writer_->ClaimOf(cache_.Lend("key").value()).value();
  writer_->PublishDeadlines();
  EXPECT_FALSE(deadline->TakeUsed());
  EXPECT_TRUE(IsValid({claim}));
  writer_->PublishDeadlines();
  EXPECT_TRUE(deadline->TakeUsed());
  const Claim other = Insert("other");
  cache_.Revoke(*deadline);
  EXPECT_FALSE(IsValid({claim}));
  EXPECT_EQ(cache_.DropRevoked().size(), 1U);
  EXPECT_TRUE(IsValid({other}));
}

TEST_F(BoardTest, AReusedDeadlineRevivesNoTicket) {
  const Claim old = Insert("old");
  // The cache frees an entry some collections after it has left.
  for (int round = 0; round < 4; ++round) cache_.Clear();
  EXPECT_FALSE(writer_->PublishDeadlines());
  EXPECT_EQ(Insert("new").deadline, old.deadline);
  EXPECT_FALSE(IsValid({old}));
}

TEST_F(BoardTest, EitherClockOrASleepEndsATicketUntilItsRenewal) {
  for (const auto& deadline : {DeadlineIn(Duration(0), kHour), DeadlineIn(kHour, Duration(0)),
                               DeadlineIn(kHour, kSleepUncounted)}) {
    const Claim claim = writer_->ClaimOf({.hash = 1, .deadline = deadline}).value();
    EXPECT_FALSE(IsValid({claim}));
    deadline->Extend(SystemClock().Now(), kHour);
    writer_->PublishDeadlines();
    EXPECT_TRUE(IsValid({claim}));
    EXPECT_FALSE(Checks(writer_->TicketOf({claim}, SystemClock().Now().boot)));
  }
}

TEST_F(BoardTest, TheApplicationsHitsKeepAnEntryAndPayForItsLease) {
  const Claim used = Insert("used"), unused = Insert("unused");
  for (int round = 0; round < 10; ++round) {
    EXPECT_TRUE(IsValid({used}));
    cache_.LetGoOfUnused();
  }
  EXPECT_FALSE(IsValid({unused}));
  EXPECT_EQ(cache_.Erase("used", nullptr).value().hits, 10);
}

TEST_F(BoardTest, EachHitOfAnEntryIsCountedOnce) {
  const Claim first = Insert("first"), second = Insert("second");
  const auto deadline = DeadlineIn(kHour, kHour);
  const Claim confirmation = writer_->ClaimOfDeadline({.hash = 1, .deadline = deadline}).value();
  for (int round = 0; round < 100; ++round) EXPECT_TRUE(IsValid({first, second, confirmation}));
  cache_.Erase("second", nullptr);
  EXPECT_FALSE(IsValid({first, second}));
  EXPECT_EQ(writer_->TakeAllHits().all, 200);
  EXPECT_EQ(writer_->TakeAllHits().all, 0);
}

// Each burst ends with the quiet table, which a sample of the latest hits would overrate.
TEST_F(BoardTest, HitsAreDividedAmongTheirTables) {
  const auto deadline = DeadlineIn(kHour, kHour);
  const Claim hot = writer_->ClaimOf({.hash = 1, .deadline = deadline, .table = 7}).value();
  const Claim quiet = writer_->ClaimOf({.hash = 1, .deadline = deadline, .table = 8}).value();
  ASSERT_TRUE(IsValid({hot, hot, quiet}));
  EXPECT_EQ(writer_->TakeAllHits().by_table, (std::map<uint64_t, uint64_t>{{7, 2}, {8, 1}}));
  for (int burst = 0; burst < 400; ++burst) {
    for (int hit = 0; hit < 500; ++hit) ASSERT_TRUE(IsValid({hit < 450 ? hot : quiet}));
    writer_->PublishDeadlines();
  }
  Writer::Hits hits = writer_->TakeAllHits();
  EXPECT_EQ(hits.by_table[7] + hits.by_table[8], 200'000);
  EXPECT_NEAR(hits.by_table[8], 20'000, 4'000);  // seven standard errors
}

TEST(HitsByTableTest, CountsAreExactAtFirstAndThenEstimates) {
  client::HitsByTable hits;
  const auto hit = [&](uint64_t table, int times) {
    for (int i = 0; i < times; ++i) {
      if (const uint64_t weight = hits.Sample()) hits.Add(table, weight);
    }
  };
  for (int round = 0; round < 250'000; ++round) {
    hit(1, 3);
    hit(2, 1);
  }
  std::map<uint64_t, uint64_t> estimates = hits.Take();
  EXPECT_NEAR(estimates[1], 750'000, 7'500);
  EXPECT_NEAR(estimates[2], 250'000, 2'500);
  constexpr uint64_t kColliding = 1 + client::HitsByTable::kTablesMax;
  hit(1, 5);
  hit(kColliding, 3);
  EXPECT_EQ(hits.Take(), (std::map<uint64_t, uint64_t>{{1, 5}, {kColliding, 3}}));
}

TEST_F(BoardTest, AMalformedOrForeignTicketFails) {
  std::string ticket = writer_->TicketOf({Insert("key")}, Duration::max());
  for (size_t bytes = 0; bytes < ticket.size(); ++bytes)
    EXPECT_FALSE(Checks(ticket.substr(0, bytes)));
  ++ticket[0];
  EXPECT_FALSE(Checks(ticket));
  EXPECT_FALSE(IsValid({{UINT32_MAX, 0, 0}}));
  EXPECT_FALSE(IsValid({{0, UINT32_MAX, 0}}));
}

TEST_F(BoardTest, TheBytesAreThoseOfTheManual) {
  const auto deadline = std::make_shared<GrantDeadline>();
  deadline->Extend({Duration(11), Duration(12)}, Duration(0));
  writer_->Recall(5);
  const Claim claim = writer_->ClaimOf({.hash = 5, .deadline = deadline}).value();
  EXPECT_EQ(writer_->TicketOf({claim}, Duration(3)),
            std::string("\7\0\0\0\0\0\0\0\3\0\0\0\0\0\0\0\5\0\0\0\0\0\0\0\1\0\0\0\0\0\0\0", 32));
  const char* const bytes = reinterpret_cast<const char*>(mapped_);
  EXPECT_EQ(std::string(bytes, 8), "RLBOARD1");
  const std::map<size_t, uint64_t> words = {{8, 7}, {24, 8192}, {32, 11}, {40, 12}, {262184, 1}};
  for (const auto& [offset, word] : words) EXPECT_EQ(LoadFixed64(bytes + offset), word) << offset;
  ASSERT_EQ(pwrite(writer_->descriptor(), "2", 1, 7), 1);
  EXPECT_EQ(ringleader_board_map(writer_->descriptor()), nullptr);
}

}  // namespace
}  // namespace ringleader::board
