#include "coordinator/placement/capacity_shares.h"

#include <algorithm>
#include <vector>

#include "ringleader/dynamodb/v1/settings.pb.h"

namespace ringleader::coordinator {
namespace {

constexpr double kEvenlySharedPart = 0.1;

void AddCapacity(uint64_t id, bool provisioned, const dynamodb::v1::Throughput& throughput,
                 std::vector<v1::CapacityShare>& all) {
  const dynamodb::v1::Units& units =
      provisioned ? throughput.provisioned() : throughput.on_demand_max();
  if (units.read() <= 0 && units.write() <= 0) return;
  v1::CapacityShare& whole = all.emplace_back();
  whole.set_id(id);
  whole.set_provisioned(provisioned);
  whole.mutable_units()->set_reads(static_cast<double>(std::max<int64_t>(units.read(), 0)));
  whole.mutable_units()->set_writes(static_cast<double>(std::max<int64_t>(units.write(), 0)));
}

std::vector<v1::CapacityShare> DeclaredCapacities(const Metadata& metadata) {
  std::vector<v1::CapacityShare> all;
  for (const auto& [id, record] : metadata.tables()) {
    dynamodb::v1::TableSettings settings;
    if (!settings.ParseFromString(record.table().settings())) continue;
    AddCapacity(id, settings.provisioned(), settings.throughput(), all);
    for (const v1::Index& index : record.table().schema().indexes()) {
      const auto found = settings.indexes().find(index.name());
      if (found != settings.indexes().end())
        AddCapacity(index.id(), settings.provisioned(), found->second, all);
    }
  }
  return all;
}

double PartOfCapacity(double demand, double total, size_t nodes) {
  const double even = 1 / static_cast<double>(nodes);
  return total > 0 ? kEvenlySharedPart * even + (1 - kEvenlySharedPart) * demand / total : even;
}

}  // namespace

std::map<uint64_t, v1::CapacityShares> ShareCapacity(const Metadata& metadata,
                                                     const Observations& seen) {
  std::map<uint64_t, std::map<uint64_t, v1::Load>> demands;  // by node, then by id
  std::map<uint64_t, v1::Load> totals;
  for (const auto& [node, host] : seen) {
    const v1::NodeRecord* record = metadata.FindNode(node);
    if (record == nullptr || !record->node().alive() || host.hung_up) continue;
    std::map<uint64_t, v1::Load>& of_node = demands[node];
    for (const v1::TableDemand& demand : host.demands) {
      of_node[demand.id()] = demand.units();
      v1::Load& total = totals[demand.id()];
      total.set_reads(total.reads() + demand.units().reads());
      total.set_writes(total.writes() + demand.units().writes());
    }
  }
  const std::vector<v1::CapacityShare> declared = DeclaredCapacities(metadata);
  std::map<uint64_t, v1::CapacityShares> shares;
  for (auto& [node, of_node] : demands) {
    v1::CapacityShares& given = shares[node];
    for (const v1::CapacityShare& whole : declared) {
      v1::Load& units = *(*given.add_shares() = whole).mutable_units();
      const v1::Load& demand = of_node[whole.id()];
      const v1::Load& total = totals[whole.id()];
      units.set_reads(units.reads() *
                      PartOfCapacity(demand.reads(), total.reads(), demands.size()));
      units.set_writes(units.writes() *
                       PartOfCapacity(demand.writes(), total.writes(), demands.size()));
    }
  }
  return shares;
}

}  // namespace ringleader::coordinator
