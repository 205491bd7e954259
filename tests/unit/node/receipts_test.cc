// Protects the format of receipts, their lifetime, and the bounds on their memory and disk space.
#include <gtest/gtest.h>

#include <chrono>
#include <string>

#include "absl/strings/escaping.h"
#include "client/protocol/call_attempts.h"
#include "node/partition/state/effects.h"
#include "node/partition/state/kept_items.h"
#include "node/partition/state/receipts/call_receipts.h"
#include "tests/unit/node/storage/store_fixture.h"

namespace ringleader {
namespace {

TEST(ReceiptFormatsTest, GoldenBytes) {
  EXPECT_EQ(absl::BytesToHexString(CallReceiptKey(ReceiptSeries::kRetries, 256)),
            "1f00000000000000010000000000000100");
  CallReceipt receipt{.call = {{1, 2}, 3, true}, .has_applied = true, .slice = 4, .response = "r"};
  receipt.item = "i";
  std::string record = BeginReceiptRecord(9);
  AppendCallReceipt(receipt, record);
  EXPECT_EQ(absl::BytesToHexString(record), "01090100000000000000020000000000000003030401720169");
  for (size_t size = 1; size < record.size(); ++size)
    EXPECT_FALSE(DecodeReceiptRecord(record.substr(0, size)).ok()) << size;
  EffectsWriter writer;
  writer.Put("k", "v");
  receipt.item_place = 1;
  writer.Receipt(receipt);
  const std::string entry = writer.Finish(5, 6);
  EXPECT_EQ(absl::BytesToHexString(entry),
            "01050601016b01760c01000000000000000200000000000000030704017201");
  EXPECT_EQ(DecodeEffects(entry)->receipts.at(0).item, "v");
}

class ReceiptsTest : public StoreTest {
 protected:
  void Reopen(const ReceiptLimits& limits = {}) {
    receipts_ = nullptr;
    receipts_ = std::make_unique<CallReceipts>(*store_, limits, &totals_);
    CHECK_OK(receipts_->Open(now_));
  }

  void Apply(const CallAttempt& call, const std::string& item = "", bool has_applied = true) {
    leveldb::WriteBatch batch;
    receipts_->Apply({{.call = call, .has_applied = has_applied, .item = item}}, 7, now_, batch);
    CHECK_OK(store_->WriteLocal(batch));
  }

  void ApplyFirstAttempts(uint64_t from, uint64_t end, const std::string& item = "") {
    for (uint64_t id = from; id < end; ++id) Apply({{id, id}, 1, true}, item);
  }

  void Pass(Duration time, bool is_disk_tight = false) {
    now_ = {.raw = now_.raw + time, .boot = now_.boot + time};
    for (int round = 0; round < 10; ++round) CHECK_OK(receipts_->Maintain(now_, is_disk_tight));
  }

  // Returns the item of the outcome, "new" or the error's message.
  std::string Outcome(const CallAttempt& request) {
    const auto found = receipts_->Find(request);
    CHECK_OK(found);
    const std::optional<data::v1::Response>& response = *found;
    if (!response.has_value()) return "new";
    return response->error() == data::v1::ERROR_NONE ? response->item() : response->message();
  }
  std::string Retry(uint64_t id) { return Outcome({{id, id}, 2, false}); }

  size_t StoredBytes() {
    size_t bytes = 0;
    const auto iterator = store_->NewIterator(false);
    for (iterator->Seek(CallReceiptKeys().start); iterator->Valid(); iterator->Next())
      bytes += iterator->key().size() + iterator->value().size();
    return bytes;
  }

