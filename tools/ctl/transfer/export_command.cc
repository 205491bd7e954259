#include "ctl/transfer/export_command.h"

#include <algorithm>
#include <iostream>
#include <map>
#include <memory>
#include <optional>
#include <utility>

#include "absl/strings/str_cat.h"
#include "client/calls/errors.h"
#include "client/protocol/table_description.h"
#include "client/routing/reads/paged_scan.h"
#include "common/base/status.h"
#include "ctl/frame/interruption.h"
#include "ctl/frame/item_text.h"
#include "ctl/frame/progress_bar.h"
#include "ctl/transfer/export.h"
#include "ctl/transfer/export_file.h"
#include "ctl/transfer/snapshot_reader.h"
#include "jobs/snapshot/page_merger.h"
#include "model/codec/key_codec.h"
#include "model/item_codec.h"
#include "model/large_items.h"

namespace ringleader::ctl {
namespace {

constexpr size_t kExportBatchBytes = 256 << 10;
constexpr const char* kEventualHint =
    "; --eventual saves every item that can be read, but not as of one moment";

const std::map<std::string, ExportFormat> kExportFormats = {
    {"json", ExportFormat::kJson},
    {"dynamodb-json", ExportFormat::kDynamoDbJson},
    {"dynamodb-export", ExportFormat::kDynamoDbExport},
    {"csv", ExportFormat::kCsv}};

struct ExportArguments {
  std::string table;
  std::string file = "-";
  std::string format;
  bool is_dynamodb_json = false;
  bool is_eventual = false;
};

std::vector<records::ExportColumn> KeyColumnsOf(const model::KeySchema& key) {
  std::vector<records::ExportColumn> columns = {{key.partition.name, key.partition.type}};
  if (key.sort.has_value()) columns.push_back({key.sort->name, key.sort->type});
  return columns;
}

// One run of the command.
class TableExport {
 public:
  TableExport(const Context& context, client::Connection& connection,
              const ExportArguments& arguments, ExportFormat format)
      : context_(context), connection_(connection), arguments_(arguments), format_(format) {}

  absl::Status Run() {
    const absl::Status read = arguments_.is_eventual ? Scan() : ReadOneMoment();
    bar_.End();
    RETURN_IF_ERROR(read);
    RETURN_IF_ERROR(file_->End());
    std::cerr << items_ << " items exported\n";
    return absl::OkStatus();
  }

 private:
  absl::Status Open(const model::TableSchema& schema) {
    file_.emplace(PosixFileSystem(), arguments_.file, format_, KeyColumnsOf(schema.key));
    return file_->Write({});
  }

  absl::Status Write(const std::vector<model::Item>& items) {
    items_ += items.size();
    if (!file_->is_stdout()) bar_.Show(items_, items_ << 10);
    return file_->Write(items);
  }

  // A cluster that cannot take a snapshot may still serve reads, as when its disks are full.
  absl::Status ReadOneMoment() {
    SnapshotReader reader(
        [this](absl::string_view method, const SnapshotReader::Request& request) {
          return connection_.Administer<coordinator::v1::BackupResponse>(method, request);
        },
        arguments_.table);
    const absl::StatusOr<coordinator::v1::Snapshot> begun = reader.Begin();
    if (begun.ok()) return ReadSnapshot(reader, begun->parts(0));
    const absl::Status& refusal = begun.status();
    if (KindOf(refusal) == ErrorKind::kNotFound)
      return MakeError(ErrorKind::kTableNotFound, refusal.message());
    if (KindOf(refusal) != ErrorKind::kUnavailable) return refusal;
    std::cerr << "no snapshot is possible, so the table is scanned twice: " << refusal.message()
              << "\n";
    return Scan();
  }

  absl::Status ReadSnapshot(SnapshotReader& reader, const coordinator::v1::Snapshot::Part& part) {
    RETURN_IF_ERROR(Open(client::SchemaOf(part.table())));
    std::vector<model::Item> batch;
    size_t batch_bytes = 0;
    absl::Status status = reader.Read(part, [&](const std::string& encoded) {
      ASSIGN_OR_RETURN(batch.emplace_back(), model::DecodeItem(encoded));
      if ((batch_bytes += encoded.size()) < kExportBatchBytes) return absl::OkStatus();
      batch_bytes = 0;
      return Write(std::exchange(batch, {}));
    });
    if (status.ok()) status = Write(batch);
    if (status.ok()) return status;
    const bool may_scan = KindOf(status) == ErrorKind::kUnavailable;
    return MakeError(KindOf(status), absl::StrCat(status.message(), "; ", file_->Outcome(),
                                                  may_scan ? kEventualHint : ""));
  }

  // It needs no metadata leader, and only the right to scan the table.
  absl::StatusOr<model::TableSchema> FindSchema() {
    const std::string& table = arguments_.table;
    std::optional<model::TableSchema> schema;
    const auto look = [&table, &schema](client::RequestSender& router) {
      if (const client::MapTable* found = router.map().FindTable(table)) schema = found->schema;
    };
    connection_.RunAndWait(look);
    if (!schema.has_value()) {
      RETURN_IF_ERROR(NamingTable(connection_.Scan(table, {.limit = 1}).status(), table));
      connection_.AwaitMapWhere(
          std::chrono::milliseconds(context_.timeout_ms),
          [table](const client::ClusterMap& map) { return map.FindTable(table) != nullptr; });
      connection_.RunAndWait(look);
    }
    if (schema.has_value()) return *std::move(schema);
    return MakeError(ErrorKind::kUnavailable, "the cluster map does not show the table yet");
  }

