#include "gateway/data/data_door.h"

#include <algorithm>
#include <map>
#include <utility>

#include "absl/strings/str_cat.h"
#include "client/routing/router.h"
#include "common/base/check.h"
#include "common/base/crc32c.h"
#include "gateway/calls/gateway_call.h"
#include "model/large_items.h"

namespace ringleader::gateway {
namespace {

using data::v1::Response;
using gateway::Worker;

// Each cache has a session at every node, and must hold the largest items.
constexpr uint64_t kWorkerCacheBytesMin = 8 << 20;
// Detours are not cached, so they end soon after their link has recovered.
constexpr Duration kDetourProbePauseMax = std::chrono::seconds(8);

size_t CountCaches(const DataDoorOptions& options) {
  if (options.cache.bytes_max == 0) return 0;
  return std::clamp<size_t>(options.cache.bytes_max / kWorkerCacheBytesMin, 1, options.workers);
}

gateway::WorkerOptions WorkerOptionsOf(const DataDoorOptions& options, size_t number) {
  gateway::WorkerOptions worker{.cache = options.cache, .versions = options.versions};
  worker.router.route = client::RouteMode::kDirect;
  worker.router.attempt_timeout = options.attempt_timeout;
  worker.router.passes_throttling = true;
  worker.router.detours = {
      .is_allowed = true, .coordinators = options.coordinators, .own_address = options.own_address};
  worker.router.unreachable_max = kDetourProbePauseMax;
  const size_t caches = CountCaches(options);
  worker.cache.bytes_max = number < caches ? options.cache.bytes_max / caches : 0;
  worker.lane.fill_wait_max = options.fill_wait_max;
  worker.lane.is_gateway = true;
  return worker;
}

serving::DataServerOptions ServerOptionsOf(serving::Activity& activity,
                                           std::shared_ptr<flow::ByteBudget> budget,
                                           serving::DataServerOptions server) {
  server.on_slow = std::bind_front(&serving::Activity::AddSlowGrpc, &activity);
  server.tables = &activity.tables();
  server.budget = std::move(budget);
  return server;
}

std::string WorkerName(size_t number) {
  return number == 0 ? "data-door" : absl::StrCat("data-door-", number);
}

Response Reserved(uint64_t id) {
  Response response;
  response.set_id(id);
  response.set_error(data::v1::ERROR_VALIDATION);
  response.set_message(std::string(model::kTableIsReserved));
  return response;
}

// SilenceSharer tells all workers of a node that one of them cannot reach. Consecutive requests of
// a client use different workers, and would otherwise wait for a timeout at each. It runs on the
// executor of `finder`.
struct SilenceSharer {
  // All requests to the node time out together, and one message is enough.
  static constexpr Duration kPause = std::chrono::milliseconds(500);

  void operator()(const std::string& address) {
    if (links != nullptr) links->Suspect(address);
    const Instant now = clock.Now();
    std::erase_if(shared,
                  [&](const auto& each) { return WaiterElapsed(each.second, now) >= kPause; });
    if (!shared.try_emplace(address, now).second) return;
    for (const auto& each : workers) {
      if (each.get() == &finder) continue;
      each->executor().Post(
          [&router = each->router_for_setup(), address] { router.AdoptSilence(address); });
    }
  }

  const std::vector<std::unique_ptr<Worker>>& workers;
  Worker& finder;
  gateway::DoorLinks* links;  // may be null
  Clock& clock;
  std::map<std::string, Instant> shared = {};
};

}  // namespace

class DataDoor::Path final : public DataPath {
 public:
  Path(DataDoor& door, size_t number) : door_(door), number_(number), home_(door.worker(number)) {}

  void ExecuteFor(flow::Callers callers, data::v1::Request request,
                  client::ResponseCallback done) override {
    door_.activity_->Observe(request, &done);
    Worker& chosen = door_.worker(door_.NumberOfWorker(request, number_));
    if (&chosen != &home_) {
      done = [&home = home_, &chosen, reply = std::move(done)](Response&& response) mutable {
        if (!chosen.executor().IsCurrent()) return reply(std::move(response));
        home.executor().Post([later = std::move(reply), answer = std::move(response)]() mutable {
          later(std::move(answer));
        });
      };
    }
    chosen.ExecuteFrom(home_, std::move(callers), std::move(request), std::move(done));
  }
  uint32_t cluster_version() const override { return home_.cluster_version(); }
  uint64_t formation() const override { return home_.formation(); }
  Executor& executor() override { return home_.executor(); }
  client::RequestSender& router() override { return home_.router(); }
  client::Admin& admin() override { return home_.admin(); }

