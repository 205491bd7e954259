#include "gateway/dynamodb/gateway.h"

#include <algorithm>
#include <array>
#include <utility>

#include "absl/strings/ascii.h"
#include "absl/strings/match.h"
#include "absl/strings/str_cat.h"
#include "absl/strings/str_split.h"
#include "absl/strings/strip.h"
#include "access/iam/action_service.h"
#include "access/iam/query_protocol.h"
#include "common/base/check.h"
#include "common/base/crc32c.h"
#include "common/base/status.h"
#include "common/env/random.h"
#include "dynamodb/errors.h"
#include "dynamodb/request/arn.h"
#include "dynamodb/request/parser.h"
#include "gateway/calls/gateway_call.h"
#include "gateway/data/data_door.h"
#include "gateway/dynamodb/browser_origins.h"
#include "gateway/dynamodb/call_access.h"
#include "gateway/dynamodb/cluster_label.h"
#include "gateway/dynamodb/content_coding.h"
#include "gateway/dynamodb/iam_endpoint.h"
#include "gateway/dynamodb/lambda/lambda_endpoint.h"
#include "gateway/dynamodb/operations/isolation.h"
#include "gateway/dynamodb/operations/operation_table.h"
#include "gateway/dynamodb/operations/operations.h"
#include "gateway/dynamodb/request_guesses.h"
#include "gateway/workers/buffer_limits.h"
#include "jobs/formats/compression.h"
#include "model/item_codec.h"
#include "model/json.h"

namespace ringleader::dynamodb {
namespace {

constexpr absl::string_view kTargetPrefix = "DynamoDB_20120810.";
constexpr absl::string_view kStreamsTargetPrefix = "DynamoDBStreams_20120810.";
constexpr absl::string_view kJsonContentType = "application/x-amz-json-1.0";
constexpr size_t kGzipBytesMin = 4096;
// A decompressed body is held as JSON, parsed, and in the messages for its node.
constexpr uint64_t kInflatedCopies = 3;

size_t ConnectionsThatFit(bool has_tls) {
  const uint64_t bytes_each = has_tls ? 128 << 10 : 32 << 10;
  return gateway::BufferLimit(1 << 30, 32 << 20) / bytes_each;
}

HttpServerOptions ServerOptions(const GatewayOptions& given) {
  HttpServerOptions options;
  options.threads = given.threads;
  options.body_bytes_max = model::kJsonBytesMax;
  options.memory_bytes_max = gateway::BufferLimit(6 * model::kJsonBytesMax, model::kJsonBytesMax);
  options.uncounted_body_bytes = 8 << 10;
  options.connections_max = given.connections_max != 0
                                ? given.connections_max
                                : ConnectionsThatFit(given.listener.tls != nullptr);
  options.pipeline_max = 2;
  options.request_max = std::chrono::seconds(10);
  options.body_bytes_per_second = 1 << 20;
  options.idle_max = given.idle_max;
  // Longer than a request waits for the nodes, so that a stop cuts none off.
  options.drain_max = client::RouterOptions().timeout + std::chrono::seconds(2);
  return options;
}

// Returns the region of "Credential=KEY/DATE/REGION/SERVICE/aws4_request", or `otherwise`.
absl::string_view RegionOf(const HttpRequest& request,
                           absl::string_view scope_end = "/dynamodb/aws4_request",
                           absl::string_view otherwise = "us-east-1") {
  const absl::string_view header = request.Header("authorization");
  const size_t end = header.find(scope_end);
  absl::string_view region = header.substr(0, end == absl::string_view::npos ? 0 : end);
  region.remove_prefix(region.rfind('/') + 1);
  const bool is_name = std::all_of(region.begin(), region.end(), [](unsigned char c) {
    return absl::ascii_isalnum(c) || c == '-';
  });
  return is_name && !region.empty() ? region : otherwise;
}

absl::StatusOr<std::string> DecodedBody(HttpRequest& request) {
  const absl::string_view coding = request.Header("content-encoding");
  if (absl::EqualsIgnoreCase(coding, "gzip")) return Gunzip(request.body, model::kJsonBytesMax);
  // Version 1 of the Java SDK names its protocol here.
  if (coding.empty() || coding == "identity" || coding == "amz-1.0") return std::move(request.body);
  return model::SerializationError(absl::StrCat("Unsupported Content-Encoding: ", coding));
}

// Returns the tables of a batch or a transaction. Those of statements are added when they run.
std::shared_ptr<TableErrors> TablesOfBatch(const Field& request) {
  auto tables = std::make_shared<TableErrors>();
  for (const Field& entry : request["RequestItems"].children)
    tables->emplace(TableNameOf(entry.name), ErrorType::kNone);
  for (const Field& item : request["TransactItems"].children) {
    for (const Field& action : item.children)
      tables->emplace(TableNameOf(action["TableName"].text), ErrorType::kNone);
  }
  return tables;
}

// The statements of one request either all read or all write.
bool HasSelect(const Field& request) {
  for (const char* list : {"Statements", "TransactStatements"}) {
    if (!request[list].children.empty()) return HasSelect(request[list].children.front());
  }
  return absl::StartsWithIgnoreCase(absl::StripLeadingAsciiWhitespace(request["Statement"].text),
                                    "select");
}

serving::TableResult TableResultOfError(ErrorType error) {
  if (error == ErrorType::kNone) return serving::TableResult::kOk;
  if (error == ErrorType::kThrottling || error == ErrorType::kProvisionedThroughputExceeded)
    return serving::TableResult::kThrottled;
  return HttpStatusOf(error) >= 500 ? serving::TableResult::kServerError
                                    : serving::TableResult::kClientError;
}

}  // namespace

// An operation with its metrics.
struct Gateway::Route {
  absl::string_view name() const { return operation == nullptr ? "unknown" : operation->name; }
  bool Has(uint8_t trait) const { return operation != nullptr && (operation->traits & trait) != 0; }
  bool IsForItems() const { return operation != nullptr && operation->permission.is_by_requests; }

