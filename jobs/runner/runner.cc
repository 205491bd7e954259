#include "jobs/runner/runner.h"

#include <algorithm>
#include <utility>

#include "common/base/status.h"
#include "model/item_codec.h"

namespace ringleader::jobs {

void Clearance::Set(std::string obstacle) {
  obstacle_ = std::move(obstacle);
  decided_.Notify();
}

async::Task<absl::Status> Clearance::Await() {
  constexpr Duration kFirstVerdictWaitMax = std::chrono::seconds(2);
  if (!obstacle_.has_value()) co_await decided_.Wait(kFirstVerdictWaitMax);
  if (!obstacle_.has_value()) obstacle_.emplace();
  co_return obstacle_->empty() ? absl::OkStatus() : absl::UnavailableError(*obstacle_);
}

async::Task<absl::StatusOr<ClusterView>> Term::Read(ViewQuery query) const {
  CO_RETURN_IF_ERROR(co_await clearance.Await());
  co_return co_await ReadWithoutClearance(query);
}

async::Task<absl::StatusOr<ClusterView>> Term::ReadWithoutClearance(ViewQuery query) const {
  const Duration asked = runtime.Now();
  async::Future<absl::StatusOr<ClusterView>> read(runtime.loop());
  metadata.Read(fence, query, read.Callback());
  absl::StatusOr<ClusterView> view = co_await read;
  if (!view.ok()) co_return absl::UnavailableError(view.status().message());
  if (query.partitions) dispatcher.Confirm(asked, *view);
  co_return view;
}

async::Future<absl::StatusOr<ChangeResult>> Term::Commit(v1::ChangeJobs change) const {
  async::Future<absl::StatusOr<ChangeResult>> result(runtime.loop());
  metadata.Change(fence, std::move(change), result.Callback());
  return result;
}

v1::Outcome OutcomeOf(const absl::Status& status) {
  v1::Outcome outcome;
  outcome.set_message(model::Readable(status.message()));
  outcome.set_error(v1::ERROR_UNAVAILABLE);
  outcome.set_may_have_happened(absl::IsUnknown(status));
  if (absl::IsInvalidArgument(status)) outcome.set_error(v1::ERROR_INVALID);
  if (absl::IsNotFound(status)) outcome.set_error(v1::ERROR_NOT_FOUND);
  if (absl::IsAlreadyExists(status)) outcome.set_error(v1::ERROR_CONFLICT);
  return outcome;
}

Runner::Runner(std::vector<Kind> kinds, std::vector<std::string> coordinators,
               MetadataPort& metadata, Network& network, Threads& threads, Clock& clock,
               Random random)
    : metadata_(metadata),
      runtime_(std::move(coordinators), network, threads, clock, random),
      kinds_(std::move(kinds)),
      worker_(runtime_, [this](const WorkContext& context, const auto& assignment) {
        const auto row = std::ranges::find(kinds_, assignment.kind(), &Kind::kind);
        return row == kinds_.end() || row->start == nullptr ? nullptr
                                                            : row->start(context, assignment);
      }) {
  BeginTerm({});
}

void Runner::SetFence(Fence fence) {
  MutexLock lock(mutex_);
  if (std::exchange(posted_fence_, fence) == fence) return;
  runtime_.loop().Post([this, fence] { BeginTerm(fence); });
}

void Runner::BeginTerm(Fence fence) {
  fence_ = fence;
  leading_ = nullptr;
  for (const Kind& row : kinds_) Publish(row.kind, row.idle);
  if (fence.term == 0) return;
  leading_ = std::make_unique<Leading>(runtime_, worker_, fence.term);
  for (const Kind& row : kinds_) {
    leading_->supervisors[row.kind] =
        row.supervise({runtime_, leading_->dispatcher, leading_->clearance, metadata_, fence,
                       std::bind_front(&Runner::Publish, this, row.kind)});
  }
}

absl::Status Runner::NotLeading() const {
  return absl::UnavailableError("this coordinator does not lead the jobs at the moment");
}

void Runner::Assign(v1::AssignRequest request, Done<absl::StatusOr<v1::AssignResponse>> done) {
  runtime_.loop().Post([this, asked = std::move(request), reply = std::move(done)] {
    reply(worker_.Assign(asked));
  });
}

void Runner::Publish(v1::JobInfo::Kind kind, Summary summary) {
  MutexLock lock(mutex_);
  summaries_[kind] = std::move(summary);
}

std::vector<std::string> Runner::Warnings() const {
  constexpr size_t kKindWarningsMax = 20;
  MutexLock lock(mutex_);
  std::vector<std::string> warnings;
  for (const auto& [kind, summary] : summaries_) {
    std::vector<std::string> own =
        summary.find_warnings == nullptr ? summary.warnings : summary.find_warnings();
    if (own.size() > kKindWarningsMax) {
      own.resize(kKindWarningsMax);
      own.emplace_back(
          "there are more alarms; `ringctl job list`, `ringctl backup list`, `ringctl trigger "
          "list` "
          "and `ringctl replica list` show all");
    }
    warnings.insert(warnings.end(), own.begin(), own.end());
  }
  return warnings;
}

std::string Runner::Alarm() const {
  MutexLock lock(mutex_);
  for (const auto& [kind, summary] : summaries_) {
    if (!summary.alarm.empty()) return summary.alarm;
  }
  return "";
}

void Runner::Collect(MetricSink& sink) const {
  MutexLock lock(mutex_);
  for (const auto& [kind, summary] : summaries_) summary.collect(sink);
}

}  // namespace ringleader::jobs
