// Protects the bounds within which a leader runs Redis commands, and the format of their outcome.
#include "redis/items/batch.h"

#include <gtest/gtest.h>

#include <map>

#include "absl/strings/escaping.h"
#include "absl/strings/str_split.h"
#include "model/item_codec.h"
#include "redis/commands/notifications.h"
#include "redis/items/item_format.h"
#include "ringleader/data/v1/redis.pb.h"

namespace ringleader::redis {
namespace {

constexpr const char* kDeclined = "declined";

class RedisBatchTest : public testing::Test {
 protected:
  static std::string PlaceOf(const model::Item& item) {
    return item.Find(kSlotAttribute)->binary() + item.Find(kSortAttribute)->binary();
  }

  // Runs commands that are separated by semicolons on the key "k", and applies their effects.
  std::string Send(const std::string& commands) {
    data::v1::RedisBatch batch;
    batch.add_keys("k");
    batch.set_seed(++seed_);
    batch.set_events(events_);
    data::v1::RedisBatch::Job& job = *batch.add_jobs();
    for (const absl::string_view command : absl::StrSplit(commands, ';')) {
      const Arguments words = absl::StrSplit(command, ' ');
      job.add_commands()->mutable_arguments()->Add(words.begin(), words.end());
    }
    data::v1::TransactWrite transaction;
    transaction.add_actions();
    transaction.set_redis_batch(batch.SerializeAsString());
    const auto owns = [this](const model::Item&) { return owns_records_; };
    const auto read = [this](const model::Item& key) -> absl::StatusOr<std::optional<std::string>> {
      const auto found = items_.find(PlaceOf(key));
      return found == items_.end() ? std::nullopt : std::optional(found->second);
    };
    const std::optional<BatchEffects> effects =
        RunBatch(transaction, {now_ms_, now_ms_, owns, read});
    if (!effects.has_value()) return kDeclined;
    for (const data::v1::Request& action : effects->actions) {
      if (action.has_put())
        items_[PlaceOf(*model::DecodeItem(action.put().item()))] = action.put().item();
      if (action.has_delete_()) items_.erase(PlaceOf(*model::DecodeItem(action.delete_().key())));
    }
    response_ = effects->response;
    data::v1::RedisOutcome outcome;
    EXPECT_TRUE(outcome.ParseFromString(response_.item()));
    return outcome.replies(0);
  }

  const std::string long_push_ = "RPUSH k " + std::string(3000, 'x');
  std::map<std::string, std::string> items_;
  data::v1::Response response_;
  int64_t now_ms_ = 1000;
  uint64_t seed_ = 0;
  uint32_t events_ = 0;
  bool owns_records_ = true;
};

TEST_F(RedisBatchTest, AnOutcomeHasItsGoldenBytes) {
  EXPECT_EQ(Send("LLEN k;RPUSH k a;LLEN k"), ":0\r\n:1\r\n:1\r\n");
  EXPECT_EQ(absl::BytesToHexString(response_.item()),
            "0a0c3a300d0a3a310d0a3a310d0a100118012001281c");
}

TEST_F(RedisBatchTest, AnExpiredKeyIsDeletedWithTheReplyThatMissesIt) {
  EXPECT_EQ(Send("INCR k;PEXPIRE k 10"), ":1\r\n:1\r\n");
  now_ms_ += 11;
  EXPECT_EQ(Send("PERSIST k"), ":0\r\n");
  EXPECT_TRUE(items_.empty());
}

TEST_F(RedisBatchTest, ALargeCollectionIsChangedButNotSearched) {
  for (int count = 0; count < 200; ++count) ASSERT_NE(Send(long_push_), kDeclined);
  EXPECT_EQ(Send("LSET k 100 short;LINDEX k 100"), "+OK\r\n$5\r\nshort\r\n");
  EXPECT_EQ(response_.page().items_size(), 2);
  EXPECT_EQ(Send("LREM k 0 absent"), kDeclined);
  EXPECT_EQ(Send("LPOP k 2"), kDeclined) << "a write session cannot keep this reply";
  EXPECT_EQ(Send("DEL k"), ":1\r\n");
}

TEST_F(RedisBatchTest, APageOfAnotherWriteIsNotUsed) {
  Send(long_push_ + ";" + long_push_);
  const std::map<std::string, std::string> before = items_;
  ASSERT_EQ(Send("LSET k 0 new"), "+OK\r\n");
  for (const auto& [place, item] : before) {
    if (IsRecord(*model::DecodeItem(item))) items_[place] = item;
  }
  EXPECT_EQ(Send("LPOP k"), kDeclined);
}

TEST_F(RedisBatchTest, WorkThatIsUnboundedOrReachesElsewhereIsDeclined) {
  for (const char* const commands :
       {"SETRANGE k 1000000 a", "LCS k k", "SPOP k 100000", "BLPOP k 0", "SET other 1", "MOVE k 1",
        "SELECT 1", "EVAL return 0", "PUBLISH a b", "FLUSHDB", "NOSUCH", "GET"}) {
    EXPECT_EQ(Send(commands), kDeclined) << commands;
  }
  owns_records_ = false;
  EXPECT_EQ(Send(long_push_ + ";" + long_push_), kDeclined);
}

TEST_F(RedisBatchTest, ASparseBitmapIsChangedButNotExpanded) {
  EXPECT_EQ(Send("SETBIT k 100000000 1;GETBIT k 100000000;BITCOUNT k"), ":0\r\n:1\r\n:1\r\n");
  EXPECT_EQ(Send("INCR k"), kDeclined);
  EXPECT_EQ(Send("BITOP AND k k k"), kDeclined);
}

TEST_F(RedisBatchTest, NotificationsAreLeftToTheGateway) {
  Send("SET k 1 PX 10");
  events_ = EventsOf("Exl").value_or(0);
  EXPECT_EQ(Send("INCR k"), kDeclined) << "its expiry needs a record";
  EXPECT_EQ(Send("DEL k;RPUSH k a"), kDeclined);
  EXPECT_EQ(Send("SETNX k 2"), ":0\r\n");
  now_ms_ += 11;
  EXPECT_EQ(Send("SETNX k 2"), kDeclined);
}

}  // namespace
}  // namespace ringleader::redis