  const Operation* operation = nullptr;
  std::array<StripedCounter, kErrorTypes> results;
  StripedHistogram latency{LatencyBounds()};
};

// The state that is needed to respond to one request.
struct Gateway::Reply {
  Route& route;
  Instant received;
  bool accepts_gzip = false;
  HttpResponse response;
  HttpRespond respond;
  std::string request_id;
  // These two are null before Attach.
  Backend* backend = nullptr;  // of the connection's worker
  std::shared_ptr<gateway::GatewayCall> call = nullptr;
  access::CallerPtr caller = nullptr;
  std::unique_ptr<access::AuditEvent> event = nullptr;  // to be recorded with the outcome
  std::shared_ptr<TableErrors> table_errors = nullptr;  // null with a TableName
  std::string region = {};                              // for the ARNs in an error
};

Gateway::Gateway(GatewayOptions options, Threads& threads, Clock& clock, Random random)
    : options_(std::move(options)),
      threads_(threads),
      clock_(clock),
      request_id_prefix_(
          absl::AsciiStrToUpper(absl::StrCat(absl::Hex(random.Next(), absl::kZeroPad16)))),
      backend_state_(std::make_unique<BackendState>(random.Fork(), options_.local)) {
  for (const Operation& operation : Operations()) {
    routes_.emplace_back(std::make_unique<Route>())->operation = &operation;
  }
  routes_.push_back(std::make_unique<Route>());
}

Gateway::~Gateway() { Stop(); }

absl::Status Gateway::Listen(absl::string_view address) {
  HttpServerOptions server = ServerOptions(options_);
  server.policy = options_.listener;
  server.refusal = std::bind_front(&Gateway::Refusal, this);
  server.budget = [this] { return is_attached_ ? calls_->budget() : nullptr; };
  ASSIGN_OR_RETURN(server_,
                   HttpServer::Start(address, server, std::bind_front(&Gateway::Handle, this)));
  return absl::OkStatus();
}

void Gateway::Attach(GatewayParts parts) {
  CHECK(!is_attached_);
  for (size_t number = 0; number < parts.door.workers(); ++number) {
    Executor& bulk = *bulk_.emplace_back(threads_.Start("dynamodb-bulk"));
    backends_.push_back(std::make_unique<Backend>(parts.door.path(number), parts.door.clock(), bulk,
                                                  *backend_state_));
  }
  access_ = parts.access;
  calls_ = parts.door.calls();
  console_ = std::move(parts.console);
  trouble_ = std::move(parts.trouble);
  is_attached_ = true;
}

void Gateway::Stop() {
  if (server_ != nullptr) server_->Stop();
  for (const auto& bulk : bulk_) bulk->Stop();
}

Gateway::Route& Gateway::RouteOf(absl::string_view target) {
  const bool is_streams_api = absl::ConsumePrefix(&target, kStreamsTargetPrefix);
  if (!is_streams_api && !absl::ConsumePrefix(&target, kTargetPrefix)) return *routes_.back();
  return **std::find_if(routes_.begin(), routes_.end() - 1, [&](const auto& route) {
    return route->name() == target && route->Has(kStreamsApi) == is_streams_api;
  });
}

HttpHeaders Gateway::CorsHeaders(const HttpRequest& request) const {
  const std::vector<std::string>& origins = options_.cors_origins;
  const absl::string_view origin = request.Header("origin");
  const auto allowed = std::find_if(origins.begin(), origins.end(), [&](const std::string& each) {
    return each == "*" || each == origin;
  });
  if (origin.empty() || allowed == origins.end()) return {};
  HttpHeaders headers = {{"Access-Control-Allow-Origin", *allowed},
                         {"Access-Control-Expose-Headers",
                          "x-amzn-RequestId,x-amzn-ErrorType,x-amzn-ErrorMessage,x-amz-crc32,Date"},
                         {"Vary", "Origin"}};
  if (request.method != "OPTIONS") return headers;
  headers.emplace_back("Access-Control-Max-Age", "172800");
  if (const auto method = request.Header("access-control-request-method"); !method.empty()) {
    headers.emplace_back("Access-Control-Allow-Methods", method);
  }
  if (const auto names = request.Header("access-control-request-headers"); !names.empty()) {
    headers.emplace_back("Access-Control-Allow-Headers", names);
  }
  return headers;
}

std::string Gateway::NewRequestId() {
  return absl::StrCat(request_id_prefix_, absl::Dec(++next_request_id_, absl::kZeroPad16));
}

void Gateway::Stamp(HttpResponse& response, std::string request_id) {
  response.headers.emplace_back("x-amzn-RequestId", std::move(request_id));
  response.headers.emplace_back("x-amz-crc32", absl::StrCat(BodyChecksum(response.body)));
  response.close |= sheds_connections_;
}

// A request over TLS needs a signature, which no foreign page can make, so its Host and Origin are
// not checked here or in Handle.
void Gateway::HandleConsole(const HttpRequest& request, HttpRespond respond) {
  if (!request.is_tls && !HasTrustedHost(request, options_.console_hosts)) {
    return respond({.status = 403,
                    .body = "The console is not served under this host name. Use localhost or an "
                            "IP address, or add the name to --console-hosts.\n"});
  }
  if (!request.is_tls && HasForeignOrigin(request, options_.console_hosts)) {
    return respond({.status = 403, .body = "The console refuses calls from other origins.\n"});
  }
  if (!is_attached_ || !console_) {
    return respond({.status = 503, .body = "The gateway is starting. Reload the page.\n"});
  }
  console_(request, NewRequestId(), std::move(respond));
}

void Gateway::Handle(HttpRequest request, HttpRespond respond) {
  if (request.path() == "/console" || absl::StartsWith(request.path(), "/console/")) {
    return HandleConsole(request, std::move(respond));
  }
  HttpResponse response{.headers = CorsHeaders(request)};
  const bool is_listed_origin = !response.headers.empty();
  const bool is_lambda = IsLambdaRequest(request);
  if ((request.method == "POST" || is_lambda) && !request.is_tls && !is_listed_origin &&
      HasForeignOrigin(request, options_.console_hosts)) {
    return respond(Refusal(403,
                           "Pages of this origin may not call the API. Add the origin to "
                           "--dynamodb-cors-origins."));
  }
  if (is_lambda) {
    LambdaContext context{.region = std::string(RegionOf(request, "/lambda/aws4_request")),
                          .request_id = NewRequestId()};
    if (is_attached_) {
      context.backend = backends_[0].get();
      context.access = access_;
    }
    response.close = sheds_connections_;
    return ServeLambdaRequest(context, request, std::move(response), std::move(respond));
  }
  if (request.method == "POST" && is_attached_ && iam::IsQueryRequest(request)) {
    const std::string request_id = NewRequestId();
    response.headers.emplace_back("x-amzn-RequestId", request_id);
    return ServeIamRequest(access_, request, request_id, std::move(response), std::move(respond));
  }
  if (request.method == "POST") {
    const Instant now = clock_.Now();
    Reply reply{RouteOf(request.Header("x-amz-target")),
                {.raw = now.raw - request.socket_wait, .boot = now.boot - request.socket_wait},
                AcceptsGzip(request.Header("accept-encoding")),
                std::move(response),
                std::move(respond),
                NewRequestId()};
    if (is_attached_)
      reply.backend = backends_[crc32c::Value(request.peer) % backends_.size()].get();
    return Admit(std::move(request), std::move(reply));
  }
  if (request.method == "GET" && !request.Header(kClusterLabelHeader).empty())
    return ConfirmLabel(request, std::move(respond));
  // Load balancers probe "/", as they can at DynamoDB.
  if ((request.method == "GET" || request.method == "HEAD") && request.path() == "/") {
    const std::string trouble = !is_attached_ ? "The gateway is starting."
                                : trouble_    ? trouble_()
                                              : "";
    response.status = !trouble.empty() ? 503 : options_.local.is_healthy_with_400 ? 400 : 200;
    // The port is public, so the cause is only on the admin pages.
    response.body =
        absl::StrCat(trouble.empty() ? "healthy: " : "not ready: ", request.Header("host"), " ");
  } else if (request.method != "OPTIONS") {
    response.status = 404;
    response.content_type = std::string(kJsonContentType);
    response.body = ErrorBody(ApiError(ErrorType::kUnknownOperation, ""));
  }
  Stamp(response, NewRequestId());
  respond(std::move(response));
}

std::string Gateway::TablePrefix(const HttpRequest& request) const {
  return options_.isolates ? PrefixOfAccessKey(request.Header("authorization")) : "";
}

// The request executes nothing and reveals only the cluster's random id, so it needs no signature.
void Gateway::ConfirmLabel(const HttpRequest& request, HttpRespond respond) const {
  HttpResponse response;
  // The next confirmation then takes a new connection, which a balancer may route elsewhere.
  response.close = true;
  if (const uint64_t formation = is_attached_ ? backends_[0]->path().formation() : 0) {
    response.headers.emplace_back(kClusterLabelHeader,
                                  ClusterLabel(formation, request.is_tls, TablePrefix(request)));
  }
  response.headers.emplace_back("Cache-Control", "no-store");
  respond(std::move(response));
}

// Calls for tables and backups never wait, so an operator can still act on an overload.
void Gateway::Admit(HttpRequest request, Reply reply) {
  if (reply.backend == nullptr) return Invoke(std::move(request), std::move(reply));
  const Route& route = reply.route;
  // Changes of tables and backups are slow by nature, and would displace others as slow requests.
  gateway::GatewayCall::Terms terms{
      .protocol = "dynamodb",
      .arrival =
          GuessArrival(route.name(), route.IsForItems() ? request.body : absl::string_view()),
      .is_read = route.Has(kRepeatable),
      .is_queued = route.IsForItems(),
      .is_counted = route.IsForItems()};
  terms.arrival.socket_wait = request.socket_wait;
  terms.arrival.has_left = request.has_left;
  Executor& bulk = *bulk_[crc32c::Value(request.peer) % bulk_.size()];
  auto handler = [this, request = std::move(request), reply = std::move(reply)](
                     std::shared_ptr<gateway::GatewayCall> call, bool is_admitted) mutable {
    reply.call = std::move(call);
    if (is_admitted) return Invoke(std::move(request), std::move(reply));
    Finish(reply, ApiError(ErrorType::kThrottling,
                           "The cluster is overloaded with such requests for this table. "
                           "The request was not executed; send it again later"));
  };
  gateway::GatewayCall::Run(calls_, std::move(terms), bulk, std::move(handler));
}

// The listener serves a request without TLS only in an open cluster and during the upgrade from
// one.
absl::Status Gateway::Authenticate(const HttpRequest& request, Reply& reply) {
  if (!request.is_tls) return absl::OkStatus();
  if (reply.backend == nullptr || access_ == nullptr) {
    return ApiError(ErrorType::kServiceUnavailable, "The gateway is starting");
  }
  absl::StatusOr<access::CallerPtr> caller = access_->authenticator().BySignature(
      request, absl::StrCat("dynamodb:", reply.route.name()), OriginOf(request, reply.request_id));
  if (!caller.ok()) return AccessError(caller.status());
  reply.caller = *std::move(caller);
  return absl::OkStatus();
}

absl::StatusOr<std::shared_ptr<Backend>> Gateway::Authorize(const Field& request, bool is_caching,
                                                            Reply& reply) {
  if (reply.caller == nullptr) return reply.backend->For(reply.call, nullptr, is_caching);
  access::Authorizer& authorizer = access_->authenticator().authorizer();
  reply.call->Identify({.caller = reply.caller,
                        .authorizer = &authorizer,
                        .api_operation = std::string(reply.route.name()),
                        .consumed_capacity = request["ReturnConsumedCapacity"].text});
  auto call_access =
      std::make_shared<const CallAccess>(authorizer, reply.caller, *reply.route.operation);
  ASSIGN_OR_RETURN(std::optional<access::AuditEvent> event,
                   call_access->AuthorizeOperation(request));
  if (event.has_value()) reply.event = std::make_unique<access::AuditEvent>(*std::move(event));
  return reply.backend->For(reply.call, std::move(call_access), is_caching);
}

void Gateway::Invoke(HttpRequest request, Reply reply) {
  const Route& route = reply.route;
  if (absl::Status status = Authenticate(request, reply); !status.ok()) {
    return Finish(reply, std::move(status));
  }
  if (route.operation == nullptr) {
    return Finish(reply, ApiError(ErrorType::kUnknownOperation,
                                  absl::StrCat("Ringleader does not support the operation '",
                                               request.Header("x-amz-target"), "'")));
  }
  const size_t sent_bytes = request.body.size();
  absl::StatusOr<std::string> body = DecodedBody(request);
  if (absl::IsOutOfRange(body.status()))
    return reply.respond(Refusal(413, "the decompressed body is longer than 16 MiB"));
  if (!body.ok()) return Finish(reply, body.status());
  if (body->size() > sent_bytes && reply.call != nullptr &&
      !reply.call->Hold(kInflatedCopies * body->size())) {
    return Finish(reply,
                  ApiError(ErrorType::kThrottling, "Too many compressed requests are in progress"));
  }
  Start(request, *std::move(body), std::move(reply));
}

void Gateway::Start(const HttpRequest& request, std::string body, Reply reply) {
  const Route& route = reply.route;
  Backend* const backend = reply.backend;
  const std::string prefix = TablePrefix(request);
  SdkCall sdk;
  if (backend != nullptr && !route.Has(kRepeatable)) {
    sdk =
        SdkCall(request, body, reply.caller == nullptr ? "" : reply.caller->principal_id(), prefix);
  }
  absl::StatusOr<Field> parsed = ParseRequest(route.operation->input, std::move(body));
  if (!parsed.ok()) return Finish(reply, parsed.status());
  if (options_.isolates) {
    const absl::Status isolated = IsolateRequest(prefix, route.name(), *parsed);
    if (!isolated.ok()) return Finish(reply, isolated);
  }
  if (backend == nullptr)
    return Finish(reply, ApiError(ErrorType::kServiceUnavailable, "The gateway is starting"));
  const bool is_caching = !request.Header(kClusterLabelHeader).empty();
  const absl::StatusOr<std::shared_ptr<Backend>> guarded = Authorize(*parsed, is_caching, reply);
  if (!guarded.ok()) return Finish(reply, guarded.status());
  if (is_caching) {
    reply.response.headers.emplace_back(
        kClusterLabelHeader, ClusterLabel(backend->path().formation(), request.is_tls, prefix));
  }
  if (const Field& named = (*parsed)["TableName"]) {
    reply.call->set_table(TableNameOf(named.text));
  } else {
    reply.table_errors = TablesOfBatch(*parsed);
    reply.call->set_is_read(route.Has(kRepeatable) || HasSelect(*parsed));
  }
  std::shared_ptr<TableErrors> table_errors = reply.table_errors;
  reply.region = std::string(RegionOf(request));
  const auto call = std::make_shared<Call>(
      Call{**guarded, *std::move(parsed), reply.region, model::Readable(request.Header("host")),
           [this, prefix, reply = std::move(reply)](absl::StatusOr<std::string> result) mutable {
             if (!prefix.empty()) result = WithoutPrefix(prefix, result);
             Finish(reply, std::move(result));
           },
           *guarded, std::string(RegionOf(request, "/dynamodb/aws4_request", "")), sdk,
           std::move(table_errors)});
  const auto run = [call, &route](absl::Status status) {
    if (status.ok()) status = route.operation->run(call);
    if (!status.ok()) call->reply(std::move(status));
  };
  if (prefix.empty() || !options_.local.prepare_tables) return run(absl::OkStatus());
  options_.local.prepare_tables(prefix, run);
}

void Gateway::Finish(Reply& reply, absl::StatusOr<std::string> body) {
  // A large response waits for a bulk executor. That of a read can be dropped if it has no room.
  if (body.ok() && body->size() >= kBulkBytesMin && reply.call != nullptr &&
      !reply.call->HoldResponse(body->size()) && reply.route.Has(kRepeatable)) {
    body = ApiError(ErrorType::kThrottling, "Too many large responses are in progress");
  }
  const ErrorType error = TypeOf(body.status());
  if (reply.event != nullptr && !body.ok()) {
    reply.event->error_code = std::string(ErrorName(error));
    reply.event->error_message = std::string(body.status().message());
  }
  HttpResponse& response = reply.response;
  response.status = HttpStatusOf(error);
  response.content_type = std::string(kJsonContentType);
  response.body = body.ok() ? *std::move(body) : ErrorBody(body.status(), reply.region);
  response.is_repeatable = reply.route.Has(kRepeatable);
  const size_t bytes = response.body.size();
  if (bytes < kBulkBytesMin || reply.backend == nullptr) return Send(reply, error);
  Backend& backend = *reply.backend;
  backend.RunInBulk([this, large = std::move(reply), error]() mutable { Send(large, error); });
}

void Gateway::Send(Reply& reply, ErrorType error) {
  HttpResponse& response = reply.response;
  if (reply.call != nullptr) End(reply, error);
  // DynamoDB compresses no error, and the synchronous Java clients cannot read a compressed one.
  if (reply.accepts_gzip && error == ErrorType::kNone && response.body.size() >= kGzipBytesMin) {
    response.body = records::Gzip(response.body);
    response.headers.emplace_back("Content-Encoding", "gzip");
  }
  const Duration elapsed = HolderElapsed(reply.received, clock_.Now());
  Stamp(response, std::move(reply.request_id));
  reply.route.results[static_cast<size_t>(error)].Add();
  reply.route.latency.Observe(elapsed);
  if (reply.event == nullptr) return reply.respond(std::move(response));
  Task respond = [send = std::move(reply.respond), response = std::move(response)]() mutable {
    send(std::move(response));
  };
  access::AuditTrail& trail = access_->authenticator().authorizer().trail();
  if (!reply.event->is_read_only) return trail.RecordChange(*reply.event, std::move(respond));
  trail.RecordUsage(*reply.event);
  respond();
}

void Gateway::End(const Reply& reply, ErrorType error) {
  gateway::GatewayCall::Outcome outcome{
      .result = TableResultOfError(error),
      .response_bytes = reply.response.body.size(),
      .error = error == ErrorType::kNone ? absl::string_view() : ErrorName(error),
      .request_id = reply.request_id};
  if (reply.table_errors != nullptr) {
    for (const auto& [table, of_parts] : *reply.table_errors)
      outcome.tables.emplace_back(table, TableResultOfError(std::max(error, of_parts)));
  }
  reply.call->End(outcome);
}

// The server reports with 503 that it has no memory for a body. DynamoDB's word for overload is
// throttling.
HttpResponse Gateway::Refusal(int status, absl::string_view reason) {
  const ErrorType error = status == 503   ? ErrorType::kThrottling
                          : status == 400 ? ErrorType::kSerialization
                          : status == 403 ? ErrorType::kAccessDenied
                                          : ErrorType::kValidation;
  HttpResponse response{.status = status == 503 ? HttpStatusOf(error) : status,
                        .content_type = std::string(kJsonContentType),
                        .body = ErrorBody(ApiError(error, reason))};
  Stamp(response, NewRequestId());
  routes_.back()->results[static_cast<size_t>(error)].Add();
  return response;
}

void Gateway::Collect(MetricSink& sink) const {
  for (const auto& route : routes_) {
    const std::string name(route->name());
    uint64_t requests = 0;
    for (size_t result = 0; result < kErrorTypes; ++result) {
      const uint64_t count = route->results[result].value();
      requests += count;
      // Successes are reported from the start, so that a rate has a beginning.
      if (count == 0 && result != 0) continue;
      sink.Counter("ringleader_dynamodb_requests_total",
                   "DynamoDB API requests, by operation and result.", static_cast<double>(count),
                   {{"operation", name},
                    {"result", std::string(ErrorName(static_cast<ErrorType>(result)))}});
    }
    if (requests == 0 && route != routes_.front()) continue;
    sink.Histogram("ringleader_dynamodb_request_duration_seconds",
                   "From the arrival of a DynamoDB API request to its response.", route->latency,
                   kNanoseconds, {{"operation", name}});
  }
  sink.Gauge("ringleader_dynamodb_connections", "Open HTTP connections to the DynamoDB API.",
             static_cast<double>(connections()));
  sink.Counter("ringleader_dynamodb_connections_turned_away_total",
               "HTTP connections that were closed or replaced because too many were open.",
               server_ == nullptr ? 0 : static_cast<double>(server_->statistics().turned_away));
}

uint64_t Gateway::requests() const {
  uint64_t requests = 0;
  for (const auto& route : routes_) requests += route->latency.Read().count();
  return requests;
}

}  // namespace ringleader::dynamodb
