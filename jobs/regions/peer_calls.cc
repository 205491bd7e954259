// The calls that other regions make.
#include <utility>

#include "absl/strings/str_cat.h"
#include "client/protocol/table_description.h"
#include "client/routing/reads/paged_scan.h"
#include "common/base/status.h"
#include "common/probes/mutants.h"
#include "jobs/regions/region_calls.h"
#include "jobs/regions/replicated_writes.h"
#include "model/item_codec.h"
#include "model/large_items.h"
#include "model/token.h"

namespace ringleader::regions {
namespace {

constexpr int kHashRanges = 256;
constexpr int kHashedPagesMax = 8;
constexpr uint32_t kHashPageTimeoutMs = 3000;
constexpr Duration kHashCallTimeout = std::chrono::seconds(8);
constexpr Duration kDescribeCallTimeout = std::chrono::seconds(4);
constexpr int kReplicatedRecordsMax = 16384;

// The address of one region may lead to another by mistake.
absl::Status CheckAddressee(const RegionCall& call) {
  if (call.request.region() == call.term.name()) return absl::OkStatus();
  return absl::InvalidArgumentError(absl::StrCat("The cluster at that address is the region ",
                                                 call.term.name(), ", not ",
                                                 call.request.region()));
}

absl::Status CheckKnowsRegion(const RegionCall& call, const std::string& region) {
  return region == call.term.name() ? absl::OkStatus() : call.term.FindPeer(region).status();
}

absl::Status CheckIsMember(const RegionCall& call) {
  const v1::Table* const table = call.table;
  if (table != nullptr && IsGlobal(*table) &&
      ReplicationOf(*table).self() == call.request.to_member()) {
    return absl::OkStatus();
  }
  if (table != nullptr && MUTANT("takes-any-namesake")) return absl::OkStatus();
  return absl::NotFoundError(
      absl::StrCat("Region ", call.term.name(), " has no replica of ", call.request.table()));
}

v1::RegionResponse AnswerWithReport(const RegionCall& call, const v1::Table& table) {
  v1::RegionResponse response;
  *response.mutable_report() = StoredReport(call.term, table, call.view);
  return response;
}

RegionResult CreateReplica(const RegionCall& call) {
  const v1::RegionRequest& request = call.request;
  const v1::Table& source = request.report().table();
  const Member self = FindMember(ReplicationOf(source), request.to_member());
  if (source.name() != request.table() || model::IsReservedTable(source.name()) ||
      self.region() != call.term.name() || self.state() != Member::STATE_JOINING) {
    co_return absl::InvalidArgumentError("The invitation is not for this table and region");
  }
  v1::ChangeJobs change;
  *change.mutable_create_table() = NewReplicaOf(source, self.id());
  const v1::ReplicaLinks links = FirstLinksOf(change.create_table().replication());
  call.term.SetLinks(source.name(), &links, change);
  CO_ASSIGN_OR_RETURN(const v1::RegionResponse created, co_await call.Commit(std::move(change)));
  co_return AnswerWithReport(call, created.table());
}

// Tokens differ between regions, so the ranges are those of another hash of the key.
absl::Status HashPage(const model::TableSchema& schema, const client::PagedScan::Items& items,
                      v1::RegionResponse& response) {
  for (const std::string& bytes : items) {
    ASSIGN_OR_RETURN(const model::Item item, model::DecodeItem(bytes));
    const std::string key = model::EncodeItem(schema.CopyKey(schema.KeyOf(item)));
    const int range = static_cast<int>(model::Xxh64(key, 0) % kHashRanges);
    response.set_range_hashes(range, response.range_hashes(range) + model::Xxh64(bytes, 0));
  }
  response.set_items(response.items() + items.size());
  return absl::OkStatus();
}

absl::Status CheckNamedReplica(const RegionCall& call) {
  const v1::RegionRequest& asked = call.request;
  if (!asked.from_region().empty()) RETURN_IF_ERROR(CheckAddressee(call));
  if (call.table == nullptr) return absl::NotFoundError("There is no table " + asked.table());
  if (HasWrites(FindLive(ReplicationOf(*call.table), asked.region()))) return absl::OkStatus();
  return absl::InvalidArgumentError(
      absl::StrCat("Table ", asked.table(), " has no active replica in ", asked.region()));
}

// A missing item proves a deletion only if this replica has lost nothing up to the last read.
RegionResult AnswerWithDeleted(const RegionCall& call) {
  v1::RegionResponse response;
  CO_ASSIGN_OR_RETURN(
      *response.mutable_deleted(),
      co_await FindDeleted(call.term.runtime(), *call.table, call.request.records()));
  if (response.deleted().empty()) co_return response;
  const jobs::ViewQuery query{.table = call.table->name(), .partitions = true};
  CO_ASSIGN_OR_RETURN(const jobs::ClusterView view, co_await call.term.Read(query));
  if (view.is_recovering || view.tables.empty() || view.tables[0].id() != call.table->id() ||
      view.tables[0].schema_version() != call.table->schema_version() ||
      WasRecovered(call.term, *call.table, view)) {
    co_return absl::UnavailableError("The replica has changed during the comparison");
  }
  co_return response;
}

}  // namespace

RegionResult HashReplica(const RegionCall& call) {
  CO_RETURN_IF_ERROR(CheckNamedReplica(call));
  if (call.request.region() != call.term.name())
    co_return co_await call.term.CallPeer("HashReplica", call.request, kHashCallTimeout);
  const model::TableSchema schema = client::SchemaOf(*call.table);
  v1::RegionResponse response;
  response.mutable_range_hashes()->Resize(kHashRanges, 0);
  client::PagedScan scan{
      .table = schema.id, .after = call.request.start_key(), .timeout_ms = kHashPageTimeoutMs};
  for (int pages = 0; pages < kHashedPagesMax && !scan.is_done; ++pages) {
    data::v1::Response page = co_await call.term.runtime().Execute(scan.Next());
    if (page.error() != data::v1::ERROR_NONE) co_return absl::UnavailableError(page.message());
    CO_RETURN_IF_ERROR(HashPage(schema, scan.Take(std::move(page)), response));
  }
  response.set_next_key(scan.after);
  co_return response;
}

RegionResult DescribeReplica(const RegionCall& call) {
  CO_RETURN_IF_ERROR(CheckNamedReplica(call));
  if (call.request.region() != call.term.name())
    co_return co_await call.term.CallPeer("DescribeReplica", call.request, kDescribeCallTimeout);
  v1::RegionResponse response;
  *response.mutable_table() = StoredReport(call.term, *call.table, call.view).table();
  co_return response;
}

RegionResult InviteReplica(const RegionCall& call) {
  CO_RETURN_IF_ERROR(CheckAddressee(call));
  CO_RETURN_IF_ERROR(CheckKnowsRegion(call, call.request.from_region()));
  const bool is_probe = call.request.to_member() == 0;
  for (const Member& member : ReplicationOf(call.request.report().table()).members()) {
    if (is_probe && IsLive(member)) CO_RETURN_IF_ERROR(CheckKnowsRegion(call, member.region()));
  }
  if (!is_probe) CO_RETURN_IF_ERROR(CheckHasClock(call.request.report()));
  if (CheckIsMember(call).ok()) co_return AnswerWithReport(call, *call.table);
  if (call.table != nullptr) {
    co_return absl::InvalidArgumentError(
        absl::StrCat("Region ", call.term.name(), " already has a table ", call.table->name()));
  }
  if (!is_probe) co_return co_await CreateReplica(call);
  // The inviting region checks the clock, as in any report.
  v1::RegionResponse response;
  response.mutable_report()->set_clock_us(call.view.now_us);
  co_return response;
}

RegionResult ExchangeReports(const RegionCall& call) {
  CO_RETURN_IF_ERROR(CheckAddressee(call));
  CO_RETURN_IF_ERROR(CheckHasClock(call.request.report()));
  CO_RETURN_IF_ERROR(CheckIsMember(call));
  v1::RegionResponse response = AnswerWithReport(call, *call.table);
  Replica* const replica = call.FindReplica();
  if (replica != nullptr) replica->Answer(call.request.report(), *response.mutable_report());
  co_return response;
}

RegionResult WriteReplica(const RegionCall& call) {
  const v1::RegionRequest& request = call.request;
  CO_RETURN_IF_ERROR(CheckAddressee(call));
  if (request.records().empty() || request.records_size() > kReplicatedRecordsMax) {
    co_return absl::InvalidArgumentError(
        absl::StrCat("A call has 1 to ", kReplicatedRecordsMax, " records"));
  }
  CO_RETURN_IF_ERROR(CheckIsMember(call));
  if (StoredReport(call.term, *call.table, call.view).incarnation() != request.incarnation())
    co_return absl::UnavailableError("The replica was created again, or is being repaired");
  if (!HasWrites(FindMember(ReplicationOf(*call.table), request.from_member()))) {
    co_return absl::UnavailableError(absl::StrCat("Region ", call.term.name(), " does not know ",
                                                  request.from_region(), " as an active replica"));
  }
  CO_RETURN_IF_ERROR(co_await ApplyRecords(call.term.runtime(), *call.table, request.records()));
  Replica* const replica = call.FindReplica();
  if (replica != nullptr) replica->NoteWrites();
  if (request.finds_deleted()) co_return co_await AnswerWithDeleted(call);
  co_return v1::RegionResponse();
}

}  // namespace ringleader::regions
