#include "tests/simulation/cluster/cluster_gate.h"

#include <optional>
#include <utility>

#include "absl/strings/escaping.h"
#include "absl/strings/match.h"
#include "absl/strings/str_cat.h"
#include "node/partition/state/effects.h"
#include "tests/simulation/cluster/workloads/cluster_rows.h"

namespace ringleader::simulation {

using client::ItemCache;
using replication::Entry;

void ClusterGate::Applying(replication::GroupId partition, absl::Span<const Entry> entries) {
  replication::Index& applied = applied_[partition];
  for (const Entry& entry : entries) {
    if (entry.index <= applied) continue;
    applied = entry.index;
    if (entry.kind != replication::EntryKind::kCommand || entry.payload == nullptr) continue;
    const absl::StatusOr<Effects> effects = DecodeEffects(*entry.payload);
    if (!effects.ok()) continue;  // the replica says so and stops
    for (const Effect& effect : effects->effects) {
      if (absl::StrContains(effect.key, kRowPrefix)) continue;  // many, and in nobody's memory
      if (!effect.key.empty() && effect.key.front() != static_cast<char>(model::KeySpace::kItem))
        continue;
      if (effect.tag == EffectTag::kTable) tables_.insert(effect.table->id);
      const Change change{partition, {entry.term, entry.index}, effect.tag != EffectTag::kPut, {}};
      if (effect.tag == EffectTag::kPut || effect.tag == EffectTag::kDelete) {
        Assert(effect.key, change);
      } else if (effect.tag == EffectTag::kTable && effect.table->phase == TablePhase::kRetired) {
        AssertTable(effect.table->id, change);
      }
    }
  }
}

void ClusterGate::Assert(absl::string_view key, const Change& change) {
  Change& newest = changes_[std::string(key)];
  bool was_held = false;
  for (const CachingProcess& process : processes_()) {
    const std::optional<ItemCache::Held> held = process.memory->Peek(key);
    if (held.has_value() && !held->is_over) Violated(key, change, process, *held, "is committed");
    if (held.has_value() && held->is_over) ++counts_["gate: a grant was over at a commit"];
    if (!newest.holders.contains(process.host)) continue;
    was_held = true;
    if (!held.has_value()) ++counts_["gate: a grant was taken back before a commit"];
  }
  ++counts_["gate: asserted"];
  if (was_held) ++counts_["gate: asserted of an item that was held"];
  newest = change;
  AssertCollection(key, change);
}

void ClusterGate::AssertCollection(absl::string_view key, const Change& change) {
  if (key.size() <= model::kKeyPrefixBytes) return;
  const absl::string_view changed = key.substr(0, model::kKeyPrefixBytes);
  Change& newest = collection_changes_[std::string(changed)];
  const bool is_index = !tables_.contains(model::TableInKey(key));
  if (!newest.holders.empty())
    ++counts_[is_index ? "gate: a held collection of an index changed"
                       : "gate: a held collection changed"];
  newest = change;
  if (is_index) return;
  for (const CachingProcess& process : processes_()) {
    process.memory->PeekPages([&](absl::string_view collection, const ItemCache::Held& page) {
      if (collection == changed && !page.is_over)
        Violated(key, change, process, page, "is committed under a cached page");
    });
  }
}

void ClusterGate::LookAtPages(Duration now, Duration index_lag_max) {
  for (const CachingProcess& process : processes_()) {
    process.memory->PeekPages([&](absl::string_view collection, const ItemCache::Held& page) {
      const auto newest = collection_changes_.find(collection);
      if (page.is_over || newest == collection_changes_.end()) return;
      auto& [key, change] = *newest;
      change.holders.insert(process.host);
      if (page.version >= change.position.index) return;
      const Duration since = lagging_.try_emplace({key, page.version}, now).first->second;
      if (tables_.contains(model::TableInKey(key)) || now - since > index_lag_max)
        Violated(key, change, process, page, "was committed after a cached page");
    });
  }
}

// Deletes all that the table has in this partition.
void ClusterGate::AssertTable(model::TableId table, const Change& change) {
  ++counts_["gate: asserted of a table that ends"];
  std::vector<std::string> ended;
  for (const auto& [key, newest] : changes_) {
    if (newest.partition == change.partition && model::TableInKey(key) == table) {
      ended.push_back(key);
    }
  }
  for (const std::string& key : ended) Assert(key, change);
}

void ClusterGate::LookAround(Duration now, Duration index_lag_max) {
  LookAtPages(now, index_lag_max);
  const std::vector<CachingProcess> processes = processes_();
  if (processes.empty()) return;
  for (auto& [key, change] : changes_) {
    for (const CachingProcess& process : processes) {
      const std::optional<ItemCache::Held> held = process.memory->Peek(key);
      if (!held.has_value() || held->is_over) continue;
      if (IsOlder(*held, change)) Violated(key, change, process, *held, "was committed");
      change.holders.insert(process.host);
    }
  }
}

// Of two absences there is no telling, and no need: they are the same answer.
bool ClusterGate::IsOlder(const ItemCache::Held& held, const Change& change) {
  if (change.is_delete || held.is_absent) return change.is_delete != held.is_absent;
  return held.version < change.position.index;
}

void ClusterGate::Violated(absl::string_view key, const Change& change,
                           const CachingProcess& process, const ItemCache::Held& held,
                           absl::string_view when) {
  violated_(absl::StrCat(
      "the gate: entry ", change.position.index, " of partition ", change.partition, " and term ",
      change.position.term, " ", when, ", which ", change.is_delete ? "deletes " : "puts ",
      absl::CEscape(key), ", and host ", process.host, " has ",
      held.is_absent ? "its absence" : absl::StrCat("its version ", held.version),
      " by an unexpired grant of term ", held.origin.term));
}

}  // namespace ringleader::simulation
