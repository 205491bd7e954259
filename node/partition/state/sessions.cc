#include "node/partition/state/sessions.h"

#include <algorithm>

#include "common/base/check.h"
#include "common/base/status.h"
#include "common/probes/rare_branches.h"

namespace ringleader {
namespace {

// Whether one more would be too many once those below `lowest` are gone. Looks at no more of them
// than have to go.
bool IsFull(const SessionRecord& record, uint64_t lowest) {
  size_t kept = record.results.size();
  for (const auto& [sequence, result] : record.results) {
    if (kept < kSessionResultsMax || sequence >= lowest) break;
    --kept;
  }
  return kept >= kSessionResultsMax;
}

}  // namespace

void SessionTable::Load(const SessionRecord& record) {
  by_age_.insert({record.elapsed_us, record.session});
  CHECK(ages_.emplace(record.session, record.elapsed_us).second)
      << "session " << record.session << " twice";
}

absl::StatusOr<SessionTable::Cached*> SessionTable::Fetch(uint64_t session) {
  if (const auto cached = records_.find(session); cached != records_.end()) return &cached->second;
  if (!ages_.contains(session)) return nullptr;
  RARE_BRANCH("write session: it is read from the store");
  const absl::StatusOr<std::string> bytes = store_.Get(SessionKey(session));
  if (absl::IsNotFound(bytes.status())) return absl::DataLossError("a write session is missing");
  RETURN_IF_ERROR(bytes.status());
  ASSIGN_OR_RETURN(SessionRecord record, DecodeSession(*bytes));
  Cached& cached = records_[session] = {std::move(record)};
  for (const auto& [sequence, result] : cached.results) cached.bytes += result.item.size();
  cached_bytes_ += cached.bytes;
  return &cached;
}

void SessionTable::Uncache(uint64_t session) {
  if (const auto cached = records_.extract(session); !cached.empty())
    cached_bytes_ -= cached.mapped().bytes;
}

// Keeps the more recently written half, so that the sweep is rare.
void SessionTable::Written() {
  if (records_.size() <= limits_.cached_max && cached_bytes_ <= limits_.cached_bytes_max) return;
  std::vector<std::pair<int64_t, uint64_t>> ages;
  ages.reserve(records_.size());
  for (const auto& [session, record] : records_) ages.emplace_back(record.elapsed_us, session);
  const auto kept =
      ages.end() - static_cast<std::ptrdiff_t>(std::min(limits_.cached_max, ages.size()) / 2);
  std::nth_element(ages.begin(), kept, ages.end());
  for (auto age = ages.begin(); age != kept; ++age) Uncache(age->second);
}

absl::StatusOr<SessionTable::Answer> SessionTable::Find(uint64_t session, uint64_t sequence,
                                                        uint64_t lowest) {
  ASSIGN_OR_RETURN(const Cached* const found, Fetch(session));
  if (found == nullptr) return Answer{size() < limits_.sessions_max ? Known::kNew : Known::kFull};
  const SessionRecord& record = *found;
  const auto result = record.results.find(sequence);
  if (result != record.results.end()) return Answer{Known::kDone, &result->second};
  if (sequence < record.lowest) return Answer{Known::kForgotten, nullptr};
  // The oldest outstanding write always runs, and lets the earlier results go.
  const bool is_large =
      found->bytes > limits_.result_bytes_max && sequence > std::max(lowest, record.lowest);
  return Answer{is_large || IsFull(record, lowest) ? Known::kFull : Known::kNew, nullptr};
}

absl::Status SessionTable::Apply(const Effect& effect, uint64_t index, int64_t elapsed_us) {
  ASSIGN_OR_RETURN(Cached* const known, Fetch(effect.session));
  Cached& record = known != nullptr ? *known : records_[effect.session];
  if (known == nullptr || record.elapsed_us != elapsed_us) {
    if (known != nullptr) by_age_.erase({record.elapsed_us, effect.session});
    record.session = effect.session;
    ages_[effect.session] = record.elapsed_us = elapsed_us;
    by_age_.emplace_hint(by_age_.end(), elapsed_us, effect.session);
  }
  record.lowest = std::max(record.lowest, effect.lowest);
  cached_bytes_ -= record.bytes;
  decltype(record.results)::node_type spare;  // saves an allocation
  while (!record.results.empty() && record.results.begin()->first < record.lowest) {
    spare = record.results.extract(record.results.begin());
    record.bytes -= std::exchange(spare.mapped(), {}).item.size();
  }
  if (!spare.empty()) spare.key() = effect.sequence;
  StoredResult& result =
      spare.empty() ? record.results[effect.sequence]
                    : record.results.insert(record.results.end(), std::move(spare))->second;
  record.bytes = record.bytes - result.item.size() + effect.item.size();
  cached_bytes_ += record.bytes;
  result.item_version = index;
  result.item = std::string(effect.item);
  CHECK(SetFlags(effect.flags, &result));
  return absl::OkStatus();
}

bool SessionTable::AnyExpired(int64_t elapsed_us) const {
  constexpr int64_t lifetime_us = kSessionLifetime / std::chrono::microseconds(1);
  return !by_age_.empty() && by_age_.begin()->first + lifetime_us < elapsed_us;
}

std::vector<uint64_t> SessionTable::Expire(int64_t elapsed_us) {
  std::vector<uint64_t> expired;
  while (AnyExpired(elapsed_us) && expired.size() < kExpiredPerEntryMax) {
    expired.push_back(by_age_.begin()->second);
    Uncache(by_age_.begin()->second);
    ages_.erase(by_age_.begin()->second);
    by_age_.erase(by_age_.begin());
  }
  return expired;
}

const SessionRecord* SessionTable::Record(uint64_t session) const {
  const auto found = records_.find(session);
  return found == records_.end() ? nullptr : &found->second;
}

}  // namespace ringleader
