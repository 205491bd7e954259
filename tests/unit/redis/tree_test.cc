// Protects the tree of pages: it agrees with a simple model across commits, missing pages and
// discarded attempts, leaks no page, and touches few pages for one element.
#include "redis/collections/tree.h"

#include <gtest/gtest.h>

#include <algorithm>
#include <functional>
#include <map>

#include "absl/strings/str_cat.h"

namespace ringleader::redis {
namespace {

// StoredTree runs each change as a transaction does: it begins with only the stored root, and
// repeats the change until no page is missing.
class StoredTree {
 public:
  void Run(const std::function<void(Tree&)>& change) {
    PageSource source(nullptr);
    Tree stored(root_, {0, 0, 1});
    stored.ReadFrom(&source);
    touched = 0;
    Tree tree = stored;
    for (change(tree); source.has_missing(); change(tree = stored)) {
      for (const auto& [key, wanted] : source.TakeMissing()) {
        ASSERT_EQ(pages.at(key.id)->stamp, wanted.stamp);
        source.Add(pages.at(key.id));
        ++touched;
      }
    }
    PageChanges changes;
    root_ = tree.Seal(random_, changes);
    for (const uint64_t id : changes.dropped) ASSERT_EQ(pages.erase(id), 1);
    for (const auto& [id, encoded] : changes.written) {
      Decoder decoder(encoded);
      pages[id] = std::make_shared<Page>(DecodePage(decoder).value());
    }
    touched += changes.written.size();
  }

  std::vector<std::string> Contents(std::string Entry::*part) {
    std::vector<std::string> contents;
    Run([&](Tree& tree) {
      contents.clear();
      for (const Entry* const entry : tree.Range({0, tree.size()}))
        contents.push_back(entry->*part);
    });
    EXPECT_EQ(touched, pages.size()) << "a stored page is not part of the tree";
    return contents;
  }

  int height() const { return root_.height; }

  std::map<uint64_t, PagePtr> pages;
  size_t touched = 0;  // the pages that the last change has read or written

 private:
  Page root_;
  Random random_{7};
};

Span DrawSpan(Random& random, size_t size) {
  const size_t begin = random.Below(size + 1);
  return {begin, std::min(size, begin + random.Below(random.Chance(0.1) ? size + 1 : 9))};
}

TEST(RedisTree, KeysAndRanksAgreeWithASortedVector) {
  Random random(1);
  StoredTree stored;
  std::vector<std::string> model;
  int height_max = 0;
  for (int step = 0; step < 1500; ++step) {
    std::vector<std::string> keys(step < 700 && random.Chance(0.2) ? 60 : 1);
    for (std::string& key : keys) key = absl::StrCat(random.Below(20'000));
    const Span span = step % 3 == 0 ? DrawSpan(random, model.size()) : Span();
    const std::string value(random.Chance(0.01) ? 5000 : 900, 'v');
    size_t rank = 0;
    stored.Run([&](Tree& tree) {
      tree.EraseRange(span);
      for (const std::string& key : keys) tree.Put({key, value});
      rank = tree.RankOf(keys[0]);
    });
    model.erase(model.begin() + span.begin, model.begin() + span.end);
    for (const std::string& key : keys) {
      const auto place = std::lower_bound(model.begin(), model.end(), key);
      if (place == model.end() || *place != key) model.insert(place, key);
    }
    ASSERT_EQ(model.at(rank), keys[0]) << step;
    if (step % 50 == 0) {
      ASSERT_EQ(stored.Contents(&Entry::key), model) << step;
    }
    height_max = std::max(height_max, stored.height());
  }
  EXPECT_EQ(height_max, 2);
  for (size_t i = 1; i < model.size(); ++i) stored.Run([&](Tree& tree) { tree.Erase(model[i]); });
  EXPECT_TRUE(stored.pages.empty());
}

TEST(RedisTree, PositionsAgreeWithAVector) {
  Random random(2);
  StoredTree stored;
  std::vector<std::string> model;
  for (int step = 0; step < 600; ++step) {
    const Span span = DrawSpan(random, model.size());
    const std::string value = absl::StrCat(step, std::string(random.Below(1200), 'v'));
    const size_t copies = random.Chance(0.2) ? 200 : 1;
    stored.Run([&](Tree& tree) {
      tree.EraseRange(span);
      for (size_t i = 0; i < copies; ++i) tree.InsertAt(span.begin, {"", value});
      tree.SetValueAt(span.begin / 2, "set");
    });
    model.insert(model.erase(model.begin() + span.begin, model.begin() + span.end), copies, value);
    model[span.begin / 2] = "set";
    if (step % 50 == 0) {
      ASSERT_EQ(stored.Contents(&Entry::value), model) << step;
    }
  }
}

TEST(RedisTree, AChangeAmongManyEntriesTouchesOnePath) {
  StoredTree stored;
  stored.Run([](Tree& tree) {
    for (int number = 0; number < 100'000; ++number) tree.Put({absl::StrCat(number), "value"});
  });
  stored.Run([](Tree& tree) { tree.Put({"54321", "other"}); });
  EXPECT_EQ(stored.touched, 4);
  stored.Run([](Tree& tree) { tree.At(77'777); });
  EXPECT_EQ(stored.touched, 2);
}

TEST(RedisTree, SmallLeavesMakeAChangeRewriteFewerEntries) {
  StoredTree stored;
  stored.Run([](Tree& tree) {
    for (int number = 0; number < 20'000; ++number) tree.Put({absl::StrCat(number), "value"});
  });
  const auto bytes_of_leaf_after_put = [&stored](bool prefers_small) {
    size_t bytes = 0;
    stored.Run([&](Tree& tree) {
      if (prefers_small) tree.PreferSmallLeaves();
      tree.Put({"12345", "other"});
      bytes = tree.BytesOfLeaf("12345");
    });
    return bytes;
  };
  EXPECT_GT(bytes_of_leaf_after_put(false), kSmallLeafBytesMax);
  EXPECT_LE(bytes_of_leaf_after_put(true), kSmallLeafBytesMax);
  EXPECT_EQ(stored.Contents(&Entry::key).size(), 20'000);
}

}  // namespace
}  // namespace ringleader::redis
