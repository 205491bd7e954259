#include "ctl/transfer/snapshot_reader.h"

#include <utility>

#include "absl/strings/match.h"
#include "common/base/status.h"
#include "common/env/random.h"
#include "ctl/frame/interruption.h"
#include "jobs/snapshot/page_merger.h"
#include "ringleader/error.h"

namespace ringleader::ctl {
namespace {

constexpr int kRenewalsPerLease = 6;

}  // namespace

SnapshotReader::SnapshotReader(Call call, const std::string& table) : call_(std::move(call)) {
  request_.set_table(table);
  request_.set_request_id(Random(SystemEntropy()).Next() | 1);
}

SnapshotReader::~SnapshotReader() {
  if (may_exist_) Start("EndSnapshot").Wait().IgnoreError();
  thread_->Stop();
}

client::Awaited<SnapshotReader::Answer> SnapshotReader::Start(const char* method,
                                                              const std::string& cursor) {
  client::Awaited<Answer> answer;
  Request request = request_;
  request.set_cursor(cursor);
  thread_->Post([this, method, request, done = answer.Done()]() mutable {
    Answer result = call_(method, request);
    while (absl::StrContains(result.status().message(), snapshot::kCallIsQueued) &&
           Interruption::Check().ok()) {
      result = call_(method, request);
    }
    done(std::move(result));
  });
  return answer;
}

// The next page reports a snapshot that has ended.
void SnapshotReader::RenewEvery(Duration period) {
  thread_->PostAfter(period, [this, period] {
    call_("ReadSnapshot", request_).IgnoreError();
    RenewEvery(period);
  });
}

absl::StatusOr<coordinator::v1::Snapshot> SnapshotReader::Begin() {
  const Answer begun = Start("BeginSnapshot").Wait();
  const ErrorKind kind = KindOf(begun.status());
  const bool is_open = kind == ErrorKind::kUnknownOutcome || kind == ErrorKind::kUnavailable;
  may_exist_ = begun.ok() || is_open;
  if (is_open) return MakeError(ErrorKind::kUnavailable, begun.status().message());
  RETURN_IF_ERROR(begun.status());
  request_.set_job(begun->snapshot().job());
  RenewEvery(std::chrono::milliseconds(begun->snapshot().lease_ms()) / kRenewalsPerLease);
  return begun->snapshot();
}

absl::Status SnapshotReader::Read(const coordinator::v1::Snapshot::Part& part,
                                  absl::FunctionRef<absl::Status(std::string)> visit) {
  snapshot::PageMerger merger(part.table());
  auto next = std::make_unique<client::Awaited<Answer>>(Start("ReadSnapshot", part.cursor()));
  while (next != nullptr) {
    ASSIGN_OR_RETURN(coordinator::v1::BackupResponse response, next->Wait());
    RETURN_IF_ERROR(Interruption::Check());
    const std::string& cursor = response.page().cursor();
    next = cursor.empty()
               ? nullptr
               : std::make_unique<client::Awaited<Answer>>(Start("ReadSnapshot", cursor));
    RETURN_IF_ERROR(merger.Take(std::move(*response.mutable_page()), visit));
  }
  return absl::OkStatus();
}

}  // namespace ringleader::ctl
