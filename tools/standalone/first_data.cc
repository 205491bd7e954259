#include "standalone/first_data.h"

#include <set>

#include "absl/strings/str_cat.h"
#include "absl/strings/str_join.h"
#include "absl/strings/str_split.h"
#include "common/base/logging.h"
#include "common/base/status.h"
#include "common/env/file_system.h"
#include "ctl/apply/apply.h"
#include "ctl/frame/context.h"
#include "ctl/transfer/transfer.h"

namespace ringleader::standalone {
namespace {

constexpr int64_t kPrepareTimeoutMs = 60'000;
// Names the tables that are being seeded, one on each line.
constexpr absl::string_view kUnfinishedFile = "unfinished-seeds";
constexpr uint64_t kUnfinishedBytesMax = 1 << 20;

absl::StatusOr<std::string> TableOfSeed(const std::string& seed) {
  const size_t equals = seed.find('=');
  if (equals == std::string::npos || equals == 0 || equals + 1 == seed.size())
    return absl::InvalidArgumentError("write it as TABLE=FILE, not " + seed);
  return seed.substr(0, equals);
}

// Returns the tables that are empty or whose import has not finished. A restart must not undo the
// application's changes, so any other table is left alone.
absl::StatusOr<std::set<std::string>> TablesToSeed(const ctl::Context& context,
                                                   const std::vector<std::string>& seeds,
                                                   const std::string& prefix,
                                                   const std::string& unfinished_path) {
  const auto unfinished = ReadFile(PosixFileSystem(), unfinished_path, kUnfinishedBytesMax);
  if (!absl::IsNotFound(unfinished.status())) RETURN_IF_ERROR(unfinished.status());
  std::set<std::string> tables = absl::StrSplit(unfinished.value_or(""), '\n', absl::SkipEmpty());
  ASSIGN_OR_RETURN(const auto connection, context.ConnectToData());
  for (const std::string& seed : seeds) {
    ASSIGN_OR_RETURN(const std::string table, TableOfSeed(seed));
    QueryOptions first;
    first.limit = 1;
    const absl::StatusOr<QueryPage> page = connection->Scan(prefix + table, first);
    RETURN_IF_ERROR(Annotate(page.status(), "table " + table));
    if (page->items.empty() && page->last_key.empty()) tables.insert(table);
  }
  return tables;
}

absl::Status ImportSeeds(const ctl::Context& context, const std::vector<std::string>& seeds,
                         const std::string& prefix, const std::string& unfinished_path) {
  ASSIGN_OR_RETURN(const auto tables, TablesToSeed(context, seeds, prefix, unfinished_path));
  RETURN_IF_ERROR(ReplaceFile(PosixFileSystem(), unfinished_path, absl::StrJoin(tables, "\n")));
  for (const std::string& seed : seeds) {
    ASSIGN_OR_RETURN(const std::string table, TableOfSeed(seed));
    if (tables.contains(table)) {
      RETURN_IF_ERROR(
          ctl::ImportSeed(context, prefix + table, table, seed.substr(table.size() + 1)));
    } else {
      LogWarning("--seed ", seed, " is skipped, because the table has items");
    }
  }
  return absl::OkStatus();
}

absl::Status OfOption(absl::string_view option, const absl::Status& status) {
  if (status.ok()) return status;
  return absl::InvalidArgumentError(absl::StrCat(option, ": ", status.message()));
}

}  // namespace

absl::Status ReadFirstTables(StartSettings& settings) {
  if (settings.tables.empty()) return absl::OkStatus();
  // The option was split at every comma, also within the value of a list.
  std::vector<std::string> parameters;
  for (const std::string& part : settings.parameters) {
    if (parameters.empty() || part.find('=') != std::string::npos) {
      parameters.push_back(part);
    } else {
      absl::StrAppend(&parameters.back(), ",", part);
    }
  }
  const auto tables = ctl::ReadTemplates(settings.tables, parameters);
  if (tables.ok()) settings.first_tables = *tables;
  return OfOption("--tables", tables.status());
}

absl::Status PrepareData(const StartSettings& settings, const std::string& directory,
                         const std::string& prefix) {
  ctl::Context context;
  context.coordinators = {settings.coordinator.advertise};
  context.timeout_ms = kPrepareTimeoutMs;
  ctl::Table outcomes({"table", "result"});
  std::vector<ctl::TemplateTable> tables = settings.first_tables;
  for (ctl::TemplateTable& table : tables) table.name.insert(0, prefix);
  if (!tables.empty()) {
    RETURN_IF_ERROR(OfOption("--tables", ctl::ApplyTables(context, tables, outcomes)));
  }
  const std::string unfinished = JoinPath(directory, absl::StrCat(prefix, kUnfinishedFile));
  if (!settings.seeds.empty())
    RETURN_IF_ERROR(OfOption("--seed", ImportSeeds(context, settings.seeds, prefix, unfinished)));
  // Applications write from now on, so no later start may repeat an import.
  const absl::Status removed = PosixFileSystem().RemoveFile(unfinished);
  if (absl::IsNotFound(removed)) return absl::OkStatus();
  return removed.ok() ? PosixFileSystem().SyncDirectory(directory) : removed;
}

}  // namespace ringleader::standalone
