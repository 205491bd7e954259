#include "standalone/agent/read_service.h"

#include <algorithm>
#include <array>
#include <utility>
#include <vector>

#include "absl/strings/str_cat.h"
#include "absl/strings/strip.h"
#include "dynamodb/request/arn.h"
#include "dynamodb/request/parser.h"
#include "gateway/dynamodb/cluster_label.h"
#include "gateway/dynamodb/operations/isolation.h"
#include "gateway/dynamodb/operations/operation_table.h"
#include "gateway/dynamodb/operations/operations.h"
#include "model/large_items.h"
#include "model/token.h"
#include "standalone/agent/ticketed_path.h"

namespace ringleader::agent {
namespace {

constexpr size_t kAnswerBytesMax = 4 << 20;
// A session renews at least one kTendPeriod before a deadline.
constexpr Duration kPublishPeriod = client::CacheLane::kTendPeriod / 2;
// A gateway may learn of a new policy after the node has, so its verdict must expire.
constexpr Duration kVerdictLife = std::chrono::seconds(5);
// Each denied read leaves an event in the audit trail.
constexpr Duration kDenialPause = std::chrono::minutes(10);
constexpr size_t kNotedTablesMax = 4096;
// Keeping a result costs a program about as much as parsing it, so a larger one must be repeated.
constexpr size_t kKeptAtOnceBytesMax = 32 << 10;
constexpr size_t kSeenRequests = 16384;

const dynamodb::Operation* FindRead(absl::string_view name) {
  if (name != "GetItem" && name != "BatchGetItem" && name != "Query") return nullptr;
  return &*std::ranges::find(dynamodb::Operations(), name, &dynamodb::Operation::name);
}

std::vector<std::string> TablesOf(const dynamodb::Field& request) {
  if (request["TableName"]) return {dynamodb::TableNameOf(request["TableName"].text)};
  std::vector<std::string> tables;
  for (const dynamodb::Field& table : request["RequestItems"].children)
    tables.push_back(dynamodb::TableNameOf(table.name));
  return tables;
}

// Returns true if a policy can tell the call from the native reads that the nodes authorize.
bool DiffersForPolicies(absl::string_view operation, const dynamodb::Field& request) {
  const dynamodb::Field& capacity = request["ReturnConsumedCapacity"];
  return operation == "BatchGetItem" || (capacity && capacity.text != "NONE") ||
         (operation == "GetItem" &&
          (request["ProjectionExpression"] || request["AttributesToGet"]));
}

}  // namespace

struct ReadService::Read {
  Read(ReadService& service, const dynamodb::Operation* called)
      : operation(called),
        path(*service.connection_, service.board_),
        backend(path, SystemClock(), *service.bulk_, service.backend_state_) {
    for (size_t reason = 0; reason < uncached.size(); ++reason)
      uncached[reason] = service.connection_->cached_reads()->uncached(reason);
  }

