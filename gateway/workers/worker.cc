#include "gateway/workers/worker.h"

#include <algorithm>
#include <utility>

#include "absl/strings/str_cat.h"
#include "client/protocol/table_description.h"
#include "client/routing/request_key.h"
#include "client/routing/router.h"
#include "common/base/logging.h"
#include "common/env/turn.h"

namespace ringleader::gateway {
namespace {

using data::v1::Response;

constexpr uint32_t kThrottledRetryMs = 20;
constexpr uint32_t kUnavailableRetryMs = 100;
constexpr Duration kIndexQuestionTimeout = std::chrono::seconds(2);
constexpr size_t kIndexQuestionsMax = 256;

// A gateway's caller does not route, so it has no use for a wrong route or schema.
void MakeOutward(Response& response) {
  response.clear_route_hint();
  if (response.error() == data::v1::ERROR_WRONG_ROUTE ||
      response.error() == data::v1::ERROR_WRONG_SCHEMA) {
    response.set_error(data::v1::ERROR_UNAVAILABLE);
  }
  if (response.error() == data::v1::ERROR_RESOURCE_EXHAUSTED && response.retry_after_ms() == 0) {
    response.set_retry_after_ms(kThrottledRetryMs);
  }
}

}  // namespace

Response UnavailableResponse(uint64_t id, std::string message) {
  Response response;
  response.set_id(id);
  response.set_error(data::v1::ERROR_UNAVAILABLE);
  response.set_message(std::move(message));
  response.set_retry_after_ms(kUnavailableRetryMs);
  return response;
}

Worker::Worker(const WorkerOptions& options, std::unique_ptr<Executor> executor, Network& network,
               Clock& clock, Random& random)
    : versions_(options.versions),
      executor_(std::move(executor)),
      router_(std::make_unique<client::Router>(options.router, network, *executor_, clock,
                                               random.Fork())),
      admin_(*router_, network, *executor_, random.Fork()) {
  SetTurnPolicy(*executor_, TurnPolicy::kNeverBlocks);
  router_->AskForTablesBy(client::AskMetadataLeader(admin_));
  if (options.cache.bytes_max == 0) return;
  cached_ = std::make_unique<client::CachedReads>(options.cache, *router_, network, *executor_,
                                                  clock, random.Fork(), options.lane);
  executor_->Post([this] { cached_->Start(); });
}

Worker::~Worker() = default;

client::RequestSender& Worker::router() { return *router_; }

void Worker::ApplyMap(std::shared_ptr<const coordinator::v1::MapUpdate> update,
                      std::function<void()> on_misfit) {
  executor_->Post([this, update = std::move(update), on_misfit = std::move(on_misfit)] {
    if (const auto applied = router_->live_map().Apply(*update); !applied.ok()) {
      LogError("the map of this gateway: ", applied.status().ToString());
      if (!update->complete()) on_misfit();
    }
    // A recovery of the coordinators replaces their empty cluster with one that may be older.
    const uint32_t known = formation_ == router_->map().formation() ? cluster_version_.load() : 0;
    cluster_version_ = std::max({known, update->cluster_version(), 1U});
    formation_ = router_->map().formation();
    serves_ = router_->map().routable() && versions_.Holds(cluster_version_);
  });
}

std::string Worker::Refusal() const {
  if (serves_) return "";
  const uint32_t version = cluster_version_;
  if (version == 0) return "The gateway does not know the cluster yet.";
  if (versions_.Holds(version)) return "The cluster has no partitions yet: it waits for nodes.";
  return absl::StrCat("The cluster is at version ", version, ", and this gateway runs ",
                      versions_.Text(), ". ",
                      version < versions_.oldest
                          ? "Upgrade every process, then run `ringctl cluster version --raise`."
                          : "Upgrade the gateway.");
}

void Worker::ExecuteFrom(Worker& home, flow::Callers callers, data::v1::Request request,
                         client::ResponseCallback done) {
  if (!serves_) return done(UnavailableResponse(request.id(), Refusal()));
  request.set_relayed(true);
  client::ResponseCallback outward = [done = std::move(done)](Response&& response) mutable {
    MakeOutward(response);
    done(std::move(response));
  };
  if (!client::IndexNameOf(request).empty()) {
    executor_->Post([this, read = std::move(request), reply = std::move(outward)]() mutable {
      ReadIndex(std::move(read), std::move(reply));
    });
  } else if (request.has_get() || request.has_query()) {
    Send(home, std::move(request), std::move(outward));
  } else {
    client::CachedReads::ReleaseBeforeWrite(caches_, request);
    router_->ExecuteFor(std::move(callers), std::move(request), std::move(outward));
  }
}

void Worker::Send(Worker& home, data::v1::Request request, client::ResponseCallback done) {
  if (cached_ == nullptr) return router_->Execute(std::move(request), std::move(done));
  cached_->Execute(std::move(request), std::move(done), home.router_.get());
}

// The router confirms a missing table with the metadata leader, but judges an index by its map. It
// therefore gets only reads of an index that is readable in that map.
void Worker::ReadIndex(data::v1::Request request, client::ResponseCallback done) {
  const client::ClusterMap& map = router_->map();
  const client::MapTable* const table = request.table_case() == data::v1::Request::kTableId
                                            ? map.FindTable(request.table_id())
                                            : map.FindTable(request.table_name());
  if (table == nullptr ||
      client::CheckIndexIsReadable(table->schema, client::IndexNameOf(request)).ok()) {
    return Send(*this, std::move(request), std::move(done));
  }
  if (index_questions_ >= kIndexQuestionsMax) {
    return done(UnavailableResponse(request.id(), "too many requests name an unknown index"));
  }
  ++index_questions_;
  coordinator::v1::TableRequest question;
  question.set_name(table->schema.name);
  admin_.Call<coordinator::v1::TableResponse>(
      "DescribeTable", question, kIndexQuestionTimeout,
      [this, read = std::move(request), reply = std::move(done)](
          const absl::StatusOr<coordinator::v1::TableResponse>& answer) mutable {
        --index_questions_;
        if (answer.ok()) return ReadIndexOf(answer->table(), std::move(read), std::move(reply));
        Response response = UnavailableResponse(read.id(), std::string(answer.status().message()));
        if (KindOf(answer.status()) == ErrorKind::kNotFound) {
          response.set_error(data::v1::ERROR_TABLE_NOT_FOUND);
        }
        reply(std::move(response));
      });
}

void Worker::ReadIndexOf(const coordinator::v1::Table& current, data::v1::Request request,
                         client::ResponseCallback done) {
  const std::string index(client::IndexNameOf(request));
  if (const absl::Status status = client::CheckIndexIsReadable(client::SchemaOf(current), index);
      !status.ok()) {
    Response response;
    response.set_id(request.id());
    response.set_error(data::v1::ERROR_VALIDATION);
    response.set_message(std::string(status.message()));
    return done(std::move(response));
  }
  const auto is_current = [table = current.id(), index](const client::ClusterMap& map) {
    const client::MapTable* const known = map.FindTable(table);
    return known != nullptr && client::CheckIndexIsReadable(known->schema, index).ok();
  };
  AwaitMap(
      kIndexQuestionTimeout, is_current,
      [this, read = std::move(request), reply = std::move(done)](bool is_reached) mutable {
        if (is_reached) return router_->Execute(std::move(read), std::move(reply));
        reply(UnavailableResponse(read.id(), "the gateway's map of the cluster is out of date"));
      });
}

}  // namespace ringleader::gateway
