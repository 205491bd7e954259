#include "jobs/regions/region_term.h"

#include <utility>

#include "absl/strings/str_cat.h"
#include "absl/strings/strip.h"
#include "common/base/status.h"
#include "jobs/runner/region_name.h"
#include "ringleader/error.h"

namespace ringleader::regions {
namespace {

using backup::kRegionNameKey;

constexpr const char* kPeerKeyPrefix = "region/peer/";
constexpr const char* kLinksKeyPrefix = "region/links/";

absl::Status OwnStatusOf(const absl::Status& status) {
  const ErrorKind kind = KindOf(status);
  return kind == ErrorKind::kValidation || kind == ErrorKind::kTableExists
             ? absl::InvalidArgumentError(status.message())
             : absl::UnavailableError(status.message());
}

template <typename Message>
absl::Status TakeRecord(absl::string_view name, const v1::JobRecord& record,
                        std::map<std::string, Message>& messages) {
  messages.erase(std::string(name));
  if (record.value().empty() || messages[std::string(name)].ParseFromString(record.value()))
    return absl::OkStatus();
  return absl::DataLossError(absl::StrCat("the record ", record.key(), " cannot be read"));
}

}  // namespace

absl::Status RegionTerm::Take(const v1::JobRecord& record, uint64_t revision) {
  absl::string_view key = record.key();
  if (key == kRegionNameKey) {
    name_ = record.value();
  } else if (absl::ConsumePrefix(&key, kPeerKeyPrefix)) {
    RETURN_IF_ERROR(TakeRecord(key, record, peers_));
    peers_revision_ += clients_.erase(std::string(key));
  } else if (absl::ConsumePrefix(&key, kLinksKeyPrefix)) {
    RETURN_IF_ERROR(TakeRecord(key, record, links_));
  } else {
    return absl::OkStatus();
  }
  revisions_[record.key()] = revision;
  if (record.value().empty()) revisions_.erase(record.key());
  return absl::OkStatus();
}

absl::Status RegionTerm::Load(const backup::ClusterView& view) {
  for (const v1::JobRecord& record : view.records) RETURN_IF_ERROR(Take(record, record.revision()));
  formation_ = view.formation;
  return absl::OkStatus();
}

void RegionTerm::Read(backup::ViewQuery query, ViewDone done) {
  parts_.metadata.Read(fence_, std::move(query),
                       [weak = weak_from_this(), mailbox = parts_.mailbox,
                        reply = std::move(done)](absl::StatusOr<backup::ClusterView> read) mutable {
                         if (!read.ok()) read = absl::UnavailableError(read.status().message());
                         mailbox->Post([weak, later = std::move(reply), view = std::move(read)] {
                           if (const auto self = weak.lock()) later(view);
                         });
                       });
}

void RegionTerm::Commit(v1::ChangeJobs change, ChangeDone done) {
  using Result = absl::StatusOr<backup::ChangeResult>;
  auto take = [weak = weak_from_this(), records = change.records(),
               reply = std::move(done)](const Result& result) {
    const auto self = weak.lock();
    if (self == nullptr) return;
    if (!result.ok()) return reply(OwnStatusOf(result.status()));
    for (const v1::JobRecord& record : records) self->Take(record, result->revision).IgnoreError();
    reply(result->table);
  };
  parts_.metadata.Change(
      fence_, std::move(change),
      [mailbox = parts_.mailbox, then = std::move(take)](Result changed) mutable {
        mailbox->Post([later = std::move(then), result = std::move(changed)] { later(result); });
      });
}

void RegionTerm::AddRecord(const std::string& key, std::string value,
                           v1::ChangeJobs& change) const {
  v1::JobRecord& record = *change.add_records();
  record.set_key(key);
  record.set_value(std::move(value));
  if (const auto known = revisions_.find(key); known != revisions_.end())
    record.set_revision(known->second);
}

void RegionTerm::SetName(const std::string& name, v1::ChangeJobs& change) const {
  AddRecord(kRegionNameKey, name, change);
}

void RegionTerm::SetPeer(const std::string& name, const v1::RegionPeer* peer,
                         v1::ChangeJobs& change) const {
  AddRecord(kPeerKeyPrefix + name, peer == nullptr ? "" : peer->SerializeAsString(), change);
}

void RegionTerm::SetLinks(const std::string& table, const v1::ReplicaLinks* links,
                          v1::ChangeJobs& change) const {
  AddRecord(kLinksKeyPrefix + table, links == nullptr ? "" : links->SerializeAsString(), change);
}

v1::ReplicaLinks RegionTerm::LinksOf(const v1::Table& table) const {
  const auto found = links_.find(table.name());
  const bool is_own = found != links_.end() && found->second.self() == ReplicationOf(table).self();
  return is_own ? found->second : v1::ReplicaLinks();
}

void RegionTerm::CallPeer(absl::string_view method, v1::RegionRequest request, Duration timeout,
                          PeerClient::Done done) {
  const std::string& region = request.region();
  const auto refuse = [this, &done](const absl::Status& status) {
    parts_.executor.Post([weak = weak_from_this(), reply = std::move(done), status] {
      if (const auto self = weak.lock()) reply(status);
    });
  };
  const auto peer = peers_.find(region);
  if (peer == peers_.end()) {
    return refuse(
        absl::InvalidArgumentError(absl::StrCat("Region ", name_, " does not know the region ",
                                                region, ". Run `ringctl region add` there")));
  }
  if (!clients_.contains(region)) {
    absl::StatusOr<std::unique_ptr<Network>> network = parts_.dial(peer->second);
    if (!network.ok()) return refuse(network.status());
    clients_[region] =
        std::make_unique<PeerClient>(peer->second, *std::move(network), parts_.executor);
  }
  request.set_from_region(name_);
  clients_[region]->Call(method, request, timeout, std::move(done));
}

}  // namespace ringleader::regions
