#include "node/execution/stamps.h"

#include <algorithm>
#include <optional>
#include <tuple>
#include <utility>

#include "common/base/status.h"
#include "common/probes/mutants.h"
#include "model/item_codec.h"
#include "node/execution/reads.h"
#include "node/storage/key_numbers.h"
#include "node/storage/leveldb_slice.h"
#include "node/storage/stream_records.h"

namespace ringleader {
namespace {

using data::v1::Stamp;

// The key space and the id.
constexpr size_t kKeyIdBytes = 1 + kKeyNumberBytes;
constexpr uint64_t kScannedKeyBytesMin = 256;

Stamp LowestStamp() {
  Stamp stamp;
  stamp.set_time_us(1);
  stamp.set_written_us(1);
  return stamp;
}

bool Outranks(const Stamp& a, const Stamp& b) {
  return std::make_tuple(a.time_us(), a.region(), a.expired()) >
         std::make_tuple(b.time_us(), b.region(), b.expired());
}

absl::StatusOr<Stamp> ParseStamp(absl::string_view bytes) {
  Stamp stamp;
  if (stamp.ParseFromArray(bytes.data(), static_cast<int>(bytes.size()))) return stamp;
  return absl::DataLossError("malformed stamp");
}

absl::StatusOr<std::optional<Stamp>> CurrentStamp(const TableInfo& table, const std::string& key,
                                                  const ReadCurrent& current) {
  ASSIGN_OR_RETURN(const std::optional<std::string> bytes,
                   current(KeyUnder(table.replication.id, key)));
  if (!bytes.has_value()) return std::optional<Stamp>();
  ASSIGN_OR_RETURN(Stamp stamp, ParseStamp(*bytes));
  return std::optional(std::move(stamp));
}

void AddStamp(const TableInfo& table, const Stamp& stamp, Evaluation& evaluation) {
  std::string key = KeyUnder(table.replication.id, evaluation.key());
  evaluation.mutations.push_back({.key = std::move(key), .value = stamp.SerializeAsString()});
}

absl::Status StampChange(const TableInfo& table, int64_t now_us, bool is_expiry,
                         const ReadCurrent& current, Evaluation& evaluation) {
  const ReplicationInfo& replication = table.replication;
  ASSIGN_OR_RETURN(const std::optional<Stamp> before,
                   CurrentStamp(table, evaluation.key(), current));
  data::v1::ChangeRecord record;
  Stamp& stamp = *record.mutable_stamp() = before.value_or(LowestStamp());
  // A forgotten tombstone was at most as high as `complete_through_us`.
  const int64_t seen_us = std::max(stamp.time_us(), replication.complete_through_us);
  stamp.set_written_us(MUTANT("stamps-by-clock") ? now_us : std::max(now_us, seen_us + 1));
  stamp.set_expired(is_expiry);
  if (!is_expiry || MUTANT("expiry-is-newest")) {
    stamp.set_time_us(stamp.written_us());
    stamp.set_region(replication.region);
  }
  const std::optional<std::string>& item = evaluation.mutations.front().value;
  stamp.set_deleted(!item.has_value());
  if (item.has_value()) {
    record.set_new_item(*item);
  } else {
    ASSIGN_OR_RETURN(*record.mutable_key(), KeyAttributesIn(evaluation.key(), table));
  }
  AddStamp(table, stamp, evaluation);
  evaluation.mutations.push_back({Mutation::Kind::kChangeRecord,
                                  EncodeChangeTarget({replication.id, table.record.id}),
                                  record.SerializeAsString()});
  return absl::OkStatus();
}

// Only the table's key is checked, because the other region may not have this one's indexes yet.
absl::StatusOr<std::string> KeyOfReplicated(const data::v1::Request& request,
                                            const TableInfo& table,
                                            const model::TokenRange& range) {
  const bool is_plain = request.has_put() || request.has_delete_();
  if (!is_plain || request.stamp().deleted() != request.has_delete_())
    return absl::InvalidArgumentError("a stamp belongs to a put or a delete");
  if (request.has_delete_()) return ItemKeyOf(request.delete_().key(), table, range);
  ASSIGN_OR_RETURN(const model::Item item, model::DecodeItem(request.put().item()));
  model::Item key;
  for (const auto& [name, value] : item) {
    if (table.schema.key.Contains(name)) key.Set(name, value);
  }
  return ItemKeyOf(model::EncodeItem(key), table, range);
}

// Walks over the items and the stamps of one partition together, in the order of their keys.
class StampedCursor {
 public:
  StampedCursor(const TableInfo& table, const model::TokenRange& range, const std::string& after,
                Store& store)
      : table_(table),
        items_{model::TableRange(table.record.id, range), store.NewIterator(false)},
        stamps_{model::TableRange(table.replication.id, range), store.NewIterator(false)} {
    items_.iterator->Seek(after.empty() ? items_.keys.start : after + '\0');
    stamps_.iterator->Seek(after.empty() ? stamps_.keys.start
                                         : KeyUnder(table.replication.id, after) + '\0');
  }

