#include "tests/simulation/cluster/cluster_restores.h"

#include <algorithm>

#include "absl/strings/str_cat.h"
#include "jobs/backup/loader.h"

namespace ringleader::simulation {
namespace {

constexpr int kCaptureStepsMax = 2;
constexpr int kChecksAfterJump = 10;
constexpr uint64_t kRestoredTimes = 2;

class MemoryStore : public ObjectStore {
 public:
  absl::Status Put(const std::string& name, absl::string_view content) override {
    objects_[name] = std::string(content);
    return absl::OkStatus();
  }
  absl::StatusOr<std::string> Get(const std::string& name, uint64_t /*bytes_max*/) override {
    const auto found = objects_.find(name);
    if (found == objects_.end()) return absl::NotFoundError(name);
    return found->second;
  }
  absl::StatusOr<std::vector<std::string>> List(const std::string& /*folder*/) override {
    return absl::UnimplementedError("a capture lists nothing");
  }
  absl::Status Delete(const std::string& /*name*/) override {
    return absl::UnimplementedError("a capture deletes nothing");
  }

 private:
  std::map<std::string, std::string> objects_;
};

Bank::Items ItemsAt(const std::vector<data::v1::ChangeRecord>& history, int64_t time_us) {
  Bank::Items items;
  for (const data::v1::ChangeRecord& record : history) {
    if (record.time_us() > time_us) continue;
    items[record.key()] = record.new_item();
    if (record.new_item().empty()) items.erase(record.key());
  }
  return items;
}

}  // namespace

Restores::Restores(ClusterWorld& world, Bank& bank)
    : world_(world),
      bank_(bank),
      threads_(world.simulation(), Duration(0), "backup"),
      executor_(threads_.Start("backup")),
      store_(std::make_unique<MemoryStore>()) {}

absl::Status Restores::Begin() {
  if (!router_.has_value()) {
    world_.administration().RunAndWait(
        [this](client::Router& router) { router_.emplace(router, *executor_); });
  }
  coordinator::v1::Table table;
  router_->ReadMap([&table](const client::ClusterMap& map) {
    table = map.FindTable(Bank::kTable)->description;
  });
  if (table.schema().archive().view() == coordinator::v1::STREAM_VIEW_NONE) {
    coordinator::v1::UpdateTableRequest update;
    update.set_name(Bank::kTable);
    update.set_archive(true);
    RETURN_IF_ERROR(world_.administration()
                        .Administer<coordinator::v1::TableResponse>("UpdateTable", update)
                        .status());
    return absl::UnavailableError("the archive is being enabled");
  }
  if (table.updating()) return absl::UnavailableError("the archive is being enabled");
  ASSIGN_OR_RETURN(backup::v1::Manifest manifest, backup::BeginCapture(*router_, table));
  manifest.mutable_backup()->set_id(backup::BackupId(manifest.backup().time_us(), 1));
  manifest.mutable_backup()->set_continuous(true);
  RETURN_IF_ERROR(files_.WriteManifest(manifest));
  capture_.emplace(*router_, files_, std::move(manifest), 0);
  return absl::OkStatus();
}

absl::Status Restores::Advance() {
  if (!capture_.has_value()) return Begin();
  Random& random = world_.simulation().random();
  if (random.Chance(0.2)) {  // as after a change of the metadata leader
    ASSIGN_OR_RETURN(backup::v1::Manifest stored, files_.ReadManifest(capture_->backup().id()));
    capture_.emplace(*router_, files_, std::move(stored), random.Next());
  }
  absl::Status stepped = capture_->Step().status();
  if (absl::IsDataLoss(stepped)) world_.Violation("backup: " + stepped.ToString());
  return stepped;
}

void Restores::Step() {
  for (int step = 0; step < kCaptureStepsMax && bank_.has_table() && Advance().ok(); ++step) {
  }
}

absl::Status Restores::RestoreAndCompare(int64_t time_us) {
  const std::string name = absl::StrCat("restored-", ++attempts_);
  ASSIGN_OR_RETURN(const coordinator::v1::Table table,
                   NativeClient(world_).CreateTable(name, coordinator::v1::STREAM_VIEW_NONE));
  backup::Loader loader(*router_, files_, capture_->manifest(), time_us, table.id());
  for (bool is_loaded = false; !is_loaded;) {
    ASSIGN_OR_RETURN(is_loaded, loader.Step());
  }
  ASSIGN_OR_RETURN(const Bank::Items restored, bank_.ScanAll(name, ""));
  int64_t sum = 0;
  for (const auto& [key, item] : restored) sum += NumberIn(item, "balance");
  if (sum != 0)
    world_.Violation(absl::StrCat("backup: the table at ", time_us, " has the sum ", sum));
  if (restored != ItemsAt(bank_.history(), time_us)) {
    world_.Violation(absl::StrCat("backup: the table at ", time_us, " differs from the history"));
  }
  counts_["backup: restored item"] += restored.size();
  ++counts_["backup: restored time"];
  return absl::OkStatus();
}

bool Restores::Check(bool clocks_jumped, std::string* why_not) {
  if (!bank_.has_table()) return true;
  absl::Status status = Advance();
  int64_t last_us = 0;
  for (const data::v1::ChangeRecord& record : bank_.history())
    last_us = std::max(last_us, record.time_us());
  // After a jump of a wall clock, the partitions' times differ by up to an hour. The restorable
  // times then lag, and a backup may not be able to begin.
  const bool is_available =
      capture_.has_value() && capture_->backup().latest_us() >= capture_->backup().time_us();
  if (clocks_jumped && ++checks_ > kChecksAfterJump) {
    if (!is_available) return true;
    last_us = std::min(last_us, capture_->backup().latest_us());
  }
  if (status.ok() && (!is_available || capture_->backup().latest_us() < last_us)) {
    status = absl::UnavailableError("the backup does not reach the last change");
  }
  while (status.ok() && counts_["backup: restored time"] < kRestoredTimes) {
    // The first time is the backup's own, for which changes that the scan has seen are undone.
    const int64_t first_us = capture_->backup().time_us();
    const bool is_first = counts_["backup: restored time"] == 0;
    status = RestoreAndCompare(
        is_first ? first_us
                 : world_.simulation().random().Between(first_us, std::max(first_us, last_us)));
  }
  *why_not = status.ToString();
  return status.ok();
}

}  // namespace ringleader::simulation
