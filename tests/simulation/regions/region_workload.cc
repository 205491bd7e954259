#include "tests/simulation/regions/region_workload.h"

#include <algorithm>
#include <utility>

#include "absl/strings/match.h"
#include "absl/strings/str_cat.h"
#include "client/calls/errors.h"
#include "common/base/status.h"
#include "model/item_codec.h"
#include "tests/simulation/cluster/workloads/cluster_pages.h"

namespace ringleader::simulation {
namespace {

constexpr int kOldItems = 40;
constexpr Duration kNewKeyEvery = std::chrono::milliseconds(250);
constexpr int kOpenKeys = 16;
// A node dates a write by the lower of its own clock and the metadata leader's.
constexpr Duration kStampSlack = std::chrono::milliseconds(200);

std::string OldKey(uint64_t number) { return absl::StrCat("old-", number); }

}  // namespace

void RegionWorkload::CreateTable() {
  NativeClient& client = *world_.site(0).client;
  world_.Await("creating the table", [&] {
    return client.CreateTable(kGlobalTable, coordinator::v1::STREAM_VIEW_NEW_IMAGE).status();
  });
  for (int i = 0; i < kOldItems; ++i) {
    const std::string json = absl::StrCat(R"({"id": ")", OldKey(i), R"(", "balance": -1})");
    world_.Await("filling the table", [&] {
      return client::StatusOfResponse(client.Execute(PutJson(kGlobalTable, json)));
    });
  }
  members_.insert(0);
}

void RegionWorkload::SetMember(size_t site, bool is_member) {
  if (is_member) {
    members_.insert(site);
  } else {
    members_.erase(site);
  }
}

std::string RegionWorkload::DrawKey() {
  return absl::StrCat("key-", world_.simulation().now() / kNewKeyEvery + random_.Below(kOpenKeys));
}

void RegionWorkload::Continue() {
  if (is_stopped_) return;
  world_.simulation().At(std::chrono::milliseconds(random_.Between(1, 100)),
                         [this] { Continue(); });
  const size_t site =
      *std::next(members_.begin(), static_cast<int64_t>(random_.Below(members_.size())));
  const double choice = random_.Fraction();
  if (choice < 0.15) return ReadOldItem(site);
  if (choice > 0.35) return SendWrites(site, choice > 0.9 ? 2 : 1);
  // The cluster's own check sees a write that is applied while this cache holds its item
  // or a page of it.
  if (choice < 0.2)
    CachePage(world_.site(site).world->connection(0), kGlobalTable, QueryWhere("id", DrawKey()));
  world_.site(site).world->connection(0).GetAsync(kGlobalTable,
                                                  model::DecodeItem(KeyWithId(DrawKey())).value(),
                                                  {}, [](const absl::StatusOr<ReadResult>&) {});
}

void RegionWorkload::ReadOldItem(size_t site) {
  const std::string key = OldKey(random_.Below(kOldItems));
  world_.site(site).client->Send(
      GetById(kGlobalTable, key), [this, site, key](const data::v1::Response& response) {
        if (response.error() == data::v1::ERROR_NONE && !response.found() &&
            members_.contains(site)) {
          world_.Violation(absl::StrCat("region ", site, " serves the table without ", key));
        }
      });
}

data::v1::Request RegionWorkload::Record(const std::string& key, Write& write) {
  write.number = ++last_number_;
  write.deletes = random_.Chance(0.3);
  write.expires = !write.deletes && random_.Chance(0.25);
  writes_[key].push_back(write);
  const ClusterMachine& node = world_.site(write.site).world->machine(kNodeHosts + 1);
  const std::string expiry =
      write.expires ? absl::StrCat(R"(, "until": )", node.clock->WallMicros() / 1'000'000 + 1) : "";
  data::v1::Request request =
      write.deletes ? DeleteById(kGlobalTable, key)
                    : PutJson(kGlobalTable, absl::StrCat(R"({"id": ")", key, R"(", "balance": )",
                                                         write.number, expiry, "}"));
  if (write.is_transaction) return request;
  if (write.deletes) request.mutable_delete_()->set_return_values(data::v1::RETURN_VALUES_ALL_OLD);
  if (!write.deletes) request.mutable_put()->set_return_values(data::v1::RETURN_VALUES_ALL_OLD);
  return request;
}

void RegionWorkload::SendWrites(size_t site, int count) {
  std::map<std::string, size_t> places;
  while (std::ssize(places) < count) places[DrawKey()] = 0;
  std::vector<data::v1::Request> requests;
  for (auto& [key, place] : places) {
    place = writes_[key].size();
    Write write{.site = site, .is_transaction = count > 1, .sent = world_.simulation().now()};
    requests.push_back(Record(key, write));
  }
  const auto take = [this, places](const data::v1::Response& response) {
    const data::v1::Error error = response.error();
    for (const auto& [key, place] : places) {
      Write& write = writes_[key][place];
      write.has_failed = error != data::v1::ERROR_NONE &&
                         error != data::v1::ERROR_UNKNOWN_OUTCOME &&
                         error != data::v1::ERROR_SESSION_EXPIRED;
      if (error != data::v1::ERROR_NONE) continue;
      ++acknowledged_;
      write.acknowledged = world_.simulation().now();
      if (!response.item().empty()) write.replaced = NumberIn(response.item(), "balance");
    }
  };
  world_.site(site).client->Send(
      count > 1 ? WriteTransaction(std::move(requests)) : std::move(requests.front()), take);
}

absl::StatusOr<std::vector<std::string>> RegionWorkload::Scan(size_t site, data::v1::Scan scan) {
  std::vector<std::string> items;
  do {
    data::v1::Request request;
    request.set_table_name(kGlobalTable);
    *request.mutable_scan() = scan;
    const data::v1::Response response = world_.site(site).client->Execute(request);
    RETURN_IF_ERROR(client::StatusOfResponse(response));
    items.insert(items.end(), response.page().items().begin(), response.page().items().end());
    scan.set_exclusive_start_key(response.page().last_evaluated_key());
  } while (!scan.exclusive_start_key().empty());
  return items;
}

absl::StatusOr<RegionWorkload::Items> RegionWorkload::ReadItems(size_t site,
                                                                const std::string& index) {
  data::v1::Scan scan;
  scan.set_index_name(index);
  ASSIGN_OR_RETURN(const std::vector<std::string> scanned, Scan(site, scan));
  Items items;
  for (const std::string& bytes : scanned) {
    const Item item = model::DecodeItem(bytes).value();
    if (item.Find("until") != nullptr) return absl::UnavailableError("an item has not expired");
    items[item.Find("id")->string()] = NumberIn(bytes, "balance");
  }
  return items;
}

absl::StatusOr<RegionWorkload::Items> RegionWorkload::ReadReplica(size_t site) {
  ASSIGN_OR_RETURN(const coordinator::v1::Table table, world_.Describe(site));
  ASSIGN_OR_RETURN(const Items items, ReadItems(site, ""));
  for (const coordinator::v1::Index& index : table.schema().indexes()) {
    ASSIGN_OR_RETURN(const Items entries, ReadItems(site, index.name()));
    if (entries != items) return absl::UnavailableError(index.name() + " differs from its table");
  }
  data::v1::Scan stamped;
  stamped.mutable_stamped()->set_replication(table.schema().replication().id());
  ASSIGN_OR_RETURN(const std::vector<std::string> versions, Scan(site, stamped));
  if (versions.size() == items.size()) return items;
  return absl::UnavailableError(absl::StrCat("region ", site, " still has tombstones"));
}

// A transaction may be acknowledged before its partitions have stamped its writes.
bool RegionWorkload::Replaces(const Write& later, const Write& write) const {
  if (!later.acknowledged.has_value() || lossy_.contains(later.site)) return false;
  if (later.replaced == write.number) return true;
  if (!write.acknowledged.has_value() || later.sent <= *write.acknowledged) return false;
  return later.site == write.site ||
         (!write.is_transaction &&
          later.sent > *write.acknowledged + world_.ClockSpread() + kStampSlack);
}

// `value` is 0 for a missing item.
void RegionWorkload::CheckItem(const std::string& key, const std::vector<Write>& writes,
                               int64_t value) {
  const auto is_safe = [this](const Write& write) {
    return write.acknowledged.has_value() && !lossy_.contains(write.site);
  };
  const auto explains = [&](const Write& write) {
    const bool matches = value == 0 ? write.deletes || write.expires : write.number == value;
    return matches && !write.has_failed &&
           std::ranges::none_of(writes, [&](const Write& each) { return Replaces(each, write); });
  };
  if (std::ranges::any_of(writes, explains) ||
      (value == 0 && std::ranges::none_of(writes, is_safe)))
    return;
  std::string history;
  for (const Write& write : writes) {
    const auto ms = [](Duration time) { return time / std::chrono::milliseconds(1); };
    absl::StrAppend(&history, "; ", write.deletes ? "delete " : "put ", write.number,
                    write.expires ? " with expiry" : "", " in region ", write.site, " at ",
                    ms(write.sent), " to ", ms(write.acknowledged.value_or(Duration(0))),
                    write.has_failed ? " failed" : "", " over ", write.replaced);
  }
  world_.Violation(absl::StrCat("the regions converge on ", value, " for ", key, history));
}

absl::Status RegionWorkload::Check() {
  std::optional<Items> first;
  for (const size_t site : members_) {
    ASSIGN_OR_RETURN(Items items, ReadReplica(site));
    if (first.has_value() && items != *first) {
      const auto [a, b] = std::ranges::mismatch(items, *first);
      return absl::UnavailableError(absl::StrCat("region ", site, " differs from the first at ",
                                                 a == items.end() ? "" : a->first, " or ",
                                                 b == first->end() ? "" : b->first));
    }
    first = std::move(items);
  }
  Items items = first.value_or(Items());
  for (int i = 0; i < kOldItems; ++i) {
    if (items.erase(OldKey(i)) == 0) world_.Violation(OldKey(i) + " is lost");
  }
  for (const auto& [key, writes] : writes_) {
    CheckItem(key, writes, items[key]);
    items.erase(key);
  }
  if (!items.empty()) world_.Violation(items.begin()->first + " was never written to the table");
  return absl::OkStatus();
}

}  // namespace ringleader::simulation