  bool is_valid() const { return items_.is_valid() || stamps_.is_valid(); }

  // Returns the next record without its key, and sets `key` to its item's storage key.
  absl::StatusOr<data::v1::ChangeRecord> Take(std::string& key) {
    const bool has_item =
        items_.is_valid() && (!stamps_.is_valid() || items_.rest() <= stamps_.rest());
    const bool has_stamp = stamps_.is_valid() && (!has_item || items_.rest() == stamps_.rest());
    key = KeyUnder(table_.record.id, ViewOf((has_item ? items_ : stamps_).iterator->key()));
    data::v1::ChangeRecord record;
    *record.mutable_stamp() = LowestStamp();
    if (has_item) {
      ASSIGN_OR_RETURN(const StoredItem stored, DecodeStoredItem(ViewOf(items_.iterator->value())));
      record.set_new_item(stored.item.data(), stored.item.size());
      items_.iterator->Next();
    }
    if (has_stamp) {
      ASSIGN_OR_RETURN(*record.mutable_stamp(),
                       DecodeStoredStamp(ViewOf(stamps_.iterator->value())));
      stamps_.iterator->Next();
    }
    if (record.stamp().deleted() != has_item) return record;
    return absl::DataLossError("a stamp does not match its item");
  }

  absl::Status Check(Store& store) const {
    RETURN_IF_ERROR(store.CheckIterator(*items_.iterator));
    return store.CheckIterator(*stamps_.iterator);
  }

 private:
  struct Side {
    model::KeyRange keys;
    std::unique_ptr<leveldb::Iterator> iterator;

    bool is_valid() const { return iterator->Valid() && keys.Contains(ViewOf(iterator->key())); }
    absl::string_view rest() const { return ViewOf(iterator->key()).substr(kKeyIdBytes); }
  };

