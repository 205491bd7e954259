#include "tests/simulation/cluster/cluster_restores.h"

#include <algorithm>
#include <utility>

#include "absl/strings/match.h"
#include "absl/strings/str_cat.h"
#include "absl/strings/str_join.h"
#include "tests/simulation/run/run_draws.h"

namespace ringleader::simulation {
namespace {

using coordinator::v1::Backup;
using coordinator::v1::JobInfo;

constexpr HostId kOperatorHost = 990;
constexpr int kRestoresInFaultsMax = 4;
constexpr int kBackupsInFaultsMax = 2;
constexpr size_t kCriticalTimesMax = 2;
constexpr double kAlarmCheckChance = 0.25;
constexpr Duration kAlarmWithin = std::chrono::seconds(120);
// A jump of all clocks is noticed only beyond the tolerance of two seconds, on either side.
constexpr int64_t kSlackAfterJumpMicros = 5'000'000;

Bank::Items ItemsAt(const std::vector<data::v1::ChangeRecord>& history, int64_t time_us) {
  Bank::Items items;
  for (const data::v1::ChangeRecord& record : history) {
    if (record.time_us() > time_us) continue;
    items[record.key()] = record.new_item();
    if (record.new_item().empty()) items.erase(record.key());
  }
  return items;
}

bool IsUnfinished(const JobInfo& job) {
  const bool is_endless = job.kind() == JobInfo::KIND_HISTORY || job.kind() == JobInfo::KIND_UPKEEP;
  return is_endless ? absl::StrContains(job.alarm(), "not advancing") ||
                          (job.kind() == JobInfo::KIND_HISTORY && job.progress() < 1)
                    : !backup::HasEnded(job);
}

// Applies the rule of docs/operations/backup.md, "Clocks", to clocks that have jumped one by one.
bool IsAllowedWithdrawal(const absl::Status& refusal, ClusterWorld& world, int64_t true_us) {
  int nodes = 0;
  int set_back = 0;
  for (const HostId host : world.Hosts(MachineKind::kNode)) {
    if (!world.machine(host).up()) continue;
    ++nodes;
    if (world.machine(host).clock->WallMicros() < true_us - kSlackAfterJumpMicros) ++set_back;
  }
  return 2 * set_back >= nodes && absl::StrContains(refusal.message(), "clocks disagreed");
}

}  // namespace

backup::JobLimits DrawJobLimits(Random& random) {
  backup::JobLimits limits;
  limits.archive_period = std::chrono::milliseconds(random.Between(1500, 6000));
  if (random.Chance(0.4)) limits.rescan_after = std::chrono::seconds(random.Between(8, 20));
  limits.checkpoint_period = std::chrono::milliseconds(random.Chance(0.7) ? 0 : 200);
  limits.verify_period = std::chrono::seconds(random.Between(4, 20));
  limits.file_bytes = static_cast<size_t>(DrawScale(random, 50, 5000));
  limits.page_items = static_cast<uint32_t>(random.Between(1, 20));
  if (limits.page_items % 2 == 0) limits.busy_records_per_s = 1;
  limits.snapshot_page_items = limits.page_items;
  limits.snapshot_lease = limits.verify_period;
  return limits;
}

bool Restores::CreateTable(std::string* why_not) {
  if (!ledger_.CreateTable(why_not)) return false;
  random_ = world_.simulation().random().Fork();
  return true;
}

void Restores::Start(bool may_jump_all_clocks) {
  if (!random_.has_value()) return;
  is_started_ = true;
  began_us_ = ledger_.TrueMicros();
  threads_ = std::make_unique<SimulatedThreads>(world_.simulation(), Duration(0), "operator");
  executor_ = threads_->Start("operator");
  network_ = world_.network().NewEndpoint(kOperatorHost, nullptr);
  calls_ = std::make_unique<UnaryClient>(*network_, *executor_);
  ledger_.Start();
  faults_.Start(may_jump_all_clocks);
  executor_->Post([this] { Operate(); });
  exports_.emplace(world_, ledger_, *executor_, *calls_, random_->Fork());
}

// The world's network ends before this object does.
void Restores::Stop() {
  if (!is_started_ || std::exchange(is_stopped_, true)) return;
  ledger_.Stop();
  faults_.Stop();
  executor_->Stop();
  calls_ = nullptr;
  network_ = nullptr;
}

// A paused coordinator may still take itself for the leader, so any one is asked.
void Restores::Send(absl::string_view method, Request request,
                    std::function<void(const Response&)> accepted) {
  request.set_request_id(random_->Next());
  const std::vector<HostId> hosts = world_.Hosts(MachineKind::kCoordinator);
  calls_->Call(world_.machine(hosts[random_->Below(hosts.size())]).address,
               absl::StrCat("/ringleader.coordinator.v1.Cluster/", method),
               request.SerializeAsString(), {.timeout = std::chrono::seconds(5)},
               [accepted = std::move(accepted)](const absl::StatusOr<std::string>& answer) {
                 Response response;
                 if (answer.ok() && response.ParseFromString(*answer) &&
                     response.outcome().error() == coordinator::v1::ERROR_NONE) {
                   accepted(response);
                 }
               });
}

// Times that all clocks had reached by a jump are withdrawn when the clocks come back.
void Restores::TakeWindow(const std::string& table, const Response& response) {
  if (response.backups().empty()) return Wrong("the history of " + table + " is off");
  is_recorded_[table] = true;
  const Backup& window = response.backups(0);
  if (window.state() != Backup::STATE_AVAILABLE || faults_.are_clocks_ahead()) return;
  for (const int64_t time_us : {window.time_us(), window.latest_us()}) {
    if (faults_.has_jumped_all() && time_us > ledger_.TrueMicros()) continue;
    promises_.push_back({.table = table, .time_us = time_us});
  }
}

Restores::Point Restores::DrawPoint(const std::string& table) {
  const int64_t now_us = ledger_.TrueMicros();
  if (!promises_.empty() && random_->Chance(0.5))
    return promises_[random_->Below(promises_.size())];
  if (faults_.are_clocks_ahead() || random_->Chance(0.5))
    return {.table = table, .through_us = now_us};
  return TimeOfDay(table, random_->Between(began_us_, now_us));
}

Restores::Point Restores::TimeOfDay(const std::string& table, int64_t time_us) {
  return {.table = table,
          .time_us = time_us,
          .through_us = time_us,
          .before_us = time_us,
          .is_time_of_day = true};
}

Restores::Request Restores::RequestFor(const Point& point) {
  Request request;
  request.set_table(point.table);
  request.set_backup(point.backup);
  if (point.backup.empty()) request.set_time_us(point.time_us);
  request.set_target_table(absl::StrCat("restored-", ++requested_restores_));
  request.set_request_id(random_->Next());
  return request;
}

void Restores::Operate() {
  executor_->PostAfter(std::chrono::milliseconds(random_->Between(100, 900)),
                       [this] { Operate(); });
  const std::string table = random_->Chance(0.5) ? Bank::kTable : Ledger::kTable;
  Request request;
  request.set_table(table);
  request.set_name("backup");
  request.set_enable(true);
  const double choice = random_->Fraction();
  const int64_t sent_us = ledger_.TrueMicros();
  // Only a table without a history gets an archive that has no new images.
  const bool backs_up_first = !is_recorded_[table] && choice >= 0.5 && last_points_.size() < 2;
  if (!backs_up_first && (!is_recorded_[table] || choice < 0.5)) {
    Send(is_recorded_[table] ? "DescribeContinuousBackups" : "UpdateContinuousBackups", request,
         [this, table](const Response& response) { TakeWindow(table, response); });
  } else if (backs_up_first || (choice < 0.62 && requested_backups_++ < kBackupsInFaultsMax)) {
    Send("CreateBackup", request, [this, table, sent_us](const Response& response) {
      const Backup& backup = response.backups(0);
      last_points_.push_back({table, backup.id(), backup.time_us(), sent_us, ledger_.TrueMicros()});
    });
  } else if (choice < 0.65 && !restores_.empty()) {
    restores_.back().may_be_canceled = true;
    request.set_job(restores_.back().job);
    Send("CancelJob", request, [this](const Response&) { ++counts_["jobs: canceled"]; });
  } else if (choice > 0.8 && requested_restores_ < kRestoresInFaultsMax) {
    const Point point = DrawPoint(table);
    request = RequestFor(point);
    Send("RestoreTable", request,
         [this, point, target = request.target_table()](const Response& response) {
           restores_.push_back({point, response.jobs(0).id(), target});
         });
  }
}

absl::StatusOr<Restores::Response> Restores::Ask(absl::string_view method, const Request& request) {
  return world_.administration().Administer<Response>(method, request);
}

absl::Status Restores::AwaitJobs() {
  ASSIGN_OR_RETURN(const Response all, Ask("ListJobs", {}));
  for (const JobInfo& job : all.jobs()) {
    if (IsUnfinished(job)) return absl::UnavailableError(job.ShortDebugString());
    const bool has_gap = absl::StrContains(job.alarm(), "has a gap");
    if (!has_checked_alarm_ && (job.state() == JobInfo::STATE_FAILED || has_gap))
      Wrong("a fault has ended a job: " + job.ShortDebugString());
  }
  for (const Restore& restore : restores_) {
    if (std::ranges::count(all.jobs(), restore.job, &JobInfo::id) == 0)
      Wrong("job " + restore.job + " is gone");
  }
  return absl::OkStatus();
}

void Restores::DrawLastPoints() {
  for (const char* const table : {Bank::kTable, Ledger::kTable}) {
    if (is_recorded_[table]) last_points_.push_back(DrawPoint(table));
  }
  if (!promises_.empty()) {
    last_points_.push_back(promises_.back());
    // The oldest promise is the first that a wrong retention would break.
    last_points_.push_back(
        promises_[faults_.has_jumped_one() ? 0 : random_->Below(promises_.size())]);
  }
  const std::vector<Duration>& times = faults_.critical_times();
  for (size_t i = 0; is_recorded_[Ledger::kTable] && i < std::min(times.size(), kCriticalTimesMax);
       ++i) {
    const Duration age = world_.simulation().now() - times[times.size() - 1 - i];
    if (age > Duration(0))
      last_points_.push_back(
          TimeOfDay(Ledger::kTable, ledger_.TrueMicros() - backup::MicrosOf(age)));
  }
}

absl::Status Restores::StartLastRestores() {
  if (!std::exchange(has_last_points_, true)) DrawLastPoints();
  for (; !last_points_.empty(); last_points_.pop_back()) {
    const Point& point = last_points_.back();
    const Request request = RequestFor(point);
    const absl::StatusOr<Response> response = Ask("RestoreTable", request);
    if (response.ok()) {
      restores_.push_back({point, response->jobs(0).id(), request.target_table()});
    } else if (IsRefusalOfAFault(KindOf(response.status())) || absl::IsUnknown(response.status())) {
      return response.status();
    } else if (!point.is_time_of_day &&
               !IsAllowedWithdrawal(response.status(), world_, ledger_.TrueMicros())) {
      Wrong(absl::StrCat("a restore of ", point.table, " at ", point.time_us,
                         " is refused: ", response.status().message()));
    } else {
      ++counts_["jobs: time of day refused"];
    }
  }
  return absl::OkStatus();
}

std::string Restores::Mismatch(const Point& point, const Bank::Items& items,
                               bool one_clock_jumped) const {
  std::string wrong;
  if (point.table == Bank::kTable) {
    int64_t sum = 0;
    for (const auto& [key, item] : items) sum += NumberIn(item, "balance");
    if (sum != 0) wrong = absl::StrCat("has the sum ", sum);
    if (point.time_us != 0 && items != ItemsAt(bank_.history(), point.time_us))
      wrong = "differs from the history";
  } else if (!point.is_time_of_day) {
    wrong = ledger_.Compare(items, point.through_us, point.before_us);
  } else if (!one_clock_jumped && !faults_.has_jumped_one()) {
    // An entry's time is a microsecond above that of the one before it, or of a barrier.
    const int64_t slack_us = faults_.has_jumped_all() ? kSlackAfterJumpMicros : 1000;
    wrong = ledger_.Compare(items, point.through_us - slack_us, point.before_us + slack_us);
  }
  return wrong;
}

// All jobs have ended, so only a history may still need an archive.
absl::Status Restores::CompareExports() {
  for (const Exports::Export& each : std::exchange(exports_->finished(), {})) {
    const Point point{each.table, "", each.time_us, each.asked_us, each.begun_us};
    const std::string wrong = Mismatch(point, each.items, /*one_clock_jumped=*/false);
    if (!wrong.empty())
      Wrong(absl::StrCat("an export of ", each.table, " at ", each.time_us, " ", wrong));
    ++counts_["jobs: export compared"];
  }
  ASSIGN_OR_RETURN(const Response all, Ask("ListJobs", {}));
  for (const char* const table : {Bank::kTable, Ledger::kTable}) {
    coordinator::v1::TableRequest request;
    request.set_name(table);
    ASSIGN_OR_RETURN(const auto described,
                     world_.administration().Administer<coordinator::v1::TableResponse>(
                         "DescribeTable", request));
    const auto records = [table](const JobInfo& job) {
      return job.table() == table && !backup::HasEnded(job);
    };
    if (described.table().schema().archive().view() != coordinator::v1::STREAM_VIEW_NONE &&
        std::ranges::none_of(all.jobs(), records)) {
      return absl::UnavailableError(absl::StrCat("no job needs the archive of ", table));
    }
  }
  return absl::OkStatus();
}

absl::Status Restores::CompareRestores(bool one_clock_jumped) {
  for (; !restores_.empty(); restores_.pop_back()) {
    const auto& [point, job, target, may_be_canceled] = restores_.back();
    Request request;
    request.set_job(job);
    ASSIGN_OR_RETURN(const Response described, Ask("DescribeJob", request));
    if (may_be_canceled && described.jobs(0).state() == JobInfo::STATE_CANCELED) continue;
    if (described.jobs(0).state() != JobInfo::STATE_SUCCEEDED) {
      Wrong("a restore has not succeeded: " + described.jobs(0).ShortDebugString());
      break;
    }
    ASSIGN_OR_RETURN(const Bank::Items items, bank_.ScanAll(target, ""));
    const std::string wrong = Mismatch(point, items, one_clock_jumped);
    if (!wrong.empty())
      Wrong(absl::StrCat(target, ", of ", point.table, " at ", point.time_us, ", ", wrong));
    ++counts_["jobs: restore compared"];
  }
  return absl::OkStatus();
}

// Afterwards the latest time that the list reports for that backup must still restore.
absl::Status Restores::LoseFile() {
  auto& objects = world_.backup_location().objects();
  Request request;
  request.set_table(Bank::kTable);
  ASSIGN_OR_RETURN(const Response listed, Ask("ListBackups", request));
  for (const Backup& backup : listed.backups()) {
    if (!backup.continuous() || !backup.recording() || backup.state() != Backup::STATE_AVAILABLE)
      continue;
    // A failed pass leaves a file that no manifest names. The file that replaced it has its number,
    // but may hold items.
    std::string numbered;
    std::erase_if(objects, [&, prefix = backup.id() + "/changes-"](const auto& each) {
      if (!absl::StartsWith(each.first, prefix)) return false;
      if (numbered.empty()) {
        const std::string candidate = each.first.substr(0, each.first.find('-', prefix.size()));
        const std::string items = backup.id() + "/items-" + candidate.substr(prefix.size());
        const auto next = objects.lower_bound(items);
        if (next != objects.end() && absl::StartsWith(next->first, items)) return false;
        numbered = candidate;
      }
      return absl::StartsWith(each.first, numbered) || random_->Chance(0.1);
    });
    if (!numbered.empty()) last_points_ = {{.table = Bank::kTable, .backup = backup.id()}};
  }
  return last_points_.empty() ? absl::NotFoundError("no file") : absl::OkStatus();
}

absl::Status Restores::CheckAlarm() {
  if (std::exchange(has_checked_alarm_, true) || !is_recorded_[Bank::kTable] ||
      !random_->Chance(kAlarmCheckChance))
    return absl::OkStatus();
  const uint64_t cause = random_->Below(4);
  const char* const expected = cause == 0   ? "has not answered"
                               : cause == 1 ? "lacks the file"
                                            : "is missing";
  if (cause == 0) world_.backup_location().Stall(2 * kAlarmWithin);
  if (cause == 1) world_.backup_location().Swap(2 * kAlarmWithin);
  if (cause > 1 && !LoseFile().ok()) return absl::OkStatus();
  const Duration end = world_.simulation().now() + kAlarmWithin;
  std::string warnings;
  while (!absl::StrContains(warnings, expected) && world_.violation().empty()) {
    if (world_.simulation().now() > end)
      Wrong(absl::StrCat("no alarm says '", expected, "': ", warnings));
    world_.simulation().RunFor(std::chrono::seconds(2));
    const auto status = world_.administration().Administer<coordinator::v1::StatusResponse>(
        "Status", coordinator::v1::StatusRequest());
    if (status.ok()) warnings = absl::StrJoin(status->warnings(), "\n");
  }
  ++counts_[absl::StrCat("jobs: alarm that ", expected)];
  world_.backup_location().Heal();
  for (const Point& lost : std::exchange(last_points_, {})) {
    Request request;
    request.set_table(lost.table);
    request.set_backup(lost.backup);
    const absl::StatusOr<Response> described = Ask("DescribeBackup", request);
    if (described.ok() && described->backups(0).failure().empty())
      Wrong("a backup that has lost a file shows no problem");
    if (described.ok() && described->backups(0).state() == Backup::STATE_AVAILABLE)
      last_points_.push_back({.table = lost.table, .time_us = described->backups(0).latest_us()});
  }
  last_points_.push_back({.table = Bank::kTable, .time_us = 0, .through_us = ledger_.TrueMicros()});
  return absl::UnavailableError("the history is restored again after its alarm");
}

bool Restores::Check(bool one_clock_jumped, std::string* why_not) {
  if (!is_started_) return true;
  absl::Status status = AwaitJobs();
  if (status.ok()) status = StartLastRestores();
  if (status.ok()) status = AwaitJobs();
  if (status.ok()) status = CompareRestores(one_clock_jumped);
  if (status.ok()) status = CompareExports();
  if (status.ok()) status = CheckAlarm();
  *why_not = status.ToString();
  return status.ok();
}

std::map<std::string, uint64_t> Restores::counts() const {
  std::map<std::string, uint64_t> all = counts_;
  all.insert(faults_.counts().begin(), faults_.counts().end());
  return all;
}

}  // namespace ringleader::simulation
