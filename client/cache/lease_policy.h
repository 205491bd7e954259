// LeasePolicy decides whether a lease on an item or page is likely to pay for itself.
//
// A key has a balance. A hit earns 1, and a lease that a write ends has a cost, for its
// messages and for the delayed write. A key with a negative balance is read without a
// lease. Those reads show whether the result changes, so the balance recovers without a trial
// lease. Each table has a balance too, which decides for its unknown keys. It earns each hit at
// once, because the leases that end first are the worst ones.
//
// Keys are kept as hashes in a table of fixed size. A collision costs only speed.
//
// Not thread-safe.
#ifndef RINGLEADER_CLIENT_CACHE_LEASE_POLICY_H_
#define RINGLEADER_CLIENT_CACHE_LEASE_POLICY_H_

#include <array>
#include <cstdint>
#include <optional>
#include <vector>

#include "absl/strings/string_view.h"
#include "client/cache/uncached.h"

namespace ringleader::client {

class LeasePolicy {
 public:
  // The table grows with the size of the cache, from 12 KiB to 768 KiB.
  explicit LeasePolicy(uint64_t cache_bytes);

  // Returns why a miss should not ask for a lease. A page is first read without one, so that a
  // query that is never repeated costs nothing.
  std::optional<Uncached> Objection(absl::string_view key, bool is_page) const;

  // Records a read without a lease. `version` differs if the result does.
  void ReadUnleased(absl::string_view key, uint64_t version, bool is_too_large);
  // Records that a write has ended a lease after so many hits.
  void Invalidated(absl::string_view key, int hits);
  // Credits the key's table with hits, of any of its leases.
  void CreditTable(absl::string_view key, uint32_t hits);
  // Makes the next miss of the key ask for a lease.
  void Want(absl::string_view key);

 private:
  struct Record {
    uint32_t tag = 0;      // 0: unused
    uint32_t version = 0;  // 0: unknown
    int16_t balance = 0;
    uint8_t backoffs = 0;  // in a row
    bool is_too_large = false;
  };
  static constexpr size_t kTables = 256;

  static size_t TableOf(absl::string_view key);
  Record& RecordOf(absl::string_view key);
  void Book(absl::string_view key, Record& record, int amount, int credited = 0);

  std::vector<Record> records_;
  std::array<int, kTables> table_balances_{};
};

}  // namespace ringleader::client

#endif  // RINGLEADER_CLIENT_CACHE_LEASE_POLICY_H_
