#include "ctl/copy/local_copy.h"

#include <algorithm>
#include <utility>

#include "absl/strings/str_cat.h"
#include "client/calls/table_messages.h"
#include "client/protocol/table_description.h"
#include "common/base/status.h"
#include "ctl/apply/apply.h"
#include "ctl/copy/denials.h"
#include "ctl/copy/settings.h"
#include "ctl/frame/interruption.h"
#include "ctl/frame/item_text.h"
#include "ctl/frame/output.h"
#include "ctl/frame/progress_bar.h"
#include "ctl/transfer/snapshot_reader.h"
#include "model/item_codec.h"

namespace ringleader::ctl {
namespace {

constexpr size_t kLocalCopyBatchBytes = 1 << 20;

// A local index needs the table's partition key, and a table with a sort key.
absl::Status ChangeKeyOfPlan(const Context& context, const CopyArguments& arguments,
                             TablePlan& plan) {
  const model::KeyAttribute old = plan.key.partition;
  plan.key = {};
  ASSIGN_OR_RETURN(plan.key.partition, ParseKeyAttribute(arguments.key));
  if (!arguments.sort.empty()) {
    ASSIGN_OR_RETURN(plan.key.sort, ParseKeyAttribute(arguments.sort));
  }
  if (plan.key.partition == old && plan.key.sort.has_value()) return absl::OkStatus();
  for (IndexDefinition& index : plan.options.indexes) {
    if (index.kind != IndexKind::kLocal) continue;
    index.kind = IndexKind::kGlobal;
    index.partition_key = {old};
    if (plan.settings.provisioned())
      (*plan.settings.mutable_indexes())[index.name] = plan.settings.throughput();
    context.Warn(absl::StrCat("the local index ", index.name,
                              " becomes a global one, because it does not fit the new key"));
  }
  return absl::OkStatus();
}

// The other settings name the source or its streams.
absl::StatusOr<TablePlan> PlanOfLocalCopy(const Context& context, const CopyArguments& arguments,
                                          const coordinator::v1::Table& source) {
  TablePlan plan = PlanLike(client::DescriptionOf(source));
  dynamodb::v1::TableSettings& settings = plan.settings;
  if (!settings.ParseFromString(source.settings()))
    return MakeError(ErrorKind::kInternal, "the source's settings cannot be read");
  const auto leave_out = [&context](bool is_set, absl::string_view what) {
    if (is_set) context.Warn(absl::StrCat("the copy does not get the source's ", what));
  };
  const int policies = settings.policies_size();
  if (arguments.drops_denials) settings.clear_policies();
  RETURN_IF_ERROR(KeepDenials(source, arguments.target, settings));
  leave_out(settings.policies_size() < policies, "resource policy");
  leave_out(!settings.insights().empty(), "Contributor Insights");
  leave_out(!settings.stream_tags().empty(), "stream tags");
  leave_out(source.schema().replication().id() != 0, "replicas in other regions");
  leave_out(client::SchemaOf(source).archive.enabled(),
            "point-in-time recovery; `ringctl backup continuous` turns it on");
  // A coordinator adds it when it hides something, and any setting would need TagResource.
  if (settings.throughput().ByteSizeLong() == 0) settings.clear_throughput();
  settings.clear_insights();
  settings.clear_stream_tags();
  settings.clear_restored();
  settings.clear_on_demand_since_ms();
  if (!arguments.key.empty()) RETURN_IF_ERROR(ChangeKeyOfPlan(context, arguments, plan));
  return plan;
}

// Stops once it has counted `enough`.
absl::StatusOr<uint64_t> CountCopiedItems(CopyTarget& target, uint64_t enough) {
  QueryOptions options{.count_only = true};
  uint64_t count = 0;
  do {
    ASSIGN_OR_RETURN(const QueryPage page, target.Scan(options));
    count += page.count;
    options.start_key = page.last_key;
  } while (!options.start_key.empty() && count < enough);
  return count;
}

absl::Status CheckExistingTarget(const Context& context, const CopyArguments& arguments,
                                 client::Connection& connection, const TablePlan& plan,
                                 const coordinator::v1::Table& existing) {
  const TableDescription table = client::DescriptionOf(existing);
  CopyTarget target(connection, table, arguments.parallel);
  ASSIGN_OR_RETURN(const uint64_t items, CountCopiedItems(target, 1));
  if (items > 0) {
    return MakeError(ErrorKind::kTableExists,
                     absl::StrCat("table ", table.name,
                                  " has items, which the copy would overwrite; name another "
                                  "table, or run `ringctl table empty` on it"));
  }
  if (arguments.omits_items) return absl::OkStatus();
  RETURN_IF_ERROR(CheckExpiryOfTarget(table, plan.options.expiry_attribute));
  // Only a secured cluster has policies that test tags.
  return CheckHasDenials(existing, plan.settings,
                         /*compares_tags=*/context.identity != nullptr && !arguments.drops_denials);
}

absl::Status CopyOneMoment(client::Connection& connection, const model::TableSchema& source,
                           CopyTarget& target) {
  SnapshotReader reader(
      [&connection](absl::string_view method, const SnapshotReader::Request& request) {
        return connection.Administer<coordinator::v1::BackupResponse>(method, request);
      },
      source.name);
  ASSIGN_OR_RETURN(const coordinator::v1::Snapshot snapshot, reader.Begin());
  if (snapshot.parts(0).table().id() != source.id)
    return MakeError(ErrorKind::kTableNotFound, "the source table was replaced during the copy");
  const model::TableSchema keys{.key = target.table().key};
  ProgressBar bar;
  std::vector<BatchEntry> batch;
  size_t batch_bytes = 0;
  RETURN_IF_ERROR(reader.Read(snapshot.parts(0), [&](const std::string& encoded) {
    ASSIGN_OR_RETURN(Item item, model::DecodeItem(encoded));
    if (const absl::Status fits = keys.ValidateItemKeys(item).status(); !fits.ok()) {
      return MakeError(
          ErrorKind::kValidation,
          absl::StrCat("the item ", ItemText(source.CopyKey(source.KeyOf(item)), false),
                       " does not fit the new key: ", fits.message()));
    }
    batch.push_back({.item = std::move(item)});
    if ((batch_bytes += encoded.size()) < kLocalCopyBatchBytes) return absl::OkStatus();
    batch_bytes = 0;
    bar.Show(target.written(), target.written() << 10);
    return target.Write(std::exchange(batch, {}));
  }));
  RETURN_IF_ERROR(target.Write(std::move(batch)));
  if (target.table().key == source.key) return target.Describe().status();
  ASSIGN_OR_RETURN(const uint64_t kept, CountCopiedItems(target, target.written()));
  if (kept >= target.written()) return target.Describe().status();
  return MakeError(
      ErrorKind::kValidation,
      absl::StrCat("the new key is not unique: ", target.written(), " items have only ", kept,
                   " distinct keys, so choose another --key or --sort"));
}

absl::StatusOr<std::string> ApplyCopiedTable(client::Connection& connection,
                                             const TemplateTable& wanted) {
  absl::StatusOr<std::string> outcome = ApplyTable(connection, wanted);
  if (KindOf(outcome.status()) != ErrorKind::kPermissionDenied ||
      wanted.plan.settings.policies().empty())
    return outcome;
  return MakeError(ErrorKind::kPermissionDenied,
                   absl::StrCat(outcome.status().message(),
                                ". The copy gets the source's policy, unless you add "
                                "--drop-denials"));
}

// Expiry and protection begin after the load. Otherwise an item could expire before it is counted,
// and a copy that has failed could not be deleted.
absl::Status LoadLocalCopy(const Context& context, const CopyArguments& arguments,
                           client::Connection& connection, const model::TableSchema& source,
                           TemplateTable wanted) {
  const std::string expiry = std::exchange(wanted.plan.options.expiry_attribute, "");
  const bool is_protected = std::exchange(wanted.plan.options.deletion_protection, false);
  RETURN_IF_ERROR(ApplyCopiedTable(connection, wanted).status());
  ASSIGN_OR_RETURN(const TableDescription table, connection.DescribeTable(wanted.name));
  CopyTarget target(connection, table, arguments.parallel);
  TableUpdate last;
  if (!expiry.empty() && table.expiry_attribute.empty()) last.expiry_attribute = expiry;
  if (is_protected) last.deletion_protection = true;
  const Interruption interruption;
  absl::Status status = CopyOneMoment(connection, source, target);
  if (status.ok() && (last.expiry_attribute.has_value() || is_protected))
    status = target.Update([&last](const TableDescription&) { return last; });
  if (status.ok()) {
    Print(context.is_json() ? absl::StrCat("{\"copied\": ", target.written(), "}\n")
                            : absl::StrCat(target.written(), " items copied\n"));
    return status;
  }
  const bool may_deny_load =
      KindOf(status) == ErrorKind::kPermissionDenied && !wanted.plan.settings.policies().empty();
  const std::string outcome = absl::StrCat(
      "table ", table.name, " is incomplete; delete it before you copy again",
      may_deny_load ? ". It has the denials of the source, which also apply to the copying; if "
                      "they are the cause, add --drop-denials"
                    : "");
  if (!Interruption::Check().ok()) context.Warn(outcome);
  return MakeError(KindOf(status), absl::StrCat(status.message(), ". The ", outcome));
}

}  // namespace

absl::Status CopyWithinCluster(const Context& context, const CopyArguments& arguments) {
  if (arguments.source == arguments.target)
    return MakeError(ErrorKind::kValidation, "the source is the target; name another table");
  ASSIGN_OR_RETURN(const auto connection, context.ConnectToData());
  coordinator::v1::TableRequest describe;
  describe.set_name(arguments.source);
  ASSIGN_OR_RETURN(const auto source, connection->Administer<coordinator::v1::TableResponse>(
                                          "DescribeTable", describe));
  TemplateTable wanted{.name = arguments.target, .plan = {}};
  ASSIGN_OR_RETURN(wanted.plan, PlanOfLocalCopy(context, arguments, source.table()));
  describe.set_name(wanted.name);
  const auto existing =
      connection->Administer<coordinator::v1::TableResponse>("DescribeTable", describe);
  const ErrorKind missing = KindOf(existing.status());
  if (missing != ErrorKind::kTableNotFound && missing != ErrorKind::kNotFound) {
    RETURN_IF_ERROR(existing.status());
    RETURN_IF_ERROR(
        CheckExistingTarget(context, arguments, *connection, wanted.plan, existing->table()));
  }
  if (!arguments.omits_items) {
    return LoadLocalCopy(context, arguments, *connection, client::SchemaOf(source.table()),
                         std::move(wanted));
  }
  ASSIGN_OR_RETURN(const std::string outcome, ApplyCopiedTable(*connection, wanted));
  Print(context.is_json() ? "{\"copied\": 0}\n"
                          : absl::StrCat("table ", wanted.name, " is ", outcome, "\n"));
  return absl::OkStatus();
}

}  // namespace ringleader::ctl
