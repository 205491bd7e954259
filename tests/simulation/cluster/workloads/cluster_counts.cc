#include "tests/simulation/cluster/workloads/cluster_counts.h"

#include "absl/strings/match.h"
#include "absl/strings/str_cat.h"
#include "common/metrics/metrics.h"
#include "tests/simulation/run/run_result.h"

namespace ringleader::simulation {
namespace {

// What a client's cache met.
void Tally(const CacheStatistics& cache, std::map<std::string, uint64_t>& counts) {
  counts["cache: hit"] += cache.hits;
  counts["cache: miss"] += cache.misses;
  counts["cache: lease had run out"] += cache.expired;
  counts["cache: granted"] += cache.inserted;
  counts["cache: taken back"] += cache.invalidated;
}

// Not what every run has by the thousand.
bool IsOfInterest(absl::string_view family) {
  return !absl::StartsWith(family, "ringleader_transport_") &&
         !absl::StrContains(family, "_bytes_");
}

void Tally(const AdminHost& admin, absl::string_view process,
           std::map<std::string, uint64_t>& counts) {
  MetricSink sink;
  admin.collect(sink);
  sink.ForEachCount([&](absl::string_view family, const MetricLabels& labels, double value) {
    if (!IsOfInterest(family)) return;
    std::string name = absl::StrCat(process, ": ", family);
    for (size_t i = 0; i < labels.size(); ++i) {
      absl::StrAppend(&name, i == 0 ? "{" : ",", labels[i].first, "=\"", labels[i].second, "\"");
    }
    if (!labels.empty()) name += '}';
    counts[name] += static_cast<uint64_t>(value);
  });
}

}  // namespace

void TallyProcess(ClusterMachine& machine, std::map<std::string, uint64_t>& counts) {
  if (machine.runtime() != nullptr) Tally(*machine.runtime(), counts);
  if (machine.node != nullptr) Tally(machine.node->Admin(), "node", counts);
  if (machine.coordinator != nullptr) Tally(machine.coordinator->Admin(), "coordinator", counts);
  if (machine.connection != nullptr) Tally(machine.connection->cache_statistics(), counts);
}

}  // namespace ringleader::simulation