 private:
  DataDoor& door_;
  const size_t number_;
  Worker& home_;
};

DataDoor::DataDoor(const DataDoorOptions& options, Network& network, Threads& threads, Clock& clock,
                   Random random)
    : clock_(clock),
      caches_(CountCaches(options)),
      server_(clock, ServerOptionsOf(*activity_, budget_, options.server),
              [this](std::vector<serving::DataRequest> requests) { Take(std::move(requests)); }) {
  CHECK_GE(options.workers, size_t{1});
  for (size_t number = 0; number < options.workers; ++number) {
    workers_.push_back(std::make_unique<Worker>(WorkerOptionsOf(options, number),
                                                threads.Start(WorkerName(number)), network, clock,
                                                random));
    paths_.push_back(std::make_unique<Path>(*this, number));
    workers_.back()->router_for_setup().TimeSlowRequests(
        [this](const data::v1::Request& request, Duration elapsed, data::v1::Timing& timing) {
          if (activity_->IsSlow(elapsed))
            *timing.mutable_subject() = activity_->subjects().Of(request);
        });
  }
  std::vector<client::CachedReads*> caches(caches_);
  for (size_t number = 0; number < caches_; ++number)
    caches[number] = worker(number).cached_reads();
  for (const auto& each : workers_) each->ReleaseBeforeWritesIn(caches);
  calls_ = std::make_shared<CallPath>(budget_, *activity_, worker(0).executor());
  relay_ = std::make_unique<gateway::NodeRelay>(network, worker(0).executor());
  if (options.probes_links) {
    links_ =
        std::make_unique<gateway::DoorLinks>(options.coordinators, options.own_address, network,
                                             worker(0).executor(), clock, random.Fork());
  }
  for (const auto& each : workers_)
    each->router_for_setup().ReportSilenceTo(SilenceSharer{workers_, *each, links_.get(), clock});
  key_value_ = std::make_unique<KeyValueService>(
      KeyValueParts{network, threads, clock, calls_, options.server.authorizer, options.cache.name},
      paths_, random);
}

// The workers post to each other, so all stop before any is destroyed.
DataDoor::~DataDoor() {
  for (const auto& each : workers_) each->executor().Stop();
  calls_->Close();
}

// Worker 0 comes last, so that the others have queued every map that it has.
void DataDoor::ApplyMap(coordinator::v1::MapUpdate update, const std::function<void()>& on_misfit) {
  activity_->ApplyMap(update);
  relay_->ApplyMap(update);
  key_value_->NoteTime(update.time_us());
  const auto shared = std::make_shared<const coordinator::v1::MapUpdate>(std::move(update));
  for (size_t number = workers_.size(); number-- > 0;)
    workers_[number]->ApplyMap(shared, on_misfit);
  if (links_ != nullptr)
    worker(0).executor().Post([this] { links_->Follow(worker(0).router().map()); });
}

void DataDoor::Leave(Task done) {
  struct Leaving {
    std::atomic<size_t> workers;
    Task done;
  };
  const auto leaving = std::make_shared<Leaving>();
  leaving->workers = 2 * workers_.size();  // each has two caches
  leaving->done = std::move(done);
  const auto has_left = [leaving] {
    if (--leaving->workers == 0) leaving->done();
  };
  for (const auto& each : workers_) {
    each->executor().Post([cached = each->cached_reads(), has_left] {
      cached == nullptr ? has_left() : cached->Leave(has_left);
    });
  }
  key_value_->Leave(has_left);
}

void DataDoor::Describe(coordinator::v1::ProcessState& state) const {
  if (links_ != nullptr) state.MergeFrom(links_->report());
  state.set_overloaded_by(activity_->OverloadedBy());
}

std::string DataDoor::Refusal() const {
  for (const auto& each : workers_) {
    if (std::string refusal = each->Refusal(); !refusal.empty()) return refusal;
  }
  return "";
}

std::vector<std::pair<std::string, Executor*>> DataDoor::Executors() const {
  std::vector<std::pair<std::string, Executor*>> all;
  all.reserve(workers_.size());
  for (const auto& each : workers_) all.emplace_back(WorkerName(all.size()), &each->executor());
  return all;
}

size_t DataDoor::NumberOfWorker(const data::v1::Request& request, size_t otherwise) const {
  if (caches_ == 0 || !(request.has_get() || request.has_query())) return otherwise;
  const std::string& key =
      request.has_get() ? request.get().key() : request.query().expressions().values();
  return caches_ == 1 ? 0 : crc32c::Value(key) % caches_;
}

// A frame stays with one worker, so that its requests share frames to the nodes too.
void DataDoor::Take(std::vector<serving::DataRequest> requests) {
  const size_t home = frames_.fetch_add(1, std::memory_order_relaxed);
  for (serving::DataRequest& each : requests) {
    if (NamesReservedTable(each.request)) {
      each.respond(Reserved(each.request.id()));
    } else if (refuses_grpc_) {
      each.respond(gateway::UnavailableResponse(each.request.id(), "The gateway is stopping."));
    } else {
      // DataServer authorizes and counts its requests, because nodes serve them too.
      GatewayCall::Terms terms{
          .arrival = ArrivalOf(each.request),
          .is_read = serving::TableAccessOf(each.request) == serving::TableAccess::kRead,
          .is_counted = false};
      terms.arrival.has_left = std::move(each.has_left);
      // An answer needs no particular thread, so a read starts at the worker that caches it.
      DataPath& chosen = path(NumberOfWorker(each.request, home));
      GatewayCall::Serve(
          calls_, std::move(terms), chosen, std::move(each.request),
          [respond = std::move(each.respond)](absl::StatusOr<data::v1::Response> response) mutable {
            respond(std::move(response).value());
          });
    }
  }
}

CacheStatistics DataDoor::cache_statistics() const {
  using Statistics = CacheStatistics;
  Statistics all;
  for (size_t number = 0; number < caches_; ++number) {
    const Statistics part = workers_[number]->cached_reads()->statistics();
    for (const auto member :
         {&Statistics::hits, &Statistics::misses, &Statistics::joined, &Statistics::expired,
          &Statistics::inserted, &Statistics::refused, &Statistics::invalidated,
          &Statistics::evicted, &Statistics::entries, &Statistics::bytes}) {
      all.*member += part.*member;
    }
  }
  return all;
}

void DataDoor::Collect(absl::string_view program, MetricSink& sink) const {
  metrics().Collect(sink);
  for (size_t number = 0; number < caches_; ++number) {
    for (const auto& [table, hits] : worker(number).cached_reads()->memory().hits_by_table().Take())
      activity_->tables().AddHits(table, serving::HitPlace::kGateway, hits);
  }
  activity_->Collect(sink);
  calls_->Collect(sink);
  key_value_->Collect(sink);
  const CacheStatistics cache = cache_statistics();
  const auto name = [program](absl::string_view end) {
    return absl::StrCat("ringleader_", program, "_cache_", end);
  };
  const auto count = [&](absl::string_view end, absl::string_view help, uint64_t value,
                         const MetricLabels& labels = {}) {
    sink.Counter(name(end), help, static_cast<double>(value), labels);
  };
  const char* const reads = "Gets and queries that the cache could have answered, by result.";
  count("reads_total", reads, cache.hits, {{"result", "hit"}});
  count("reads_total", reads, cache.misses, {{"result", "miss"}});
  count("granted_total", "Items that were added to the cache.", cache.inserted);
  count("joined_total", "Misses that shared the request of another miss.", cache.joined);
  count("invalidated_total", "Items that left the cache because they changed.", cache.invalidated);
  count("evicted_total", "Items that left the cache to make room.", cache.evicted);
  for (size_t reason = 0; reason < client::kUncachedNames.size(); ++reason) {
    uint64_t sum = 0;
    for (size_t number = 0; number < caches_; ++number)
      sum += worker(number).cached_reads()->uncached(reason);
    count("uncached_total", "Reads whose result was not cached, by reason.", sum,
          {{"reason", client::kUncachedNames[reason]}});
  }
  sink.Gauge(name("relayed_sessions"), "Cache sessions that this process relays to nodes.",
             static_cast<double>(relay_->sessions()));
  sink.Gauge(name("items"), "Items in the cache.", static_cast<double>(cache.entries));
  sink.Gauge(name("bytes"), "The memory that they use.", static_cast<double>(cache.bytes));
}

}  // namespace ringleader::gateway