  const std::unique_ptr<Store> store_ = Open();
  ReceiptTotals totals_;
  std::unique_ptr<CallReceipts> receipts_;
  Instant now_;
};

TEST_F(ReceiptsTest, OnlyTwoFirstAttemptsAndLaterAttemptsOfARefusalAreNew) {
  Reopen();
  Apply({{1, 1}, 1, true}, "first");
  Apply({{2, 2}, 2, false}, "retry");
  Apply({{3, 3}, 2, false}, "refused", /*has_applied=*/false);
  EXPECT_EQ(Retry(1), "first");
  EXPECT_EQ(Outcome({{1, 1}, 1, true}), "new");
  EXPECT_EQ(Outcome({{2, 2}, 1, true}), "retry");
  EXPECT_EQ(Outcome({{3, 3}, 1, true}), "refused");
  EXPECT_EQ(Outcome({{3, 3}, 3, false}), "new");
  EXPECT_EQ(totals_.repeats.value(), 3U);
}

TEST_F(ReceiptsTest, TheyLastFiveMinutesAndThenLeaveMemoryAndTheStore) {
  Reopen();
  const std::string item(5000, 'x');
  ApplyFirstAttempts(0, 600, item);
  Pass(std::chrono::seconds(299));
  EXPECT_EQ(Retry(0), item);
  Pass(std::chrono::seconds(1));
  EXPECT_EQ(Retry(599), "new");
  EXPECT_EQ(totals_.receipts.total + totals_.item_bytes.total, 0);
  EXPECT_EQ(totals_.forgotten_receipts.value(), 0U);
  EXPECT_LT(StoredBytes(), 40U);
  // The numbers continue, so that all replicas keep equal records under equal keys.
  Reopen();
  ApplyFirstAttempts(600, 601, item);
  EXPECT_EQ(store_->Get(CallReceiptKey(ReceiptSeries::kItems, 601)).value_or(""), item);
}

TEST_F(ReceiptsTest, AfterARestartACallWaitsOnlyForTheSeriesThatItCanRepeat) {
  Reopen();
  Apply({{0, 0}, 2, false}, "retry");
  ApplyFirstAttempts(1, 60'000, "first");
  Reopen();
  EXPECT_EQ(Outcome({{0, 0}, 1, true}), "retry");
  EXPECT_EQ(Outcome({{1, 1}, 1, true}), "new");
  EXPECT_EQ(Retry(1), "the partition is still reading the receipts of earlier writes");
  EXPECT_EQ(Retry(1), "first");
  EXPECT_EQ(Retry(60'000), "new");
}

TEST_F(ReceiptsTest, AtTheBoundOnMemoryTheOldestAreForgottenAndCounted) {
  Reopen({.memory_bytes_max = 12 * 160});
  ApplyFirstAttempts(0, 200, "kept");
  Pass(Duration(0));
  EXPECT_EQ(totals_.receipts.total, 160);
  EXPECT_EQ(totals_.forgotten_receipts.value(), 40U);
  EXPECT_GT(totals_.warns_until_ns, now_.boot.count());
  EXPECT_EQ(Retry(39), "new");
  EXPECT_EQ(Retry(40), "kept");
}

TEST_F(ReceiptsTest, AWriteWhoseItemIsForgottenStillDoesNotApplyAgain) {
  Reopen({.item_bytes_max = 16'000});
  const std::string item(2000, 'x');
  ApplyFirstAttempts(0, 10, item);
  Pass(Duration(0));
  EXPECT_EQ(totals_.forgotten_item_bytes.value(), 4000U);
  EXPECT_TRUE(Retry(1).starts_with("an earlier attempt was executed"));
  EXPECT_EQ(Retry(2), item);
}

TEST_F(ReceiptsTest, TheChildOfASplitKeepsOnlyItsOwnReceiptsAndItems) {
  Reopen();
  const std::string own(3000, 'o');
  const std::string foreign(20'000, 'f');
  for (uint64_t id = 0; id < 400; ++id) {
    const CallReceipt receipt{.call = {{id, id}, 2, false},
                              .has_applied = true,
                              .slice = ReceiptSliceOf(id % 2 == 0 ? 0 : UINT64_MAX),
                              .item = id % 2 == 0 ? own : foreign};
    leveldb::WriteBatch batch;
    receipts_->Apply({receipt}, 7, now_, batch);
    CHECK_OK(store_->WriteLocal(batch));
  }
  StoreState child = store_->state();
  child.previous = child.applied.last.index++;
  child.range = model::TokenRange{0, UINT64_MAX / 2};
  leveldb::WriteBatch nothing;
  ASSERT_TRUE(store_->Apply(nothing, child).ok());
  for (int opening = 0; opening < 2; ++opening) {
    Reopen();
    Pass(Duration(0));
    EXPECT_EQ(totals_.receipts.total, 200);
    EXPECT_EQ(totals_.item_bytes.total, 200 * std::ssize(own));
    EXPECT_LT(StoredBytes(), 220 * own.size());
    EXPECT_EQ(Retry(0), own);
    EXPECT_EQ(Retry(398), own);
  }
  ApplyFirstAttempts(400, 401, own);
  EXPECT_EQ(store_->Get(CallReceiptKey(ReceiptSeries::kItems, 401)).value_or(""), own);
  Pass(std::chrono::minutes(5));
  EXPECT_EQ(totals_.item_bytes.total, 0);
}

TEST(CallToRecordTest, AConflictDoesNotBarACallerThatCountsNoAttempts) {
  data::v1::Request write;
  write.mutable_call()->set_attempt(client::kUncountedAttempt);
  data::v1::Response outcome;
  outcome.set_error(data::v1::ERROR_CONDITION_FAILED);
  EXPECT_TRUE(CallToRecord(write, outcome).has_value());
  outcome.set_error(data::v1::ERROR_TRANSACTION_CONFLICT);
  EXPECT_FALSE(CallToRecord(write, outcome).has_value());
  write.mutable_call()->set_attempt(2);
  EXPECT_TRUE(CallToRecord(write, outcome).has_value());
}

TEST(KeptMarkFormatTest, GoldenBytes) {
  EXPECT_EQ(absl::BytesToHexString(KeptItems::MarkOf("k")), "1f00000000000000036b");
}

TEST_F(ReceiptsTest, CallsThatAllHaveOneIdTakeBoundedMemory) {
  Reopen();
  for (int call = 0; call < 1000; ++call) Apply({{1, 1}, 1, true}, std::to_string(call));
  Pass(Duration(0));
  EXPECT_LT(totals_.receipts.total, 10);
  EXPECT_EQ(Retry(1), "999");
}

}  // namespace
}  // namespace ringleader
