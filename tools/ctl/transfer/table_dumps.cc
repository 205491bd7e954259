#include "ctl/transfer/table_dumps.h"

#include <filesystem>
#include <map>
#include <set>

#include "absl/strings/numbers.h"
#include "absl/strings/str_cat.h"
#include "absl/strings/str_join.h"
#include "absl/strings/strip.h"
#include "common/base/status.h"
#include "common/env/text_file.h"
#include "jobs/formats/json_outline.h"
#include "ringleader/error.h"

namespace ringleader::ctl {
namespace {

namespace fs = std::filesystem;

constexpr uint64_t kDumpedSchemaBytesMax = 1 << 20;

// Returns the name of the table that a file describes, or an empty text for any other file.
std::string TableOfSchemaFile(const fs::path& path) {
  if (path.filename() != "schema.json") return "";
  const std::string text =
      ReadTextFile(PosixFileSystem(), path.string(), kDumpedSchemaBytesMax).value_or("");
  const std::vector<records::JsonMember> table =
      records::JsonMembers(records::FindMember(records::JsonMembers(text), "Table"));
  if (records::FindMember(table, "KeySchema").empty()) return "";
  return std::string(
      absl::StripSuffix(absl::StripPrefix(records::FindMember(table, "TableName"), "\""), "\""));
}

absl::Status MarkDumpedPages(const fs::path& folder, std::vector<DataFile>& files) {
  std::map<size_t, DataFile*> pages;
  for (DataFile& file : files) {
    const fs::path path = file.path;
    const std::string name = path.filename();
    size_t number = 0;
    if (path.parent_path() == folder && absl::SimpleAtoi(name.substr(0, name.find('.')), &number))
      pages[number] = &file;
  }
  for (size_t number = 1; number == 1 || number <= pages.size(); ++number) {
    if (!pages.contains(number)) {
      return MakeError(ErrorKind::kValidation,
                       absl::StrCat(folder.string(), ": page ", number,
                                    " of the dump is missing. Nothing was imported"));
    }
    pages[number]->is_page = true;
    pages[number]->has_next_page = number < pages.size();
  }
  return absl::OkStatus();
}

}  // namespace

absl::Status SelectDumpedPages(const std::string& table, std::vector<DataFile>& files) {
  std::map<std::string, std::string> schemas;  // the table of each path
  std::set<std::string> tables;
  for (const DataFile& file : files) {
    if (const std::string name = TableOfSchemaFile(file.path); !name.empty())
      tables.insert(schemas[file.path] = name);
  }
  if (tables.size() > 1 && !tables.contains(table)) {
    return MakeError(ErrorKind::kValidation,
                     absl::StrCat("the dump has the tables ", absl::StrJoin(tables, ", "),
                                  ", but not ", table, "; name the folder of one of them"));
  }
  std::set<fs::path> skipped;
  for (const auto& [path, name] : schemas) {
    const fs::path folder = fs::path(path).replace_filename("data");
    if (tables.size() > 1 && name != table) {
      skipped.insert(folder);
    } else {
      RETURN_IF_ERROR(MarkDumpedPages(folder, files));
    }
  }
  std::erase_if(files, [&](const DataFile& file) {
    return schemas.contains(file.path) || skipped.contains(fs::path(file.path).parent_path());
  });
  return absl::OkStatus();
}

}  // namespace ringleader::ctl
