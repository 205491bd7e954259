// The calls that other regions make.
#include <utility>

#include "absl/strings/str_cat.h"
#include "client/protocol/table_description.h"
#include "common/base/status.h"
#include "common/probes/mutants.h"
#include "jobs/regions/region_calls.h"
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
constexpr uint32_t kReplicatedWriteTimeoutMs = 3000;
constexpr int kReplicatedRecordsMax = 16384;

// The address of one region may lead to another by mistake.
absl::Status CheckAddressee(const CallScope& scope) {
  if (scope.request().region() == scope.term.name()) return absl::OkStatus();
  return absl::InvalidArgumentError(absl::StrCat("The cluster at that address is the region ",
                                                 scope.term.name(), ", not ",
                                                 scope.request().region()));
}

absl::Status CheckKnowsRegion(const CallScope& scope, const std::string& region) {
  if (region == scope.term.name() || scope.term.peers().contains(region)) return absl::OkStatus();
  return absl::InvalidArgumentError(absl::StrCat("Region ", scope.term.name(),
                                                 " does not know the region ", region,
                                                 ". Run `ringctl region add` there"));
}

absl::Status CheckIsMember(const CallScope& scope, const v1::Table* table) {
  if (table != nullptr && IsGlobal(*table) &&
      ReplicationOf(*table).self() == scope.request().to_member()) {
    return absl::OkStatus();
  }
  if (table != nullptr && MUTANT("takes-any-namesake")) return absl::OkStatus();
  return absl::NotFoundError(
      absl::StrCat("Region ", scope.term.name(), " has no replica of ", scope.request().table()));
}

v1::MemberReport OwnReport(const CallScope& scope, const v1::Table& table) {
  return ReportOf(table, scope.term.formation(), scope.term.LinksOf(table));
}

void AnswerWithReport(const CallScope& scope, const v1::Table& table) {
  v1::RegionResponse response;
  *response.mutable_report() = OwnReport(scope, table);
  scope.call->Answer(response);
}

absl::Status CreateReplica(const CallScope& scope) {
  const v1::RegionRequest& request = scope.request();
  const v1::Table& source = request.report().table();
  const Member self = FindMember(ReplicationOf(source), request.to_member());
  if (source.name() != request.table() || model::IsReservedTable(source.name()) ||
      self.region() != scope.term.name() || self.state() != Member::STATE_JOINING) {
    return absl::InvalidArgumentError("The invitation is not for this table and region");
  }
  v1::ChangeJobs change;
  *change.mutable_create_table() = NewReplicaOf(source, self.id());
  const v1::ReplicaLinks links = FirstLinksOf(change.create_table().replication());
  scope.term.SetLinks(source.name(), &links, change);
  scope.term.Commit(std::move(change), [scope](const absl::StatusOr<v1::Table>& table) {
    if (!table.ok()) return scope.call->Refuse(table.status());
    AnswerWithReport(scope, *table);
    scope.wake();
  });
  return absl::OkStatus();
}

// The fence keeps the writes out of partitions that know of a later change of the members.
absl::StatusOr<std::vector<data::v1::Request>> WritesOf(const v1::RegionRequest& request,
                                                        const v1::Table& table) {
  std::vector<data::v1::Request> writes(request.records_size());
  for (int i = 0; i < request.records_size(); ++i) {
    data::v1::ChangeRecord record;
    if (!record.ParseFromString(request.records(i)) || !record.has_stamp())
      return absl::InvalidArgumentError("A replicated record cannot be read");
    data::v1::Request& write = writes[i];
    write.set_table_id(table.id());
    write.set_load_fence(table.schema_version());
    write.set_unmetered(true);
    write.set_timeout_ms(kReplicatedWriteTimeoutMs);
    if (record.stamp().deleted()) {
      write.mutable_delete_()->set_key(std::move(*record.mutable_key()));
    } else {
      write.mutable_put()->set_item(std::move(*record.mutable_new_item()));
    }
    *write.mutable_stamp() = std::move(*record.mutable_stamp());
  }
  return writes;
}

absl::Status ApplyRecords(const CallScope& scope, const v1::Table* table) {
  const v1::RegionRequest& request = scope.request();
  RETURN_IF_ERROR(CheckIsMember(scope, table));
  if (OwnReport(scope, *table).incarnation() != request.incarnation())
    return absl::UnavailableError("The replica was created again");
  if (!HasWrites(FindMember(ReplicationOf(*table), request.from_member()))) {
    return absl::UnavailableError(absl::StrCat("Region ", scope.term.name(), " does not know ",
                                               request.from_region(), " as an active replica"));
  }
  ASSIGN_OR_RETURN(std::vector<data::v1::Request> writes, WritesOf(request, *table));
  const auto unanswered = std::make_shared<size_t>(writes.size());
  for (data::v1::Request& write : writes) {
    scope.term.parts().router.Execute(
        std::move(write), [call = scope.call, unanswered](const data::v1::Response& response) {
          if (response.error() != data::v1::ERROR_NONE)
            call->Refuse(absl::UnavailableError(response.message()));
          if (--*unanswered == 0) call->Answer({});
        });
  }
  return absl::OkStatus();
}

// Tokens differ between regions, so the ranges are those of another hash of the key.
struct Hashing : std::enable_shared_from_this<Hashing> {
  std::shared_ptr<RegionCall> call;
  client::Router* router = nullptr;
  model::TableSchema schema;
  v1::RegionResponse response;
  int pages = 0;

