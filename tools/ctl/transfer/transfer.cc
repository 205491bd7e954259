// ringctl import and export.
#include "ctl/transfer/transfer.h"

#include <filesystem>
#include <functional>
#include <map>
#include <memory>

#include "absl/strings/str_cat.h"
#include "common/base/status.h"
#include "common/env/text_file.h"
#include "ctl/frame/context.h"
#include "ctl/transfer/export_command.h"
#include "ctl/transfer/import_create.h"
#include "ctl/transfer/import_files.h"
#include "ctl/transfer/patience.h"
#include "ctl/transfer/table_dumps.h"
#include "ctl/transfer/table_writer.h"

namespace ringleader::ctl {
namespace {

const std::map<std::string, records::Notation> kNotations = {
    {"auto", records::Notation::kAuto},
    {"plain", records::Notation::kPlain},
    {"dynamodb", records::Notation::kDynamoDb}};

struct ImportArguments {
  std::string table;
  std::vector<std::string> paths = {"-"};
  uint32_t parallel = 4096;
  uint32_t retry_s = kOutageMax / std::chrono::seconds(1);
  std::string notation = "auto";
  std::vector<std::string> types;
  records::ReadOptions options = {
      .requires_records = true, .reports_duplicates = true, .doubts_apostrophes = true};
  std::string delimiter;
  bool creates = false;
  std::string key;
  std::string sort;
};

absl::StatusOr<records::ReadOptions> ReadOptionsOf(const ImportArguments& arguments) {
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
  if (const absl::Status known = TextDecoder(options.encoding).status(); !known.ok())
    return MakeError(ErrorKind::kValidation, absl::StrCat("--encoding: ", known.message()));
  return options;
}

// Text in another encoding may begin with lines that are also valid UTF-8, so a file is checked
// before any of it is written. A pipe can be read only once.
records::ReadBytes OpenText(const std::string& path, const std::string& encoding,
                            uint64_t* bytes_read) {
  uint64_t checked_bytes = 0;
  if (std::error_code ignored; path != "-" && std::filesystem::is_regular_file(path, ignored)) {
    const absl::Status is_text =
        records::CheckIsText(ReadFileBytes(path, &checked_bytes), encoding);
    if (!is_text.ok()) return [is_text] { return is_text; };
  }
  return ReadFileBytes(path, bytes_read);
}

absl::Status RunImport(const Context& context, const ImportArguments& arguments) {
  ASSIGN_OR_RETURN(records::ReadOptions options, ReadOptionsOf(arguments));
  ASSIGN_OR_RETURN(std::vector<DataFile> files,
                   FilesToImport(arguments.paths, std::bind_front(&Context::Warn, &context)));
  RETURN_IF_ERROR(SelectDumpedPages(options.table, files));
  uint64_t bytes_total = 0;
  for (const DataFile& file : files) bytes_total += FileBytes(file.path);
  ASSIGN_OR_RETURN(const auto connection, context.ConnectToData());
  TableWriter writer(context, *connection, arguments.table, arguments.parallel,
                     std::chrono::seconds(arguments.retry_s), bytes_total);
  const auto open = [&writer, &options](const DataFile& file) {
    return OpenText(file.path, options.encoding, writer.bytes_read());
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

void AddImportPace(CLI::App& importing, ImportArguments& in) {
  importing
      .add_option("--parallel", in.parallel,
                  "The most concurrent writes; above 256 only while they are fast")
      ->check(CLI::Range(1, 4096))
      ->capture_default_str();
  importing
      .add_option("--retry-s", in.retry_s,
                  "Repeat writes through an overload or an outage of up to this many seconds")
      ->capture_default_str();
}

void AddImportCommand(CLI::App& app, Context& context) {
  CLI::App* importing = app.add_subcommand(
      "import",
      "Import items from JSON, CSV, Ion or a DynamoDB export, or the keys of Consul or etcd. "
      "Format and compression are detected");
  auto in = std::make_shared<ImportArguments>();
  importing->add_option("table", in->table, "The table's name")->required();
  importing->add_option("file", in->paths,
                        "Files or folders to read, in order; - (the default) is standard input");
  AddImportPace(*importing, *in);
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
  importing
      ->add_option("--encoding", in->options.encoding,
                   "The encoding of the files, such as utf-16, windows-1252 or cp932")
      ->capture_default_str();
  importing->add_flag("--base64", in->options.trusts_base64,
                      "Decode the values of Consul's keys even if they could be plain text");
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
  AddExportCommand(app, context);
}

}  // namespace ringleader::ctl