  const dynamodb::Operation* operation;  // null for a bucket
  TicketedPath path;
  dynamodb::Backend backend;
  std::string table_prefix;
  std::vector<std::string> tables;
  bool needs_verdict = false;
  bool relies_on_class = false;
  bool is_repeated = false;
  Duration expires_boot = Duration::max();                         // of its ticket
  std::array<uint64_t, client::kUncachedNames.size()> uncached{};  // the counts at its start
  Respond respond;
};

ReadService::ReadService(std::unique_ptr<client::Connection> connection, bool is_secured,
                         board::Writer& board,
                         std::shared_ptr<const client::GrantDeadline> confirmation)
    : board_(board),
      is_secured_(is_secured),
      confirmation_{Random(SystemEntropy()).Next(), std::move(confirmation)},
      seen_(kSeenRequests),
      executor_(connection->executor()),
      connection_(std::move(connection)) {
  connection_->RunAndWait([this](client::RequestSender& router) {
    connection_->cached_reads()->LendTo(board_);
    cluster_label_ = dynamodb::ClusterLabel(router.map().formation(), is_secured_, "");
  });
}

ReadService::~ReadService() { bulk_->Stop(); }

void ReadService::Handle(const Request& request, Respond respond) {
  absl::string_view prefix = request.label;
  if (!absl::ConsumePrefix(&prefix, cluster_label_)) {
    return respond(
        {Reply::kFailed, absl::StrCat("the endpoint belongs to cluster ", request.label,
                                      ", but the agent's coordinators to ", cluster_label_,
                                      "; correct the option `coordinators`")});
  }
  if (request.operation == "Metrics")
    return respond({Reply::kAnswer, PrometheusText(connection_->metrics())});
  if (BucketReads::Serves(request.operation) && prefix.empty())
    return HandleBucketRead(request, std::move(respond));
  const dynamodb::Operation* const operation = FindRead(request.operation);
  if (operation == nullptr) return respond(Reply::Declined("error"));
  auto parsed = dynamodb::ParseRequest(operation->input, request.body);
  if (!parsed.ok() ||
      (!prefix.empty() &&
       !dynamodb::IsolateRequest(std::string(prefix), request.operation, *parsed).ok()))
    return respond(Reply::Declined("error"));
  const bool differs = is_secured_ && DiffersForPolicies(request.operation, *parsed);
  const auto read = std::make_shared<Read>(*this, operation);
  read->table_prefix = std::string(prefix);
  read->tables = TablesOf(*parsed);
  read->needs_verdict = differs && !request.are_reads_alike;
  read->relies_on_class = request.is_class_shared || (differs && request.are_reads_alike);
  read->is_repeated = IsRepeated(request);
  // Reading twice pays only for a result that is used again.
  if (read->needs_verdict && !read->is_repeated) return respond(Reply::Declined("rarely_read"));
  read->respond = std::move(respond);
  executor_.Post(
      [this, read, input = *std::move(parsed)]() mutable { Start(read, std::move(input)); });
}

void ReadService::HandleBucketRead(const Request& request, Respond respond) {
  const auto read = std::make_shared<Read>(*this, nullptr);
  read->relies_on_class = request.is_class_shared;
  read->is_repeated = IsRepeated(request);
  read->respond = std::move(respond);
  executor_.Post([this, read, request] {
    const auto finish = [this, read](BucketReads::Answer answer) {
      read->expires_boot = answer.expires_boot;
      if (answer.declined.empty() || read->path.failure().error() != data::v1::ERROR_NONE)
        return read->respond(Finish(*read, std::move(answer.body)));
      if (!read->path.claims().empty()) PublishSoon();
      read->respond(Reply::Declined(answer.declined));
    };
    buckets_.Read(*connection_, read->path, request.operation, request.body, finish);
  });
}

bool ReadService::IsRepeated(const Request& request) {
  const uint64_t hash = model::Xxh64(request.body, 0);
  const auto tag = static_cast<uint32_t>(hash >> 32);
  return std::exchange(seen_[hash % seen_.size()], tag) == tag;
}

void ReadService::Start(const std::shared_ptr<Read>& read, dynamodb::Field request) {
  for (const std::string& table : read->tables) {
    // Asking for an unknown table would need the right to describe it.
    if (model::IsReservedTable(table) || read->path.router().map().FindTable(table) == nullptr)
      return read->respond(Reply::Declined("error"));
    const auto denied = denied_until_.find(table);
    if (read->needs_verdict && denied != denied_until_.end() &&
        SystemClock().Now().boot < denied->second)
      return read->respond(Reply::Declined("not_allowed"));
    if (read->needs_verdict && !allowed_tables_.contains(table)) read->path.ProbeFirst();
  }
  if (read->path.probes() && std::exchange(is_probing_, true))
    return read->respond(Reply::Declined("starting"));
  auto finish = [this, read](absl::StatusOr<std::string> result) {
    executor_.Post([this, read, body = std::move(result)]() mutable {
      read->respond(Finish(*read, std::move(body)));
    });
  };
  const auto call = std::make_shared<dynamodb::Call>(dynamodb::Call{
      .backend = read->backend, .request = std::move(request), .reply = std::move(finish)});
  if (read->operation->run(call).ok()) return;
  NoteRights(*read, /*has_succeeded=*/false);
  read->respond(Reply::Declined("error"));
}

void ReadService::NoteRights(const Read& read, bool has_succeeded) {
  if (!read.needs_verdict) return;
  if (read.path.probes()) is_probing_ = false;
  if (denied_until_.size() >= kNotedTablesMax) denied_until_.clear();
  if (allowed_tables_.size() >= kNotedTablesMax) allowed_tables_.clear();
  for (const std::string& table : read.tables) {
    if (read.path.failure().error() == data::v1::ERROR_PERMISSION_DENIED) {
      denied_until_[table] = SystemClock().Now().boot + kDenialPause;
      allowed_tables_.erase(table);
    } else if (has_succeeded) {
      allowed_tables_.insert(table);
    }
  }
}

Reply ReadService::Finish(const Read& read, absl::StatusOr<std::string> body) {
  if (!read.path.claims().empty()) PublishSoon();
  const data::v1::Response& failure = read.path.failure();
  NoteRights(read, body.ok() && failure.error() == data::v1::ERROR_NONE);
  if (failure.error() == data::v1::ERROR_UNAVAILABLE || failure.error() == data::v1::ERROR_DEADLINE)
    return {Reply::kFailed, "the cluster did not answer the agent: " + failure.message()};
  if (failure.error() == data::v1::ERROR_PERMISSION_DENIED) return Reply::Declined("not_allowed");
  if (failure.error() != data::v1::ERROR_NONE || !body.ok()) return Reply::Declined("error");
  if (body->size() > kAnswerBytesMax) return Reply::Declined("too_large");
  if (!read.table_prefix.empty()) body = dynamodb::WithoutPrefix(read.table_prefix, body);
  Reply reply = WithTicket(read, *std::move(body));
  return reply.ticket.empty() && read.needs_verdict ? Reply::Declined(reply.reason) : reply;
}

Reply ReadService::WithTicket(const Read& read, std::string body) {
  Reply reply{read.needs_verdict ? Reply::kNeedsVerdict : Reply::kAnswer, std::move(body)};
  std::vector<board::Claim> claims = read.path.claims();
  const auto confirmed =
      read.relies_on_class ? board_.ClaimOfDeadline(confirmation_) : std::nullopt;
  if (!read.path.is_leased()) {
    reply.reason = WhyUnleased(read);
  } else if (!read.is_repeated && (claims.size() > 1 || reply.body.size() > kKeptAtOnceBytesMax)) {
    reply.reason = "rarely_read";
  } else if (read.relies_on_class && !confirmed.has_value()) {
    reply.reason = "limit";
  } else {
    if (confirmed.has_value()) claims.push_back(*confirmed);
    const Duration verdict_ends =
        read.needs_verdict ? SystemClock().Now().boot + kVerdictLife : Duration::max();
    reply.ticket = board_.TicketOf(claims, std::min(verdict_ends, read.expires_boot));
  }
  return reply;
}

// The cache counts reasons for all reads together, so one of a concurrent read may be taken.
absl::string_view ReadService::WhyUnleased(const Read& read) const {
  // Without any, a write or an eviction has ended a lease before the reply.
  absl::string_view found = "invalidated";
  uint64_t most = 0;
  for (size_t reason = 0; reason < read.uncached.size(); ++reason) {
    const uint64_t added = connection_->cached_reads()->uncached(reason) - read.uncached[reason];
    if (added > most) found = client::kUncachedNames[reason];
    most = std::max(most, added);
  }
  return found;
}

void ReadService::PublishSoon() {
  if (std::exchange(is_publishing_, true)) return;
  executor_.PostAfter(kPublishPeriod, [this] {
    is_publishing_ = false;
    if (board_.PublishDeadlines()) PublishSoon();
  });
}

}  // namespace ringleader::agent
