#include "tests/simulation/cluster/workloads/cluster_exports.h"

#include <utility>

#include "absl/strings/match.h"
#include "absl/strings/str_cat.h"
#include "common/base/status.h"
#include "model/item_codec.h"

namespace ringleader::simulation {
namespace {

constexpr double kAbandonPageChance = 0.01;

}  // namespace

Exports::Exports(ClusterWorld& world, const Ledger& ledger, Executor& executor, UnaryClient& calls,
                 Random random)
    : world_(world), ledger_(ledger), executor_(executor), calls_(calls), random_(random) {
  Begin();
}

void Exports::Later(Task task) {
  executor_.PostAfter(std::chrono::milliseconds(random_.Between(0, 100)), std::move(task));
}

void Exports::Begin() {
  executor_.PostAfter(std::chrono::milliseconds(random_.Between(100, 4000)), [this] {
    current_ = {.table = random_.Chance(0.8) ? Bank::kTable : Ledger::kTable,
                .asked_us = ledger_.TrueMicros()};
    renewed_us_ = current_.asked_us;
    lapsed_us_.reset();
    request_.Clear();
    request_.set_table(current_.table);
    request_.set_request_id(random_.Next() | 1);
    Send("BeginSnapshot");
  });
}

int64_t Exports::LeaseMicros() const {
  return backup::MicrosOf(world_.options().jobs->snapshot_lease);
}

// The clocks drift, so the lease is only about as long as its setting.
bool Exports::HasLeaseLapsed() const {
  return ledger_.TrueMicros() - renewed_us_ >= LeaseMicros() / 10 * 9;
}

void Exports::Send(const std::string& method) {
  const std::vector<HostId> hosts = world_.Hosts(MachineKind::kCoordinator);
  const auto take = [this, method,
                     sent_us = ledger_.TrueMicros()](const absl::StatusOr<std::string>& answer) {
    coordinator::v1::BackupResponse response;
    const bool is_answered = answer.ok() && response.ParseFromString(*answer);
    const coordinator::v1::Outcome& outcome = response.outcome();
    if (is_answered && outcome.error() == coordinator::v1::ERROR_NONE) {
      if (HasLeaseLapsed()) lapsed_us_ = ledger_.TrueMicros();
      renewed_us_ = sent_us;
      return Take(method, std::move(response));
    }
    // Below its cluster version, the beginning is refused as invalid.
    const bool is_final =
        outcome.error() == coordinator::v1::ERROR_CONFLICT ||
        (outcome.error() == coordinator::v1::ERROR_INVALID && method != "BeginSnapshot");
    if (!is_final) return Later([this, method] { Send(method); });
    // Calls still succeed while the end of a lapsed snapshot is being committed.
    const bool was_ending = lapsed_us_.has_value() && renewed_us_ < *lapsed_us_ + LeaseMicros() / 2;
    const bool has_cause =
        HasLeaseLapsed() || was_ending || absl::StrContains(outcome.message(), "enlarge the disk");
    if (!absl::StrContains(outcome.message(), "has ended") || !has_cause) {
      world_.Violation(absl::StrCat("exports: a fault has ended one: ", outcome.message()));
    }
    Begin();
  };
  calls_.Call(world_.machine(hosts[random_.Below(hosts.size())]).address,
              "/ringleader.coordinator.v1.Cluster/" + method, request_.SerializeAsString(),
              {.timeout = std::chrono::seconds(5)}, take);
}

void Exports::Take(const std::string& method, coordinator::v1::BackupResponse response) {
  if (method == "EndSnapshot") return Begin();
  if (method == "ReadSnapshot") return TakePage(std::move(*response.mutable_page()));
  const coordinator::v1::Snapshot& begun = response.snapshot();
  current_.time_us = begun.time_us();
  current_.begun_us = ledger_.TrueMicros();
  merger_.emplace(begun.parts(0).table());
  request_.set_job(begun.job());
  request_.set_cursor(begun.parts(0).cursor());
  Later([this] { Send("ReadSnapshot"); });
}

void Exports::TakePage(coordinator::v1::SnapshotPage page) {
  request_.set_cursor(page.cursor());
  const absl::Status taken = merger_->Take(std::move(page), [this](const std::string& encoded) {
    ASSIGN_OR_RETURN(const model::Item item, model::DecodeItem(encoded));
    model::Item key;
    key.Set("id", *item.Find("id"));
    const bool is_new =
        current_.items.emplace(model::EncodeItem(key), model::EncodeItem(item)).second;
    return is_new ? absl::OkStatus() : absl::InternalError("an item is returned twice");
  });
  if (!taken.ok()) return world_.Violation(absl::StrCat("exports: ", taken.message()));
  if (request_.cursor().empty()) {
    finished_.push_back(std::move(current_));
    return Send("EndSnapshot");
  }
  random_.Chance(kAbandonPageChance) ? Begin() : Later([this] { Send("ReadSnapshot"); });
}

}  // namespace ringleader::simulation
