#include "jobs/regions/link.h"

#include <algorithm>
#include <utility>

#include "absl/strings/str_cat.h"
#include "common/probes/rare_branches.h"

namespace ringleader::regions {

std::vector<v1::ReplicaLink> DivideLink(const v1::ReplicaLink& link, size_t count) {
  const auto shards = static_cast<size_t>(link.shards_size());
  CHECK(count == 1 || (!link.is_scanning() && count <= shards)) << "invariant 3";
  std::vector<v1::ReplicaLink> parts(count, link);
  for (v1::ReplicaLink& part : parts) part.clear_shards();
  for (size_t i = 0; i < shards; ++i)
    *parts[i * count / shards].add_shards() = link.shards(static_cast<int>(i));
  return parts;
}

v1::ReplicaLink JoinLinks(const std::vector<v1::ReplicaLink>& parts) {
  v1::ReplicaLink link = parts.at(0);
  link.clear_shards();
  for (const v1::ReplicaLink& part : parts) {
    CHECK(parts.size() == 1 || !part.is_scanning()) << "invariant 3";
    link.mutable_shards()->MergeFrom(part.shards());
    link.set_sent_through_us(std::min(link.sent_through_us(), part.sent_through_us()));
  }
  if (std::ranges::count(parts, 0, &v1::ReplicaLink::shards_size) > 0) link.clear_shards();
  return link;
}

Link::Link(jobs::Dispatcher& dispatcher, v1::SenderDefinition definition, v1::ReplicaLink position)
    : dispatcher_(dispatcher), definition_(std::move(definition)), position_(std::move(position)) {
  Start(1);
}

void Link::Start(size_t count) {
  parts_.clear();
  definition_.set_is_part(count > 1);
  const std::string& table = definition_.table().name();
  for (const v1::ReplicaLink& part : DivideLink(position_, count)) {
    parts_.push_back(
        dispatcher_.Start(v1::JobInfo::KIND_REPLICATION,
                          absl::StrCat("replication/", table, "/", definition_.peer().name()),
                          table, definition_.SerializeAsString(), part.SerializeAsString()));
  }
}

void Link::Advance(double busy_records_per_s) {
  std::vector<v1::ReplicaLink> reported;
  double records_per_s = 0;
  bool is_failing = false;
  for (const jobs::AssignmentPtr& part : parts_) {
    if (!reported.emplace_back().ParseFromString(part->state)) return;
    records_per_s += part->records_per_s();
    is_failing |= !part->report().error().empty();
  }
  position_ = JoinLinks(reported);
  if (position_.shards().empty() && parts_.size() > 1) {
    RARE_BRANCH("regions: a divided link is joined for a scan");
    return Start(1);
  }
  // New parts would restart the time to a failing link's alarm.
  if (records_per_s <= busy_records_per_s || is_failing || position_.is_scanning()) return;
  const size_t count = std::min<size_t>(dispatcher_.CountWorkers(), position_.shards_size());
  if (count <= parts_.size()) return;
  RARE_BRANCH("regions: a link is divided");
  Start(count);
}

v1::WorkReport Link::Report(Duration now) const {
  v1::WorkReport worst;
  worst.set_is_drained(true);
  for (const jobs::AssignmentPtr& part : parts_) {
    worst.set_lag_ms(std::max(worst.lag_ms(), jobs::MillisOf(part->Lag(now))));
    worst.set_stall_ms(std::max(worst.stall_ms(), jobs::MillisOf(part->Stall(now))));
    worst.set_ahead_ms(std::max(worst.ahead_ms(), part->report().ahead_ms()));
    worst.set_is_drained(worst.is_drained() && part->report().is_drained());
    worst.set_awaits_table(worst.awaits_table() || part->report().awaits_table());
    if (worst.error().empty()) worst.set_error(part->report().error());
  }
  return worst;
}

}  // namespace ringleader::regions
