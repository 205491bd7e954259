#include "gateway/console/console.h"

#include <algorithm>
#include <string>
#include <utility>

#include "absl/strings/match.h"
#include "absl/strings/str_cat.h"
#include "absl/strings/strip.h"
#include "access/iam/authenticator.h"
#include "common/base/status.h"
#include "dynamodb/errors.h"
#include "dynamodb/json_writer.h"
#include "gateway/console/activity_calls.h"
#include "gateway/console/assets.h"
#include "gateway/console/bucket_calls.h"
#include "gateway/console/cluster_json.h"
#include "gateway/console/item_calls.h"
#include "gateway/console/job_calls.h"
#include "gateway/console/redis_keys.h"
#include "gateway/console/region_calls.h"
#include "gateway/console/traffic.h"
#include "gateway/console/trigger_calls.h"
#include "gateway/data/data_door.h"
#include "gateway/dynamodb/call_access.h"
#include "gateway/dynamodb/iam_endpoint.h"

namespace ringleader::console {
namespace {

constexpr int kPollsMax = 32;  // each holds a copy of the map
constexpr Duration kStatusTimeout = std::chrono::seconds(3);
constexpr const char* kSignIn = "ringleader:ConsoleLogin";  // names audit events only
constexpr const char* kJsonType = "application/json";
// The last two directives make the browser refuse every conversion of a string to markup or code.
constexpr const char* kContentSecurityPolicy =
    "default-src 'none'; script-src 'self'; style-src 'self'; img-src 'self'; connect-src 'self'; "
    "base-uri 'none'; form-action 'none'; frame-ancestors 'none'; "
    "require-trusted-types-for 'script'; trusted-types 'none'";

HttpResponse Page(int status, std::string content_type, std::string body) {
  return {.status = status,
          .content_type = std::move(content_type),
          .headers = {{"Content-Security-Policy", kContentSecurityPolicy},
                      {"X-Content-Type-Options", "nosniff"},
                      {"Cross-Origin-Opener-Policy", "same-origin"},
                      {"Cross-Origin-Resource-Policy", "same-origin"},
                      {"Referrer-Policy", "same-origin"},
                      {"Cache-Control", "no-store"}},
          .body = std::move(body),
          .is_repeatable = true};
}

HttpResponse ErrorPage(const absl::Status& error) {
  return Page(dynamodb::HttpStatusOf(dynamodb::TypeOf(error)), kJsonType,
              dynamodb::ErrorBody(error));
}

const char* ContentTypeOf(absl::string_view name) {
  if (absl::EndsWith(name, ".html")) return "text/html; charset=utf-8";
  if (absl::EndsWith(name, ".js")) return "text/javascript; charset=utf-8";
  if (absl::EndsWith(name, ".css")) return "text/css; charset=utf-8";
  if (absl::EndsWith(name, ".svg")) return "image/svg+xml";
  return "text/plain; charset=utf-8";
}

HttpResponse FilePage(absl::string_view path) {
  if (!absl::ConsumePrefix(&path, "/console/")) {
    HttpResponse redirect = Page(302, "", "");
    redirect.headers.emplace_back("Location", "/console/");
    return redirect;
  }
  const std::string name(path.empty() ? "index.html" : path);
  const std::span<const Asset> assets = Assets();
  const auto found = std::ranges::find(assets, name, &Asset::name);
  if (found == assets.end()) {
    return Page(404, ContentTypeOf(""), "The console has no such page. Open /console/.\n");
  }
  return Page(200, ContentTypeOf(name), std::string(found->content));
}

// Returns null for a request without TLS. As in the DynamoDB API, the listener serves those only in
// an open cluster and during the upgrade from one.
absl::StatusOr<access::CallerPtr> Authenticate(const Sources& sources, const HttpRequest& request,
                                               const std::string& request_id, const char* action) {
  if (!request.is_tls) return nullptr;
  if (sources.authenticator == nullptr) {
    return dynamodb::ApiError(dynamodb::ErrorType::kAccessDenied, "HTTPS needs a secured cluster");
  }
  absl::StatusOr<access::CallerPtr> caller =
      sources.authenticator->BySignature(request, action, dynamodb::OriginOf(request, request_id));
  if (!caller.ok()) return dynamodb::AccessError(caller.status());
  return caller;
}

HttpResponse SessionPage(const Sources& sources, const HttpRequest& request,
                         const std::string& request_id) {
  dynamodb::JsonWriter json;
  json.Boolean("secured", request.is_tls)
      .Integer("timeMs", sources.door.clock().WallMicros() / 1000);
  if (request.method == "POST" && request.is_tls) {
    const auto caller = Authenticate(sources, request, request_id, kSignIn);
    if (!caller.ok()) return ErrorPage(caller.status());
    sources.authenticator->authorizer().trail().RecordUsage(
        {.caller = *caller, .action = kSignIn, .is_read_only = true});
    json.Text("caller", (*caller)->Arn());
  }
  return Page(200, kJsonType, json.Finish());
}

absl::Status AuthorizeClusterPage(const Sources& sources, const HttpRequest& request,
                                  const std::string& request_id) {
  ASSIGN_OR_RETURN(const access::CallerPtr caller,
                   Authenticate(sources, request, request_id, kDescribeCluster));
  if (caller == nullptr) return absl::OkStatus();
  access::Authorizer& authorizer = sources.authenticator->authorizer();
  RETURN_IF_ERROR(dynamodb::AccessError(authorizer.Authorize(caller, kDescribeCluster, {})));
  authorizer.trail().RecordUsage(
      {.caller = caller, .action = kDescribeCluster, .is_read_only = true});
  return absl::OkStatus();
}

// Returns the parts of a worker's map that the page shows. Runs on the worker's executor.
coordinator::v1::MapUpdate ShownMap(gateway::Worker& worker) {
  const client::ClusterMap& map = worker.router().map();
  coordinator::v1::MapUpdate shown;
  shown.set_cluster_version(worker.cluster_version());
  for (const auto& [id, node] : map.nodes()) *shown.add_nodes() = node;
  for (const auto* partition : map.partitions()) *shown.add_partitions() = *partition;
  for (const auto& [parent, split] : map.splits()) *shown.add_splits() = split;
  const auto sort = [](auto& messages, auto key) {
    std::sort(messages.pointer_begin(), messages.pointer_end(),
              [key](const auto* a, const auto* b) { return (a->*key)() < (b->*key)(); });
  };
  sort(*shown.mutable_nodes(), &coordinator::v1::Node::id);
  sort(*shown.mutable_partitions(), &coordinator::v1::Partition::id);
  sort(*shown.mutable_splits(),
       &coordinator::v1::Split::lower);  // ids grow, so the oldest is first
  return shown;
}

void ServeClusterPage(const Sources& sources, HttpRespond respond) {
  using coordinator::v1::StatusResponse;
  gateway::Worker& worker = sources.door.worker(0);
  auto reply = [&worker, respond = std::move(respond)](
                   const absl::StatusOr<StatusResponse>& status) mutable {
    auto finish = [&worker, status, send = std::move(respond)](const std::string& traffic) mutable {
      send(Page(200, kJsonType, ClusterJson(ShownMap(worker), status, traffic)));
    };
    if (!status.ok()) return finish("null");
    GetTrafficJson(worker, std::move(finish));
  };
  worker.executor().Post([&worker, reply = std::move(reply)]() mutable {
    coordinator::v1::StatusRequest request;
    request.set_with_round_trips(true);
    worker.admin().Call<StatusResponse>("Status", request, kStatusTimeout, std::move(reply));
  });
}

void ServeCall(const Sources& sources, const HttpRequest& request, const std::string& request_id,
               absl::string_view method, const std::string& action, HttpRespond respond) {
  const auto caller = Authenticate(sources, request, request_id, action.c_str());
  if (!caller.ok()) return respond(ErrorPage(caller.status()));
  auto* run = action == kRedisRead ? RunRedisCall : RunJobCall;
  if (ActionOfTriggerCall(method).has_value()) run = RunTriggerCall;
  if (IsItemCall(method)) run = RunItemCall;
  if (action == kListRegions) run = RunListRegions;
  if (action == kDescribeCluster) run = RunInspect;
  if (action == kDescribeCache) run = RunListCacheClients;
  const ConsoleCall call{
      .method = std::string(method),
      .body = request.body,
      .caller = *caller,
      .authorizer = *caller == nullptr ? nullptr : &sources.authenticator->authorizer(),
      .path = sources.door.calls(),
      .has_left = request.has_left};
  const bool is_read = method == "GetItem" || method == kListBucket || action == kRedisRead;
  CallDone done = [send = std::move(respond), is_read](absl::StatusOr<std::string> json) mutable {
    HttpResponse response =
        json.ok() ? Page(200, kJsonType, *std::move(json)) : ErrorPage(json.status());
    response.is_repeatable = is_read;
    send(std::move(response));
  };
  if (method == kListBucket)
    return RunListBucket(sources.door.key_value().shard(0), call, std::move(done));
  run(sources.door.worker(0), call, std::move(done));
}

}  // namespace

dynamodb::ConsoleHandler NewHandler(Sources sources) {
  // Each poll that is in progress shares this pointer.
  return [sources = std::move(sources), polls = std::make_shared<bool>()](
             const HttpRequest& request, const std::string& request_id, HttpRespond respond) {
    if (request.path() == "/console/session") {
      return respond(SessionPage(sources, request, request_id));
    }
    if (request.method == "GET" || request.method == "HEAD") {
      return respond(FilePage(request.path()));
    }
    const absl::string_view method = absl::StripPrefix(request.path(), "/console/");
    std::optional<std::string> action = method == "redis" ? kRedisRead : ActionOfJobCall(method);
    if (!action.has_value()) action = ActionOfTriggerCall(method);
    if (IsItemCall(method)) action = absl::StrCat("dynamodb:", method);
    if (method == kListBucket) action = "dynamodb:Scan";
    if (method == "ListRegions") action = kListRegions;
    if (method == "Inspect") action = kDescribeCluster;
    if (method == "ListCacheClients") action = kDescribeCache;
    if (request.method != "POST" || (method != "cluster" && !action.has_value())) {
      return respond(ErrorPage(dynamodb::ApiError(dynamodb::ErrorType::kUnknownOperation,
                                                  "The console has no such call")));
    }
    // Calls for items pass the gateway's admission instead.
    if (IsItemCall(method) || method == kListBucket)
      return ServeCall(sources, request, request_id, method, *action, std::move(respond));
    if (polls.use_count() > kPollsMax) {
      return respond(ErrorPage(dynamodb::ApiError(dynamodb::ErrorType::kThrottling,
                                                  "Too many console requests are in progress")));
    }
    HttpRespond counted = [polls, respond = std::move(respond)](HttpResponse response) mutable {
      respond(std::move(response));
    };
    if (action.has_value())
      return ServeCall(sources, request, request_id, method, *action, std::move(counted));
    const absl::Status allowed = AuthorizeClusterPage(sources, request, request_id);
    if (!allowed.ok()) return counted(ErrorPage(allowed));
    ServeClusterPage(sources, std::move(counted));
  };
}

}  // namespace ringleader::console
