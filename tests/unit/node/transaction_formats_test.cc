// Golden bytes of the records of transactions and streams: none may change.
#include <gtest/gtest.h>

#include "absl/strings/escaping.h"
#include "node/partition/state/effects.h"
#include "node/partition/state/transaction_state.h"
#include "node/partition/transaction/transaction_plan.h"
#include "node/storage/stream_records.h"
#include "node/storage/transaction_records.h"

namespace ringleader {
namespace {

TEST(TransactionFormatsTest, KeysAndLocks) {
  EXPECT_EQ(absl::BytesToHexString(LockKey("k")), "036b");
  const std::string shared = SharedLockKey("k", AttemptId(1, 2, 3, 4));
  EXPECT_EQ(absl::BytesToHexString(shared),
            "030000000000000000010000000000000002000000000000000300000000000000046b");
  EXPECT_EQ(ParseSharedLockKey(shared), std::pair(std::string("k"), AttemptId(1, 2, 3, 4)));
  EXPECT_EQ(absl::BytesToHexString(ReceiptKey(2, "t")), "04000000000000000274");
  EXPECT_EQ(absl::BytesToHexString(CommitKey(AttemptId(1, 2, 3, 4))),
            "050000000000000001000000000000000200000000000000030000000000000004");
  const std::string bytes = absl::HexStringToBytes("0a01611201741802");
  const absl::StatusOr<HeldLock> lock = DecodeHeldLock({.index = 7, .item = bytes});
  ASSERT_TRUE(lock.ok());
  EXPECT_EQ(lock->attempt + lock->transaction, "at");
  EXPECT_TRUE(lock->writes);
  data::v1::Request request;
  request.mutable_transact_write()->set_principal(1);
  request.mutable_transact_write()->set_request_token("x");
  EXPECT_EQ(absl::BytesToHexString(TransactionId(request)), "74000000000000000178");
}

TEST(TransactionFormatsTest, StreamRecords) {
  EXPECT_EQ(absl::BytesToHexString(StreamRecordKey(9, 256)), "2000000000000000090000000000000100");
  EXPECT_EQ(absl::BytesToHexString(TrimMarkKey(9)), "080000000000000009");
  const StoredChange change{{.stream = 9, .table = 8, .is_archive = true}, 5, 6, "r"};
  const std::string value = EncodeStoredChange(4, change);
  EXPECT_EQ(absl::BytesToHexString(value), "01040506030908010172");
  EXPECT_EQ(DecodeStoredChange(value)->record, "r");
  for (size_t size = 0; size < value.size(); ++size)
    EXPECT_FALSE(DecodeStoredChange(value.substr(0, size)).ok()) << size;
  EffectsWriter effects;
  effects.ChangeRecord(EncodeChangeTarget(change.target), "r");
  EXPECT_EQ(absl::BytesToHexString(effects.Finish(5, 6)), "01050609030908010172");
}

}  // namespace
}  // namespace ringleader