  void ReadPage() {
    data::v1::Request request;
    request.set_table_id(schema.id);
    request.set_timeout_ms(kHashPageTimeoutMs);
    request.set_unmetered(true);
    request.mutable_scan()->set_exclusive_start_key(response.next_key());
    router->Execute(std::move(request), [self =
                                             shared_from_this()](const data::v1::Response& page) {
      if (const absl::Status taken = self->TakePage(page); !taken.ok())
        return self->call->Refuse(taken);
      const bool goes_on = !self->response.next_key().empty() && ++self->pages < kHashedPagesMax;
      goes_on ? self->ReadPage() : self->call->Answer(self->response);
    });
  }

  absl::Status TakePage(const data::v1::Response& page) {
    if (page.error() != data::v1::ERROR_NONE) return absl::UnavailableError(page.message());
    for (const std::string& bytes : page.page().items()) {
      ASSIGN_OR_RETURN(const model::Item item, model::DecodeItem(bytes));
      const std::string key = model::EncodeItem(schema.CopyKey(schema.KeyOf(item)));
      const int range = static_cast<int>(model::Xxh64(key, 0) % kHashRanges);
      response.set_range_hashes(range, response.range_hashes(range) + model::Xxh64(bytes, 0));
    }
    response.set_items(response.items() + page.page().items_size());
    response.set_next_key(page.page().last_evaluated_key());
    return absl::OkStatus();
  }
};

// Runs `answer` if the request names this region's replica, and otherwise passes the call on.
absl::Status AtNamedReplica(const CallScope& scope, const char* method, Duration timeout,
                            void (*answer)(const CallScope&, const v1::Table&)) {
  if (!scope.request().from_region().empty()) RETURN_IF_ERROR(CheckAddressee(scope));
  scope.WithTable([=](const v1::Table* table) {
    const v1::RegionRequest& asked = scope.request();
    if (table == nullptr) return absl::NotFoundError("There is no table " + asked.table());
    if (!HasWrites(FindLive(ReplicationOf(*table), asked.region()))) {
      return absl::InvalidArgumentError(
          absl::StrCat("Table ", asked.table(), " has no active replica in ", asked.region()));
    }
    if (asked.region() == scope.term.name()) {
      answer(scope, *table);
    } else {
      scope.term.CallPeer(method, asked, timeout,
                          [call = scope.call](const absl::StatusOr<v1::RegionResponse>& response) {
                            response.ok() ? call->Answer(*response)
                                          : call->Refuse(response.status());
                          });
    }
    return absl::OkStatus();
  });
  return absl::OkStatus();
}

void AnswerWithHashes(const CallScope& scope, const v1::Table& table) {
  const auto hashing = std::make_shared<Hashing>();
  hashing->call = scope.call;
  hashing->router = &scope.term.parts().router;
  hashing->schema = client::SchemaOf(table);
  hashing->response.mutable_range_hashes()->Resize(kHashRanges, 0);
  hashing->response.set_next_key(scope.request().start_key());
  hashing->ReadPage();
}

void AnswerWithTable(const CallScope& scope, const v1::Table& table) {
  v1::RegionResponse response;
  *response.mutable_table() = OwnReport(scope, table).table();
  scope.call->Answer(response);
}

}  // namespace

absl::Status HashReplica(const CallScope& scope) {
  return AtNamedReplica(scope, "HashReplica", kHashCallTimeout, AnswerWithHashes);
}

absl::Status DescribeReplica(const CallScope& scope) {
  return AtNamedReplica(scope, "DescribeReplica", kDescribeCallTimeout, AnswerWithTable);
}

absl::Status InviteReplica(const CallScope& scope) {
  RETURN_IF_ERROR(CheckAddressee(scope));
  RETURN_IF_ERROR(CheckKnowsRegion(scope, scope.request().from_region()));
  for (const Member& member : ReplicationOf(scope.request().report().table()).members()) {
    if (scope.request().to_member() == 0 && IsLive(member))
      RETURN_IF_ERROR(CheckKnowsRegion(scope, member.region()));
  }
  scope.WithTable([scope](const v1::Table* table) {
    if (CheckIsMember(scope, table).ok()) {
      AnswerWithReport(scope, *table);
    } else if (table != nullptr) {
      return absl::InvalidArgumentError(
          absl::StrCat("Region ", scope.term.name(), " already has a table ", table->name()));
    } else if (scope.request().to_member() != 0) {
      return CreateReplica(scope);
    } else {
      scope.call->Answer({});
    }
    return absl::OkStatus();
  });
  return absl::OkStatus();
}

absl::Status ExchangeReports(const CallScope& scope) {
  RETURN_IF_ERROR(CheckAddressee(scope));
  scope.WithTable([scope](const v1::Table* table) -> absl::Status {
    RETURN_IF_ERROR(CheckIsMember(scope, table));
    const auto replica = scope.replicas.find(ReplicationOf(*table).id());
    if (replica != scope.replicas.end()) replica->second->TakeReport(scope.request().report());
    AnswerWithReport(scope, *table);
    return absl::OkStatus();
  });
  return absl::OkStatus();
}

absl::Status WriteReplica(const CallScope& scope) {
  RETURN_IF_ERROR(CheckAddressee(scope));
  const int records = scope.request().records_size();
  if (records == 0 || records > kReplicatedRecordsMax) {
    return absl::InvalidArgumentError(
        absl::StrCat("A call has 1 to ", kReplicatedRecordsMax, " records"));
  }
  scope.WithTable([scope](const v1::Table* table) { return ApplyRecords(scope, table); });
  return absl::OkStatus();
}

}  // namespace ringleader::regions