  // Adds the page's items to `digest_`, so two scans with equal items add the same.
  absl::Status ReadPage(const model::TableSchema& schema, client::PagedScan scan,
                        PartitionPage& page) {
    RETURN_IF_ERROR(Interruption::Check());
    data::v1::Request request = scan.Next();
    request.clear_unmetered();
    request.mutable_route()->set_partition(page.partition);
    if (arguments_.is_eventual)
      request.mutable_scan()->set_consistency(data::v1::CONSISTENCY_EVENTUAL);
    data::v1::Response response = std::move(connection_.ExecuteAndWait({request}).front());
    RETURN_IF_ERROR(client::StatusOfResponse(response));
    for (const std::string& item : scan.Take(std::move(response))) {
      ASSIGN_OR_RETURN(page.items.emplace_back(), model::DecodeItem(item));
      digest_ += model::Xxh64(item, /*seed=*/0);
    }
    if (scan.is_done) return absl::OkStatus();
    ASSIGN_OR_RETURN(const std::string position, snapshot::PositionOf(schema, scan.after));
    page.next = {model::TokenInKey(position), scan.after};
    return absl::OkStatus();
  }

  // Without --eventual, the scan counts only if a second one finds the same items.
  absl::Status Scan() {
    ASSIGN_OR_RETURN(const model::TableSchema schema, FindSchema());
    RETURN_IF_ERROR(Open(schema));
    ExportOptions options;
    options.timeout = std::chrono::milliseconds(context_.timeout_ms);
    options.brief_timeout = std::min(options.brief_timeout, options.timeout);
    size_t partitions = 0;
    const ScanPartition scan = [&](const ScanPosition& from, std::chrono::milliseconds timeout) {
      PartitionPage page;
      connection_.RunAndWait([&](client::RequestSender& router) {
        const coordinator::v1::Partition& partition = *router.map().FindByToken(from.token);
        page = {partition.id(), partition.last_token()};
        partitions = router.map().partitions().size();
      });
      page.status = ReadPage(schema,
                             {.table = schema.id,
                              .after = from.after,
                              .timeout_ms = static_cast<uint32_t>(timeout.count())},
                             page);
      return page;
    };
    ExportResult result = ExportTable(options, scan, std::bind_front(&TableExport::Write, this));
    const uint64_t first_digest = std::exchange(digest_, 0);
    const bool verifies = !arguments_.is_eventual && result.status.ok() && result.missing.empty();
    if (verifies) {
      result = ExportTable(options, scan,
                           [](const std::vector<model::Item>&) { return absl::OkStatus(); });
    }
    if (!result.status.ok()) {
      const absl::Status named = NamingTable(result.status, arguments_.table);
      return MakeError(KindOf(named),
                       absl::StrCat(named.message(), "; ", file_->EndIncomplete(items_)));
    }
    if (!result.missing.empty()) {
      return MakeError(
          ErrorKind::kUnavailable,
          absl::StrCat(MissingText(result, partitions), "\n", file_->EndIncomplete(items_),
                       "; `ringctl health` lists the problems"));
    }
    if (!verifies || first_digest == digest_) return absl::OkStatus();
    return MakeError(ErrorKind::kConflict,
                     absl::StrCat("the table was written to during an export without a snapshot; ",
                                  file_->Outcome(), kEventualHint));
  }

  const Context& context_;
  client::Connection& connection_;
  const ExportArguments& arguments_;
  const ExportFormat format_;
  std::optional<ExportFile> file_;
  ProgressBar bar_;
  uint64_t items_ = 0;
  uint64_t digest_ = 0;
};

absl::Status RunExport(const Context& context, const ExportArguments& arguments) {
  std::optional<ExportFormat> given;
  if (!arguments.format.empty()) given = kExportFormats.at(arguments.format);
  if (arguments.is_dynamodb_json) given = ExportFormat::kDynamoDbJson;
  ASSIGN_OR_RETURN(const ExportFormat format, FormatOfExport(arguments.file, given));
  if (model::IsReservedTable(arguments.table))
    return MakeError(ErrorKind::kValidation, model::kTableIsReserved);
  ASSIGN_OR_RETURN(const auto connection, context.ConnectToData());
  const Interruption interruption;
  return TableExport(context, *connection, arguments, format).Run();
}

}  // namespace

void AddExportCommand(CLI::App& app, Context& context) {
  CLI::App* exporting = app.add_subcommand(
      "export", "Export all items of a table as of one moment, while writes go on");
  auto out = std::make_shared<ExportArguments>();
  exporting->add_option("table", out->table, "The table's name")->required();
  exporting->add_option("file", out->file,
                        "The file to write, with gzip if it ends in .gz; - (the default) is "
                        "standard output");
  CLI::Option* format = exporting
                            ->add_option("--format", out->format,
                                         "json, dynamodb-json, dynamodb-export or csv; by default "
                                         "csv for a file that ends in .csv, and otherwise json")
                            ->check(CLI::IsMember(kExportFormats));
  exporting->add_flag("--dynamodb-json", out->is_dynamodb_json, "Write items as DynamoDB JSON")
      ->excludes(format);
  exporting->add_flag(
      "--eventual", out->is_eventual,
      "Scan any replicas, also without a quorum. The items are not of one moment. "
      "If a partition is unavailable, the others are exported and the exit code is 1");
  exporting->callback(
      [&context, out] { context.run = [&context, out] { return RunExport(context, *out); }; });
}

}  // namespace ringleader::ctl
