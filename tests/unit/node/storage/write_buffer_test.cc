// Protects the write buffer: it must order and find keys as LevelDB does, also during writes.
#include "node/storage/database/write_buffer.h"

#include <gtest/gtest.h>

#include <atomic>
#include <map>
#include <optional>
#include <string>
#include <thread>

#include "common/env/random.h"

namespace ringleader {
namespace {

using BufferModel = std::map<std::string, std::optional<std::string>>;  // nothing: a deletion

// The keys differ in length, in zeros at their end, and only beyond the first 16 bytes.
std::string SomeBufferKey(Random& random) {
  std::string key(random.Chance(0.5) ? 14 : 0, 'p');
  for (uint64_t left = random.Below(6); left > 0; --left) key.push_back("\0a\xff"[random.Below(3)]);
  return key;
}

void WriteSomeKey(Random& random, WriteBuffer& buffer, BufferModel& model) {
  const std::string key = SomeBufferKey(random);
  const size_t bytes = random.Chance(0.001) ? random.Below(70'000) : random.Below(30);
  const std::string value(bytes, static_cast<char>(random.Next()));
  const bool deletes = random.Chance(0.2);
  leveldb::WriteBatch batch;
  deletes ? batch.Delete(key) : batch.Put(key, value);
  EXPECT_GT(buffer.Add(batch), key.size() + (deletes ? 0 : bytes));
  model[key] = deletes ? std::nullopt : std::optional(value);
}

void ExpectVersion(const WriteBuffer::Version* found, const BufferModel& model,
                   BufferModel::const_iterator expected) {
  ASSERT_EQ(found != nullptr, expected != model.end());
  if (found == nullptr) return;
  ASSERT_EQ(found->key(), expected->first);
  ASSERT_EQ(found->is_deletion, !expected->second.has_value());
  ASSERT_EQ(found->value(), expected->second.value_or(""));
}

TEST(WriteBufferTest, ACursorAgreesWithASortedMapOfItsMoment) {
  Random random(1);
  const auto buffer = std::make_shared<WriteBuffer>();
  BufferModel model;
  for (int round = 0; round < 1000 && !HasFailure(); ++round) {
    // Long runs of writes enter the tree without a read.
    for (int i = round % 500 == 499 ? 10'000 : 1; i > 0; --i) WriteSomeKey(random, *buffer, model);
    const std::string sought = SomeBufferKey(random);
    ExpectVersion(buffer->Find(sought), model, model.find(sought));
    const BufferModel then = model;
    WriteBuffer::Cursor cursor(buffer);
    const auto before = [&](BufferModel::const_iterator place) {
      return place == then.begin() ? then.end() : std::prev(place);
    };
    bool is_forward = random.Chance(0.5);
    cursor.Seek(sought, is_forward);
    auto expected = is_forward ? then.lower_bound(sought) : before(then.lower_bound(sought));
    for (int step = 0; step < 8 && expected != then.end() && cursor.version() != nullptr; ++step) {
      ExpectVersion(cursor.version(), then, expected);
      WriteSomeKey(random, *buffer, model);
      buffer->Find("");
      is_forward = random.Chance(0.5);
      cursor.Step(is_forward);
      expected = is_forward ? std::next(expected) : before(expected);
    }
    ExpectVersion(cursor.version(), then, expected);
    cursor.SeekToLast();
    ExpectVersion(cursor.version(), then, before(then.end()));
  }
}

TEST(WriteBufferTest, AnotherThreadReadsAllEarlierBatchesWhole) {
  constexpr int kBatches = 20'000;
  const auto buffer = std::make_shared<WriteBuffer>();
  std::atomic<int> written = 0;
  const std::jthread writer([&] {
    for (int number = 1; number <= kBatches; ++number) {
      leveldb::WriteBatch batch;
      for (const char* key : {"a", "z"}) batch.Put(key, std::to_string(number));
      batch.Put("m" + std::to_string(number * 7919 % 1000), "");
      buffer->Add(batch);
      written = number;
    }
  });
  for (int earlier = 0; earlier < kBatches;) {
    earlier = written;
    if (earlier == 0) continue;
    WriteBuffer::Cursor cursor(buffer);
    cursor.Seek("", /*is_forward=*/true);
    const std::string number(cursor.version()->value());
    ASSERT_GE(std::stoi(number), earlier);
    int keys = 0;
    for (; cursor.version()->key() != "z"; cursor.Step(/*is_forward=*/true)) ++keys;
    ASSERT_EQ(keys, 1 + std::min(std::stoi(number), 1000));
    ASSERT_EQ(cursor.version()->value(), number);
  }
}

}  // namespace
}  // namespace ringleader
