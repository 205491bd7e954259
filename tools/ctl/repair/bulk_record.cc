#include "ctl/repair/bulk_record.h"

#include <algorithm>
#include <array>

#include "absl/strings/str_cat.h"
#include "client/key_value/open_table.h"
#include "common/base/status.h"
#include "ctl/frame/cluster_facts.h"
#include "ctl/frame/interruption.h"
#include "ctl/transfer/patience.h"

namespace ringleader::ctl {
namespace {

constexpr size_t kKeyPartBytes = 256 << 10;
constexpr std::chrono::seconds kFinishedLifetime = std::chrono::days(7);

constexpr auto kBulkNumbers = std::to_array<std::pair<const char*, uint64_t BulkProgress::*>>(
    {{"began_s", &BulkProgress::began_s},
     {"updated_s", &BulkProgress::updated_s},
     {"running", &BulkProgress::running},
     {"revision", &BulkProgress::revision},
     {"matched", &BulkProgress::matched},
     {"changed", &BulkProgress::changed},
     {"skipped", &BulkProgress::skipped},
     {"failed", &BulkProgress::failed},
     {"unknown", &BulkProgress::unknown},
     {"offset", &BulkProgress::offset},
     {"session", &BulkProgress::session},
     {"wave", &BulkProgress::wave},
     {"sent_s", &BulkProgress::sent_s}});
constexpr auto kBulkTexts = std::to_array<std::pair<const char*, std::string BulkProgress::*>>(
    {{"table", &BulkProgress::table},
     {"change", &BulkProgress::change},
     {"statement", &BulkProgress::statement},
     {"identity", &BulkProgress::identity},
     {"save_path", &BulkProgress::save_path},
     {"round", &BulkProgress::round},
     {"sender", &BulkProgress::sender}});

AttributeValue RecordNumber(uint64_t number) {
  return AttributeValue::Number(model::Decimal(static_cast<int64_t>(number)));
}

std::optional<uint64_t> RecordNumberIn(const Item& item, const char* name) {
  const AttributeValue* const value = item.Find(name);
  int64_t number = 0;
  if (value == nullptr || !value->is_number() || !value->number().ToInt64(&number) || number < 0)
    return std::nullopt;
  return number;
}

// Returns false if the item is damaged, or of a later release.
bool ParseProgress(const Item& item, BulkProgress& progress) {
  bool is_intact = RecordNumberIn(item, "version") == 1;
  for (const auto& [name, member] : kBulkNumbers) {
    const std::optional<uint64_t> number = RecordNumberIn(item, name);
    is_intact &= number.has_value();
    progress.*member = number.value_or(0);
  }
  for (const auto& [name, member] : kBulkTexts) {
    const AttributeValue* const text = item.Find(name);
    const bool is_text = text != nullptr && text->is_string();
    is_intact &= is_text;
    if (is_text) progress.*member = text->string();
  }
  return is_intact && progress.offset + progress.round.size() <= progress.matched &&
         progress.round.find_first_not_of({kWriteUnsent, kWriteOpen, kWriteEnded}) ==
             std::string::npos;
}

absl::Status DamagedRecord(const BulkProgress& progress) {
  return MakeError(
      ErrorKind::kValidation,
      absl::StrCat("the record of the unfinished change is damaged, or of a later ",
                   "release; check the table, and run `", AbandonCommand(progress), "`"));
}

absl::Status AsConflict(const absl::Status& status) {
  if (KindOf(status) != ErrorKind::kConditionFailed) return status;
  return MakeError(ErrorKind::kConflict,
                   "another command has run, continued or abandoned this change meanwhile; see "
                   "`ringctl bulk list`");
}

std::string KeyPartName(const BulkProgress& progress, uint64_t offset) {
  return absl::StrCat(progress.change, "/", progress.session, "/", offset);
}

}  // namespace

std::string AbandonCommand(const BulkProgress& progress) {
  return absl::StrCat("ringctl bulk abandon ", progress.table, " ", progress.change);
}

BulkRecord::BulkRecord(client::Connection& connection, std::string table, std::string change)
    : connection_(connection),
      table_(std::move(table)),
      change_(std::move(change)),
      first_revision_(Random(SystemEntropy()).Next() >> 2 | 1) {}

absl::StatusOr<std::vector<BulkProgress>> BulkRecord::List(client::Connection& connection) {
  std::vector<BulkProgress> all;
  QueryOptions options{.filter = "attribute_exists(#s)", .names = {{"#s", "statement"}}};
  do {
    const absl::StatusOr<QueryPage> page = connection.Scan(kBulkChangesTable, options);
    if (KindOf(page.status()) == ErrorKind::kTableNotFound) break;
    RETURN_IF_ERROR(page.status());
    for (const Item& item : page->items) ParseProgress(item, all.emplace_back());
    options.start_key = page->last_key;
  } while (!options.start_key.empty());
  std::ranges::sort(all, {}, &BulkProgress::began_s);
  return all;
}

Item BulkRecord::KeyOf(const std::string& change) const {
  Item key;
  key.Set("table", AttributeValue::String(table_));
  key.Set("change", AttributeValue::String(change));
  return key;
}

absl::StatusOr<std::optional<BulkProgress>> BulkRecord::Read() {
  const absl::StatusOr<ReadResult> read = connection_.Get(kBulkChangesTable, KeyOf(change_));
  read_revision_ = 0;
  if (KindOf(read.status()) == ErrorKind::kTableNotFound) return std::nullopt;
  RETURN_IF_ERROR(read.status());
  has_table_ = true;
  read_revision_ = RecordNumberIn(read->item, "revision").value_or(0);
  if (read->item.Find("statement") == nullptr) return std::nullopt;
  BulkProgress progress;
  if (!ParseProgress(read->item, progress)) return DamagedRecord(progress);
  return progress;
}

// An attempt whose outcome is unknown may arrive late, and must not replace a newer one.
WriteOptions BulkRecord::IfUnchanged() const {
  WriteOptions options{.condition = "#r >= :first AND #r < :next", .names = {{"#r", "revision"}}};
  options.values.Set(":first", RecordNumber(first_revision_));
  options.values.Set(":next", RecordNumber(revision_));
  if (read_revision_ == 0) {
    options.condition += " OR attribute_not_exists(#r)";
  } else if (read_revision_.has_value()) {
    options.condition += " OR #r = :read";
    options.values.Set(":read", RecordNumber(*read_revision_));
  }
  return options;
}

absl::Status BulkRecord::Put(Item item) {
  const WriteOptions options = IfUnchanged();
  item.Set("version", RecordNumber(1));
  item.Set("revision", RecordNumber(revision_++));
  const absl::Status put = connection_.Put(kBulkChangesTable, item, options).status();
  if (put.ok()) read_revision_.reset();
  return AsConflict(put);
}

absl::Status BulkRecord::Write(BulkProgress progress, bool is_running) {
  static const key_value::TableShape& shape =
      *new key_value::TableShape{"the table of bulk changes",
                                 {KeySchema{{"table"}, {{"change"}}}},
                                 {.expiry_attribute = "expires"}};
  if (!has_table_) {
    RETURN_IF_ERROR(
        key_value::OpenTable(connection_, kBulkChangesTable, shape, /*may_create=*/true).status());
    has_table_ = true;
  }
  progress.running = is_running ? 1 : 0;
  progress.updated_s = static_cast<uint64_t>(ClusterMicros(connection_) / 1'000'000);
  Item item;
  for (const auto& [name, member] : kBulkNumbers) item.Set(name, RecordNumber(progress.*member));
  for (const auto& [name, member] : kBulkTexts)
    item.Set(name, AttributeValue::String(progress.*member));
  return Put(std::move(item));
}

absl::Status BulkRecord::Finish() {
  Item item = KeyOf(change_);
  item.Set("expires", RecordNumber(static_cast<uint64_t>(ClusterMicros(connection_) / 1'000'000 +
                                                         kFinishedLifetime.count())));
  return Put(std::move(item));
}

absl::Status BulkRecord::Remove(bool is_forced) {
  return AsConflict(
      connection_
          .Remove(kBulkChangesTable, KeyOf(change_), is_forced ? WriteOptions() : IfUnchanged())
          .status());
}

absl::Status BulkRecord::StoreKeys(const BulkProgress& progress, records::ScratchFile& keys) {
  for (uint64_t position = 0, offset = 0; position < keys.end();) {
    RETURN_IF_ERROR(Interruption::Check());
    AttributeValue::List part;
    for (const uint64_t end = std::min(keys.end(), position + kKeyPartBytes); position < end;) {
      ASSIGN_OR_RETURN(std::string key, keys.Read(position));
      part.push_back(AttributeValue::Binary(std::move(key)));
    }
    Item item = KeyOf(KeyPartName(progress, offset));
    offset += part.size();
    item.Set("keys", AttributeValue::FromList(std::move(part)));
    RETURN_IF_ERROR(Insist([&] { return connection_.Put(kBulkChangesTable, item).status(); }));
  }
  return absl::OkStatus();
}

absl::Status BulkRecord::LoadKeys(const BulkProgress& progress, records::ScratchFile& keys) {
  if (progress.offset == progress.matched) return absl::OkStatus();
  for (uint64_t offset = 0; offset < progress.matched;) {
    RETURN_IF_ERROR(Interruption::Check());
    absl::StatusOr<ReadResult> read;
    RETURN_IF_ERROR(Insist([&] {
      read = connection_.Get(kBulkChangesTable, KeyOf(KeyPartName(progress, offset)));
      return read.status();
    }));
    const AttributeValue* const part = read->item.Find("keys");
    if (part == nullptr || !part->is_list() || part->list().empty()) return DamagedRecord(progress);
    for (const AttributeValue& key : part->list()) {
      if (!key.is_binary()) return DamagedRecord(progress);
      if (offset++ >= progress.offset) RETURN_IF_ERROR(keys.Append(key.binary()));
    }
  }
  return absl::OkStatus();
}

absl::Status BulkRecord::RemoveKeys() {
  QueryOptions options{.key_condition = "#t = :table AND begins_with(#c, :prefix)",
                       .projection = "#t, #c",
                       .names = {{"#t", "table"}, {"#c", "change"}}};
  options.values.Set(":table", AttributeValue::String(table_));
  options.values.Set(":prefix", AttributeValue::String(change_ + "/"));
  do {
    ASSIGN_OR_RETURN(const QueryPage page, connection_.Query(kBulkChangesTable, options));
    for (const Item& key : page.items)
      RETURN_IF_ERROR(connection_.Remove(kBulkChangesTable, key).status());
    options.start_key = page.last_key;
  } while (!options.start_key.empty());
  return absl::OkStatus();
}

}  // namespace ringleader::ctl
