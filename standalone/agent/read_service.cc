#include "standalone/agent/read_service.h"

#include <algorithm>
#include <utility>
#include <vector>

#include "absl/strings/escaping.h"
#include "absl/strings/str_cat.h"
#include "absl/strings/str_split.h"
#include "absl/strings/strip.h"
#include "common/crypto/digest.h"
#include "gateway/dynamodb/cluster_label.h"
#include "gateway/dynamodb/operations/isolation.h"
#include "gateway/dynamodb/operations/operation_table.h"
#include "gateway/dynamodb/operations/operations.h"
#include "gateway/dynamodb/request/arn.h"
#include "gateway/dynamodb/request/parser.h"
#include "model/large_items.h"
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
constexpr size_t kDeniedTablesMax = 4096;

std::string DigestOf(const Credentials& keys) {
  if (keys.access_key_id.empty()) return "";
  return absl::BytesToHexString(crypto::Sha256(
      absl::StrCat(keys.access_key_id, "\n", keys.secret_access_key, "\n", keys.session_token)));
}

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
  Read(ReadService& service, const dynamodb::Operation& called)
      : operation(called),
        path(*service.connection_, service.board_),
        backend(path, SystemClock(), *service.bulk_, service.backend_state_) {}

  const dynamodb::Operation& operation;
  TicketedPath path;
  dynamodb::Backend backend;
  std::string table_prefix;
  std::vector<std::string> tables;
  bool needs_verdict = false;
  Respond respond;
};

ReadService::ReadService(std::unique_ptr<client::Connection> connection,
                         const Credentials& credentials, board::Writer& board)
    : board_(board),
      credentials_digest_(DigestOf(credentials)),
      executor_(connection->executor()),
      connection_(std::move(connection)) {
  connection_->RunAndWait([this](client::Router& router) {
    connection_->cached_reads()->LendTo(board_);
    cluster_label_ =
        dynamodb::ClusterLabel(router.map().formation(), !credentials_digest_.empty(), "");
  });
}

ReadService::~ReadService() { bulk_->Stop(); }

void ReadService::Handle(const std::string& request, Respond respond) {
  const std::vector<absl::string_view> lines = absl::StrSplit(request, absl::MaxSplits('\n', 3));
  if (lines.size() != 4)
    return respond({Reply::kFailed, "a request to the agent needs four lines"});
  absl::string_view prefix = lines[1];
  if (!absl::ConsumePrefix(&prefix, cluster_label_)) {
    return respond(
        {Reply::kFailed, absl::StrCat("the endpoint belongs to cluster ", lines[1],
                                      ", but the agent's coordinators to ", cluster_label_)});
  }
  if (!credentials_digest_.empty() && lines[2] != credentials_digest_)
    return respond({Reply::kFailed, "the agent has other credentials than the client"});
  if (lines[0] == "Metrics")
    return respond({Reply::kAnswer, PrometheusText(connection_->metrics())});
  const dynamodb::Operation* const operation = FindRead(lines[0]);
  if (operation == nullptr) return respond({});
  auto parsed = dynamodb::ParseRequest(operation->input, std::string(lines[3]));
  if (!parsed.ok()) return respond({});
  if (!prefix.empty() && !dynamodb::IsolateRequest(std::string(prefix), lines[0], *parsed).ok())
    return respond({});
  const auto read = std::make_shared<Read>(*this, *operation);
  read->table_prefix = std::string(prefix);
  read->tables = TablesOf(*parsed);
  read->needs_verdict = !credentials_digest_.empty() && DiffersForPolicies(lines[0], *parsed);
  read->respond = std::move(respond);
  executor_.Post(
      [this, read, input = *std::move(parsed)]() mutable { Start(read, std::move(input)); });
}

void ReadService::Start(const std::shared_ptr<Read>& read, dynamodb::Field request) {
  for (const std::string& table : read->tables) {
    // Asking for an unknown table would need the right to describe it.
    if (model::IsReservedTable(table) || read->path.router().map().FindTable(table) == nullptr)
      return read->respond({});
    const auto denied = denied_until_.find(table);
    if (read->needs_verdict && denied != denied_until_.end() &&
        SystemClock().Now().boot < denied->second)
      return read->respond({});
  }
  auto finish = [this, read](absl::StatusOr<std::string> result) {
    executor_.Post([this, read, body = std::move(result)]() mutable {
      read->respond(Finish(*read, std::move(body)));
    });
  };
  const auto call = std::make_shared<dynamodb::Call>(dynamodb::Call{
      .backend = read->backend, .request = std::move(request), .reply = std::move(finish)});
  if (!read->operation.run(call).ok()) read->respond({});
}

Reply ReadService::Finish(const Read& read, absl::StatusOr<std::string> body) {
  if (!read.path.claims().empty()) PublishSoon();
  const Duration now = SystemClock().Now().boot;
  const data::v1::Response& failure = read.path.failure();
  if (failure.error() == data::v1::ERROR_UNAVAILABLE || failure.error() == data::v1::ERROR_DEADLINE)
    return {Reply::kFailed, "the cluster did not answer the agent: " + failure.message()};
  if (failure.error() == data::v1::ERROR_PERMISSION_DENIED && read.needs_verdict) {
    if (denied_until_.size() >= kDeniedTablesMax) denied_until_.clear();
    for (const std::string& table : read.tables) denied_until_[table] = now + kDenialPause;
  }
  if (failure.error() != data::v1::ERROR_NONE || !body.ok() || body->size() > kAnswerBytesMax)
    return {};
  if (!read.table_prefix.empty()) body = dynamodb::WithoutPrefix(read.table_prefix, body);
  if (!read.path.is_leased())
    return read.needs_verdict ? Reply() : Reply{Reply::kAnswer, *std::move(body)};
  const Duration expires = read.needs_verdict ? now + kVerdictLife : Duration::max();
  return {read.needs_verdict ? Reply::kNeedsVerdict : Reply::kAnswer, *std::move(body),
          board_.TicketOf(read.path.claims(), expires)};
}

void ReadService::PublishSoon() {
  if (std::exchange(is_publishing_, true)) return;
  executor_.PostAfter(kPublishPeriod, [this] {
    is_publishing_ = false;
    if (board_.PublishDeadlines()) PublishSoon();
  });
}

}  // namespace ringleader::agent
