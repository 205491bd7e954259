#include "standalone/first_data.h"

#include <set>

#include "absl/strings/str_cat.h"
#include "common/base/logging.h"
#include "common/base/status.h"
#include "ctl/apply/apply.h"
#include "ctl/context.h"

namespace ringleader::standalone {
namespace {

constexpr int64_t kPrepareTimeoutMs = 60'000;

absl::Status ImportSeed(ctl::Context context, const std::string& table, const std::string& file) {
  CLI::App app;
  ctl::AddTransferCommands(app, context);
  app.parse(std::vector<std::string>{file, table, "--", "import"});  // in reverse order
  return context.run();
}

// A restart must not undo the application's changes, so a table with items is left alone.
absl::Status ImportSeeds(const ctl::Context& context, const std::vector<std::string>& seeds) {
  ASSIGN_OR_RETURN(const auto connection, context.ConnectToData());
  std::set<std::string> empty_tables;
  for (const std::string& seed : seeds) {
    const size_t equals = seed.find('=');
    if (equals == std::string::npos || equals == 0 || equals + 1 == seed.size())
      return absl::InvalidArgumentError("write it as TABLE=FILE, not " + seed);
    const std::string table = seed.substr(0, equals);
    QueryOptions first;
    first.limit = 1;
    const absl::StatusOr<QueryPage> page = connection->Scan(table, first);
    RETURN_IF_ERROR(Annotate(page.status(), "table " + table));
    if (page->items.empty() && page->last_key.empty()) empty_tables.insert(table);
    if (empty_tables.contains(table)) {
      RETURN_IF_ERROR(ImportSeed(context, table, seed.substr(equals + 1)));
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

absl::Status PrepareData(const StartSettings& settings) {
  ctl::Context context;
  context.coordinators = {settings.coordinator.advertise};
  context.timeout_ms = kPrepareTimeoutMs;
  ctl::Table outcomes({"table", "result"});
  if (!settings.tables.empty()) {
    RETURN_IF_ERROR(OfOption(
        "--tables", ctl::ApplyTemplates(context, settings.tables, settings.parameters, outcomes)));
  }
  if (settings.seeds.empty()) return absl::OkStatus();
  return OfOption("--seed", ImportSeeds(context, settings.seeds));
}

}  // namespace ringleader::standalone
