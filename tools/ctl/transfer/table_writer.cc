#include "ctl/transfer/table_writer.h"

#include <iostream>
#include <optional>

#include "absl/strings/str_cat.h"
#include "client/protocol/table_description.h"
#include "ctl/frame/item_text.h"
#include "ctl/frame/output.h"
#include "ctl/transfer/bucket_records.h"

namespace ringleader::ctl {

absl::StatusOr<TableDescription> CreateUnlessPresent(Client& client, const std::string& name,
                                                     const KeySchema& key,
                                                     const TableOptions& options) {
  absl::StatusOr<TableDescription> created = client.CreateTableWithOptions(name, key, options);
  if (KindOf(created.status()) != ErrorKind::kTableExists) return created;
  ASSIGN_OR_RETURN(TableDescription existing, client.DescribeTable(name));
  if (existing.key == key) return existing;
  return MakeError(ErrorKind::kValidation,
                   absl::StrCat("table ", name, " exists and has another key"));
}

// Asks the metadata leader only if the map lacks the table, so that an import also works while the
// coordinators have no leader.
absl::StatusOr<model::TableSchema> TableWriter::FindSchema() {
  std::optional<model::TableSchema> schema;
  const auto has_table = [this, &schema](const client::ClusterMap& map) {
    if (const client::MapTable* table = map.FindTable(table_))
      schema = client::SchemaOf(table->description);
    return schema.has_value();
  };
  connection_.RunAndWait([&has_table](client::RequestSender& router) { has_table(router.map()); });
  if (schema.has_value()) return schema_ = *schema;
  const absl::Status found = connection_.DescribeTable(table_).status();
  if (KindOf(found) == ErrorKind::kTableNotFound) {
    return MakeError(ErrorKind::kTableNotFound,
                     absl::StrCat(found.message(),
                                  ". Nothing was imported; create the table first with `ringctl "
                                  "table create`, or add --create --key NAME"));
  }
  if (!found.ok()) return found;
  connection_.AwaitMapWhere(
      std::chrono::milliseconds(context_.timeout_ms),
      [table = table_](const client::ClusterMap& map) { return map.FindTable(table) != nullptr; });
  connection_.RunAndWait([&has_table](client::RequestSender& router) { has_table(router.map()); });
  if (schema.has_value()) return schema_ = *schema;
  return MakeError(ErrorKind::kUnavailable, "the cluster map does not show the table yet");
}

void TableWriter::Write(const DataFile& file, records::ReadBytes input,
                        records::ReadOptions options) {
  const std::string name = file.path == "-" ? "standard input" : file.path;
  const auto seen = [this] {
    return counts_.written + counts_.deleted + counts_.broken + counts_.failed;
  };
  const uint64_t seen_before = seen();
  options.requires_records &= file.items != 0 && !file.is_page;
  const bool expects_records = options.requires_records;
  options.has_next_page = file.has_next_page;
  options.warn = [&](uint64_t line, absl::string_view message) {
    context_.Report("warning", absl::StrCat(name, ":", line, ": warning: ", message));
  };
  const auto write = [this](const model::Item& item, bool deletes, Callback<WriteResult> done) {
    auto named = [this, reply = std::move(done)](absl::StatusOr<WriteResult> result) mutable {
      if (!result.ok()) result = NamingTable(result.status(), table_);
      reply(std::move(result));
    };
    if (deletes) return connection_.RemoveAsync(table_, item, {}, std::move(named));
    connection_.PutAsync(table_, item, {}, std::move(named));
  };
  ImportOptions importing{
      name, parallel_, write,
      [this](absl::string_view message) { context_.Report("import", message); },
      [this](const ImportCounts& so_far) { bar_.Show(so_far.written, bytes_read_); }};
  importing.schema = schema_;
  importing.patience = patience_;
  importing.on_waiting = [this](const absl::Status& cause) {
    context_.Warn(absl::StrCat("writes are failing, and are repeated for up to ",
                               patience_ / std::chrono::seconds(1), " s: ", cause.message()));
  };
  importing.on_written = std::bind_front(&DistinctKeys::Add, &written_keys_);
  const auto reader = OpenRecordsFor(schema_, std::move(input), std::move(options));
  absl::Status status = reader.ok() ? ImportRecords(**reader, importing, counts_) : reader.status();
  status.Update(file.CheckCount(seen() - seen_before));
  if (status.ok() && seen() == seen_before && expects_records)
    context_.Warn(name + " is empty, so nothing was imported from it");
  if (status.ok()) return;
  ++unread_files_;
  context_.Report("import", absl::StrCat(name, ": ", status.message()));
}

absl::Status TableWriter::Finish() {
  bar_.End();
  std::string summary = absl::StrCat(counts_.written, " items written, ", counts_.broken,
                                     " broken lines, ", counts_.failed, " failed writes");
  if (const auto keys = written_keys_.Count(); keys.value_or(counts_.written) < counts_.written)
    absl::StrAppend(&summary, ", only ", *keys, " distinct keys");
  if (counts_.deleted > 0) absl::StrAppend(&summary, ", ", counts_.deleted, " items deleted");
  if (unread_files_ > 0)
    absl::StrAppend(&summary, ", ", unread_files_, " files not read to their end");
  const uint64_t problems = counts_.broken + counts_.failed + unread_files_;
  if (problems > 0 && problems == counts_.failed_transiently) {
    return MakeError(counts_.transient_kind,
                     summary +
                         ". Check `ringctl health` and the table's capacity, and import the file "
                         "again; repeating a line is harmless");
  }
  if (problems > 0) {
    return MakeError(
        ErrorKind::kValidation,
        summary +
            ". Correct what is listed above and import it again; repeating a line is harmless");
  }
  Print(summary + "\n");
  return absl::OkStatus();
}

}  // namespace ringleader::ctl
