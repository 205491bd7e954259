#include "client/cache/lease_policy.h"

#include <algorithm>
#include <bit>
#include <utility>

#include "model/codec/key_codec.h"
#include "model/token.h"

namespace ringleader::client {
namespace {

constexpr int kKeyBalanceMax = 16;
constexpr int kTableBalanceMax = 64;
// An unknown key starts with this balance, or with its negative if its table is in debt.
constexpr int kFirstBalance = 3;
// The debt of a key whose lease has not paid. It doubles with each backoff in a row, because the
// collection of a page may change while the page does not.
constexpr int kBackoffDebt = 8;
constexpr uint8_t kBackoffsMax = 4;
constexpr int kEndedLeaseCost = 2;
// A change that an unleased read sees counts twice, so that a marginal key stays unleased.
constexpr int kSeenChangeCost = 2 * kEndedLeaseCost;

uint64_t PolicyHash(absl::string_view key) { return model::Xxh64(key, 0); }
uint32_t PolicyTag(uint64_t hash) { return static_cast<uint32_t>(hash >> 32) | 1; }

}  // namespace

LeasePolicy::LeasePolicy(uint64_t cache_bytes)
    : records_(std::bit_floor(std::clamp<uint64_t>(cache_bytes / 1024, 1024, 65536))) {
  table_balances_.fill(kTableBalanceMax);
}

size_t LeasePolicy::TableOf(absl::string_view key) { return model::TableInKey(key) % kTables; }

std::optional<Uncached> LeasePolicy::Objection(absl::string_view key, bool is_page) const {
  const uint64_t hash = PolicyHash(key);
  const Record& record = records_[hash & (records_.size() - 1)];
  const bool is_known = record.tag == PolicyTag(hash);
  if (is_known && record.is_too_large) return Uncached::kTooLarge;
  // In a table that is in debt, a key must have earned more than its first balance.
  const int needed = table_balances_[TableOf(key)] < 0 ? kFirstBalance + 1 : 0;
  if ((is_known ? record.balance : 0) < needed) return Uncached::kOftenWritten;
  if (is_page && !is_known) return Uncached::kRarelyRead;
  return std::nullopt;
}

LeasePolicy::Record& LeasePolicy::RecordOf(absl::string_view key) {
  const uint64_t hash = PolicyHash(key);
  Record& record = records_[hash & (records_.size() - 1)];
  if (record.tag != PolicyTag(hash)) {
    const int balance = table_balances_[TableOf(key)] < 0 ? -kFirstBalance : kFirstBalance;
    record = {.tag = PolicyTag(hash), .balance = static_cast<int16_t>(balance)};
  }
  return record;
}

// A key in backoff does not count for its table. Otherwise one hot counter would keep it in debt.
void LeasePolicy::Book(absl::string_view key, Record& record, int amount, int credited) {
  int& table = table_balances_[TableOf(key)];
  if (record.backoffs == 0)
    table = std::clamp(table + amount - credited, -kTableBalanceMax, kTableBalanceMax);
  record.balance = static_cast<int16_t>(std::min(record.balance + amount, kKeyBalanceMax));
}

void LeasePolicy::ReadUnleased(absl::string_view key, uint64_t version, bool is_too_large) {
  Record& record = RecordOf(key);
  record.is_too_large = is_too_large;
  const uint32_t before = std::exchange(record.version, static_cast<uint32_t>(version << 1 | 1));
  if (before == 0) return;
  if (before == record.version) return Book(key, record, 1);
  if (record.balance > -kBackoffDebt) return Book(key, record, -kSeenChangeCost);
  record.backoffs = std::max<uint8_t>(record.backoffs, 1);
}

void LeasePolicy::Invalidated(absl::string_view key, int hits) {
  Record& record = RecordOf(key);
  record.version = 0;
  Book(key, record, hits - kEndedLeaseCost, /*credited=*/hits);
  if (record.balance >= kBackoffDebt) record.backoffs = 0;
  if (record.balance >= 0) return;
  record.balance = static_cast<int16_t>(-(kBackoffDebt << record.backoffs));
  if (record.backoffs < kBackoffsMax) ++record.backoffs;
}

void LeasePolicy::CreditTable(absl::string_view key, uint32_t hits) {
  int& table = table_balances_[TableOf(key)];
  table = static_cast<int>(std::min<int64_t>(int64_t{table} + hits, kTableBalanceMax));
}

void LeasePolicy::Want(absl::string_view key) { RecordOf(key).balance = kKeyBalanceMax; }

}  // namespace ringleader::client
