// ringctl import and export.
#include "ctl/transfer/transfer.h"

#include <algorithm>
#include <iostream>
#include <map>
#include <memory>

#include "absl/strings/str_cat.h"
#include "client/routing/scan.h"
#include "common/base/status.h"
#include "ctl/frame/context.h"
#include "ctl/frame/hints.h"
#include "ctl/frame/item_text.h"
#include "ctl/transfer/export.h"
#include "ctl/transfer/export_file.h"
#include "ctl/transfer/import_create.h"
#include "ctl/transfer/import_files.h"
#include "ctl/transfer/table_dumps.h"
#include "ctl/transfer/table_writer.h"

namespace ringleader::ctl {
namespace {

const std::map<std::string, records::Notation> kNotations = {
    {"auto", records::Notation::kAuto},
    {"plain", records::Notation::kPlain},
    {"dynamodb", records::Notation::kDynamoDb}};
const std::map<std::string, ExportFormat> kExportFormats = {
    {"json", ExportFormat::kJson},
    {"dynamodb-json", ExportFormat::kDynamoDbJson},
    {"dynamodb-export", ExportFormat::kDynamoDbExport},
    {"csv", ExportFormat::kCsv}};

struct ImportArguments {
  std::string table;
  std::vector<std::string> paths = {"-"};
  uint32_t parallel = 4096;
  std::string notation = "auto";
  std::vector<std::string> types;
  records::ReadOptions options = {.requires_records = true, .reports_duplicates = true};
  std::string delimiter;
  bool creates = false;
  std::string key;
  std::string sort;
};

struct ExportArguments {
  std::string table;
  std::string file = "-";
  std::string format = "json";
  bool is_dynamodb_json = false;
  bool is_eventual = false;
};

absl::Status RunImport(const Context& context, const ImportArguments& arguments) {
  records::ReadOptions options = arguments.options;
  options.notation = kNotations.at(arguments.notation);
  if (options.table.empty()) options.table = arguments.table;
  const std::string delimiter = arguments.delimiter == "tab" ? "\t" : arguments.delimiter;
  if (delimiter.size() > 1)
    return MakeError(ErrorKind::kValidation, "--delimiter takes one character, or `tab`");
  if (!delimiter.empty()) options.csv_delimiter = delimiter[0];
  for (const std::string& text : arguments.types) {
    const size_t colon = text.rfind(':');
    if (colon == std::string::npos ||
        !model::TypeFromName(text.substr(colon + 1),
                             &options.column_types[text.substr(0, colon)])) {
      return MakeError(
          ErrorKind::kValidation,
          absl::StrCat("'", text, "' is not a valid --type: write column:type, such as price:N"));
    }
    options.expected_columns.push_back(text.substr(0, colon));
  }
  ASSIGN_OR_RETURN(ImportInputs inputs, FilesToImport(arguments.paths));
  RETURN_IF_ERROR(SelectDumpedPages(options.table, inputs.files));
  const std::vector<DataFile>& files = inputs.files;
  uint64_t bytes_total = 0;
  for (const DataFile& file : files) bytes_total += FileBytes(file.path);
  ASSIGN_OR_RETURN(const auto connection, context.ConnectToData());
  TableWriter writer(context, *connection, arguments.table, arguments.parallel, bytes_total);
  for (const std::string& warning : inputs.warnings)
    writer.Report("warning", "warning: " + warning);
  const auto open = [&writer](const DataFile& file) {
    return ReadFileBytes(file.path, writer.bytes_read());
  };
  records::ReadBytes first;
  if (arguments.creates && !files.empty()) {
    first = open(files.front());
    RETURN_IF_ERROR(
        CreateTableForImport(*connection, arguments.key, arguments.sort, options, first));
  }
  ASSIGN_OR_RETURN(const model::TableSchema schema, writer.FindSchema());
  options.UseKeysOf(schema);
  for (const DataFile& file : files) {
    writer.Write(file, first ? std::exchange(first, nullptr) : open(file), options);
  }
  return writer.Finish();
}

// An export reads equal segments of the ring. After splits, one may span several partitions.
std::vector<std::string> SegmentNames(const client::ClusterMap& map) {
  const auto segments = static_cast<uint32_t>(map.partitions().size());
  std::vector<std::string> names(segments);
  for (uint32_t i = 0; i < segments; ++i) {
    const model::Token last =
        i + 1 == segments ? UINT64_MAX : client::SegmentStart(i + 1, segments) - 1;
    const auto* partition = map.FindByToken(client::SegmentStart(i, segments));
    names[i] = absl::StrCat(partition->id());
    while (partition->last_token() < last) {
      partition = map.FindByToken(partition->last_token() + 1);
      absl::StrAppend(&names[i], " or ", partition->id());
    }
  }
  return names;
}

absl::Status RunExport(const Context& context, const ExportArguments& arguments) {
  ASSIGN_OR_RETURN(const auto connection, context.ConnectToData());
  ExportOptions options;
  options.timeout = std::chrono::milliseconds(context.timeout_ms);
  options.brief_timeout = std::min(options.brief_timeout, options.timeout);
  connection->RunAndWait([&options](client::RequestSender& router) {
    options.partitions = SegmentNames(router.map());
  });
  std::vector<std::string> keys;
  if (const auto key = KnownKey(*connection, arguments.table)) {
    keys.push_back(key->partition.name);
    if (key->sort.has_value()) keys.push_back(key->sort->name);
  }
  ExportFile file(PosixFileSystem(), arguments.file,
                  arguments.is_dynamodb_json ? ExportFormat::kDynamoDbJson
                                             : kExportFormats.at(arguments.format),
                  keys);
  ProgressBar bar;
  const ExportResult result = ExportTable(
      options,
      [&](QueryOptions scan) {
        if (arguments.is_eventual) scan.consistency = Consistency::kEventual;
        return connection->Scan(arguments.table, scan);
      },
      [&](const QueryPage& page, const ExportCounts& so_far) {
        if (!file.is_stdout()) bar.Show(so_far.items, so_far.pages << 20);
        return file.Write(page.items);
      });
  bar.End();
  if (!result.status.ok()) {
    if (result.counts.items == 0) return NamingTable(result.status, arguments.table);
    return MakeError(KindOf(result.status), absl::StrCat(result.status.message(), "; ",
                                                         file.EndIncomplete(result.counts.items)));
  }
  if (!result.missing.empty()) {
    return MakeError(ErrorKind::kUnavailable,
                     absl::StrCat(MissingText(result, options.partitions.size()), "\n",
                                  file.EndIncomplete(result.counts.items),
                                  "; `ringctl health` lists the problems"));
  }
  RETURN_IF_ERROR(file.End());
  std::cerr << result.counts.items << " items exported\n";
  return absl::OkStatus();
}

void AddImportCommand(CLI::App& app, Context& context) {
  CLI::App* importing = app.add_subcommand("import",
                                           "Import items from JSON, CSV, Ion or a DynamoDB export. "
                                           "Format, compression and encoding are detected");
  auto in = std::make_shared<ImportArguments>();
  importing->add_option("table", in->table, "The table's name")->required();
  importing->add_option("file", in->paths,
                        "Files or folders to read, in order; - (the default) is standard input");
  importing
      ->add_option("--parallel", in->parallel,
                   "The most concurrent writes; above 256 only while they are fast")
      ->check(CLI::Range(1, 4096))
      ->capture_default_str();
  importing
      ->add_option("--notation", in->notation,
                   "How an attribute like {\"N\": \"5\"} is read: auto, plain (a map) or dynamodb")
      ->check(CLI::IsMember(kNotations));
  importing
      ->add_option("--type", in->types,
                   "The type of a CSV column as name:type, such as price:N; may be repeated")
      ->allow_extra_args(false);
  importing
      ->add_option("--columns", in->options.csv_header,
                   "The names of the columns of CSV without a header, such as id,name")
      ->delimiter(',')
      ->allow_extra_args(false);
  importing->add_option("--delimiter", in->delimiter,
                        "The delimiter of CSV, or `tab`; by default it is detected");
  importing->add_flag("--trim", in->options.trims_cells, "Remove the spaces around CSV values");
  importing
      ->add_option("--skip-lines", in->options.skipped_lines,
                   "Ignore this many lines at the start of each file")
      ->check(CLI::Range(0, 1000));
  CLI::Option* create = importing->add_flag("--create", in->creates,
                                            "Create the table if it is missing; needs --key");
  create->needs(importing
                    ->add_option("--key", in->key,
                                 "The new table's partition key, as name or name:type; by default "
                                 "the type is that of the first item")
                    ->needs(create));
  importing->add_option("--sort", in->sort, "The new table's sort key, like --key")->needs(create);
  importing->callback(
      [&context, in] { context.run = [&context, in] { return RunImport(context, *in); }; });
}

}  // namespace

absl::Status ImportSeed(const Context& context, const std::string& table,
                        const std::string& model_table, const std::string& path) {
  ImportArguments arguments{.table = table, .paths = {path}};
  arguments.options.table = model_table;
  arguments.options.requires_records = false;
  return RunImport(context, arguments);
}

void AddTransferCommands(CLI::App& app, Context& context) {
  AddImportCommand(app, context);
  CLI::App* exporting = app.add_subcommand(
      "export",
      "Export all items of a table. The export is not a point-in-time snapshot. If a "
      "partition is unavailable, the others are exported and the exit code is 1");
  auto out = std::make_shared<ExportArguments>();
  exporting->add_option("table", out->table, "The table's name")->required();
  exporting->add_option("file", out->file, "The file to write; - (the default) is standard output");
  CLI::Option* format =
      exporting
          ->add_option("--format", out->format,
                       "json (the default), dynamodb-json, dynamodb-export or csv")
          ->check(CLI::IsMember(kExportFormats));
  exporting->add_flag("--dynamodb-json", out->is_dynamodb_json, "Write items as DynamoDB JSON")
      ->excludes(format);
  exporting->add_flag("--eventual", out->is_eventual,
                      "Read from any replica, also without a quorum; recent writes may be missing");
  exporting->callback(
      [&context, out] { context.run = [&context, out] { return RunExport(context, *out); }; });
}

}  // namespace ringleader::ctl
