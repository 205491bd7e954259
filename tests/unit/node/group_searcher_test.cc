// Tests how scans and the first build of a search structure share their thread. It counts searches,
// so the machine's speed does not matter.
#include "node/search/group_searcher.h"

#include <gtest/gtest.h>

#include <future>

#include "model/item_codec.h"
#include "model/vector.h"
#include "node/storage/records.h"
#include "tests/unit/node/storage/store_fixture.h"

namespace ringleader {
namespace {

class GroupSearcherTest : public StoreTest {
 protected:
  GroupSearcherTest() {
    leveldb::WriteBatch batch;
    for (int number = 0; number < 2000; ++number) {
      model::Item item;
      item.Set("v", model::AttributeValue::Binary(model::PackFloats(
                        {static_cast<float>(number), static_cast<float>(number % 7)})));
      std::string value;
      AppendStoredItem(1, 0, model::EncodeItem(item), &value);
      batch.Put(Key(number), value);
    }
    EXPECT_TRUE(store_->WriteLocal(batch).ok());
  }

  // Returns how many searches scanned, of clients that search until the structure answers them.
  uint64_t ScansUntilBuilt(int clients) {
    clients_ = clients;
    pool_.NextExecutor().Post([this] {
      for (int client = 0; client < clients_; ++client) Search();
    });
    ended_.get_future().wait();
    pool_.Stop();
    return pool_.counters().scans.value();
  }

 private:
  void Search() {
    auto plan = std::make_unique<SearchPlan>();
    plan->group = group_;
    plan->query.vector = {1, 1};
    searcher_->PostSearch(std::make_shared<RunningSearch>(
        std::move(plan), [this](const absl::StatusOr<data::v1::Response>& response) {
          EXPECT_TRUE(response.ok()) << response.status();
          if (response.ok() && pool_.counters().structure_searches.value() == 0) {
            Search();
          } else if (--clients_ == 0) {
            ended_.set_value();
          }
        }));
  }

  const VectorGroup group_{.definition = {"v", 2, model::VectorDistance::kEuclidean},
                           .keys = {"\x10", "\x11"},
                           .prefix = "\x10"};
  std::unique_ptr<Store> store_ = Open();
  SearchPool pool_{{.slice_bytes = 100}, SystemThreads(), SystemClock()};
  std::shared_ptr<GroupSearcher> searcher_ = std::make_shared<GroupSearcher>(
      group_, std::make_shared<SharedReader>(store_->database()), pool_);
  int clients_ = 0;
  std::promise<void> ended_;
};

TEST_F(GroupSearcherTest, ScansOutpaceTheBuildWhileTheyKeepUp) { EXPECT_GE(ScansUntilBuilt(1), 8); }

TEST_F(GroupSearcherTest, TheBuildHurriesWhenSearchesQueueUp) {
  EXPECT_LE(ScansUntilBuilt(40), 3 * 16);  // one pass serves 16 searches
}

}  // namespace
}  // namespace ringleader