  const TableInfo& table_;
  Side items_;
  Side stamps_;
};

}  // namespace

std::string KeyUnder(uint64_t id, absl::string_view key) {
  std::string moved = NumberedKey(key.front(), id);
  moved.append(key.data() + kKeyIdBytes, key.size() - kKeyIdBytes);
  return moved;
}

absl::StatusOr<Stamp> DecodeStoredStamp(absl::string_view value) {
  ASSIGN_OR_RETURN(const StoredItem stored, DecodeStoredItem(value));
  return ParseStamp(stored.item);
}

absl::StatusOr<bool> IsForeignAfter(int64_t time_us, absl::string_view key, const TableInfo& table,
                                    Store& store) {
  const absl::StatusOr<std::string> value = store.Get(KeyUnder(table.replication.id, key));
  if (absl::IsNotFound(value.status())) return false;
  RETURN_IF_ERROR(value.status());
  ASSIGN_OR_RETURN(const Stamp stamp, DecodeStoredStamp(*value));
  return stamp.region() != table.replication.region && stamp.written_us() > time_us;
}

absl::Status StampRequest(const data::v1::Request& request, const TableInfo& table, int64_t now_us,
                          bool is_expiry, const ReadCurrent& current, Evaluation& evaluation) {
  if (evaluation.mutations.empty() || request.has_check()) return absl::OkStatus();
  // An update that does not create a missing item has no version to replicate.
  if (request.has_update() && !evaluation.mutations.front().value.has_value())
    return absl::OkStatus();
  if (evaluation.kind != Evaluation::Kind::kEffect && MUTANT("unchanged-is-unstamped"))
    return absl::OkStatus();
  if (!table.replication.takes_writes && !MUTANT("leaver-takes-writes")) {
    evaluation = {.response = ErrorResponse(data::v1::ERROR_TABLE_IN_USE,
                                            "This replica of the table is being removed")};
    return absl::OkStatus();
  }
  evaluation.kind = Evaluation::Kind::kEffect;
  return StampChange(table, now_us, is_expiry, current, evaluation);
}

absl::Status StampCommit(const TableInfo& table, int64_t now_us, const ReadCurrent& current,
                         Evaluation& evaluation) {
  return StampChange(table, now_us, /*is_expiry=*/false, current, evaluation);
}

absl::StatusOr<Evaluation> EvaluateReplicated(const data::v1::Request& request,
                                              const TableInfo& table,
                                              const model::TokenRange& range,
                                              const ReadCurrent& current) {
  const absl::StatusOr<std::string> key =
      table.replication.id == 0 ? absl::InvalidArgumentError("the table is not global")
                                : KeyOfReplicated(request, table, range);
  if (!key.ok()) return Evaluation{.response = StatusResponse(key.status())};
  ASSIGN_OR_RETURN(std::optional<Stamp> before, CurrentStamp(table, *key, current));
  if (!before.has_value()) {
    ASSIGN_OR_RETURN(const std::optional<std::string> item, current(*key));
    if (item.has_value()) before = LowestStamp();
  }
  // A version that every region has had is missing here only because it was deleted.
  const bool wins = before.has_value()
                        ? Outranks(request.stamp(), *before)
                        : request.stamp().written_us() > table.replication.complete_through_us;
  if (!wins) return Evaluation{.kind = Evaluation::Kind::kNothing, .unchanged_key = *key};
  std::optional<std::string> after;
  if (request.has_put()) after = request.put().item();
  ASSIGN_OR_RETURN(Evaluation evaluation, EvaluateCommit(*key, std::move(after), table, current));
  AddStamp(table, request.stamp(), evaluation);
  return evaluation;
}

absl::StatusOr<data::v1::Response> ScanStamped(const data::v1::Scan& scan, const TableInfo& table,
                                               const model::TokenRange& range, Store& store) {
  if (table.replication.id == 0 || scan.stamped().replication() != table.replication.id)
    return ErrorResponse(data::v1::ERROR_UNAVAILABLE, "the table has another replication here");
  absl::StatusOr<std::string> after = std::string();
  if (!scan.exclusive_start_key().empty())
    after = ItemKeyOf(scan.exclusive_start_key(), table, range);
  if (!after.ok()) return StatusResponse(after.status());
  data::v1::Response response;
  data::v1::Page& page = *response.mutable_page();
  const std::string& region = scan.stamped().region();
  StampedCursor cursor(table, range, *after, store);
  for (std::string key; cursor.is_valid() && page.last_evaluated_key().empty();) {
    ASSIGN_OR_RETURN(data::v1::ChangeRecord record, cursor.Take(key));
    page.set_scanned_count(page.scanned_count() + 1);
    page.set_scanned_bytes(page.scanned_bytes() +
                           std::max<uint64_t>(record.new_item().size(), kScannedKeyBytesMin));
    if (region.empty() || record.stamp().region() == region || record.stamp().expired()) {
      if (record.stamp().deleted()) {
        ASSIGN_OR_RETURN(*record.mutable_key(), KeyAttributesIn(key, table));
      }
      page.add_items(record.SerializeAsString());
    }
    if (page.scanned_count() == scan.limit() || page.scanned_bytes() >= kPageBytesMax) {
      ASSIGN_OR_RETURN(*page.mutable_last_evaluated_key(), KeyAttributesIn(key, table));
    }
  }
  RETURN_IF_ERROR(cursor.Check(store));
  return response;
}

}  // namespace ringleader
