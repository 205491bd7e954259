#include "jobs/transfer/transfers.h"

#include <google/protobuf/util/message_differencer.h>

#include <algorithm>

#include "absl/strings/str_cat.h"
#include "client/protocol/table_description.h"
#include "common/base/status.h"
#include "common/object_store/s3_bucket.h"

namespace ringleader::backup {
namespace {

constexpr int64_t kClientTokenMicros = int64_t{8} * 3600 * 1'000'000;

// Equal maps may be serialized in different orders.
bool AreSameExpressions(const std::string& one, const std::string& other) {
  data::v1::Expressions first;
  data::v1::Expressions second;
  return first.ParseFromString(one) && second.ParseFromString(other) &&
         google::protobuf::util::MessageDifferencer::Equals(first, second);
}

bool RepeatsTransfer(const Transfer& request, const Transfer& earlier) {
  return request.table().name() == earlier.table().name() && request.bucket() == earlier.bucket() &&
         request.prefix() == earlier.prefix() && request.format() == earlier.format() &&
         request.from_us() == earlier.from_us() && request.old_images() == earlier.old_images() &&
         (request.time_us() == 0 || request.time_us() == earlier.time_us()) &&
         ProtectionOf(request) == ProtectionOf(earlier) &&
         AreSameExpressions(request.expressions(), earlier.expressions());
}

}  // namespace

std::string TableOfTransfer(const Transfer& transfer) {
  return transfer.imports() ? transfer.table().name() : "export-" + transfer.id();
}

absl::Status BucketError(const absl::Status& status, bool has_begun) {
  switch (status.code()) {
    case absl::StatusCode::kOk:
      return status;
    case absl::StatusCode::kPermissionDenied:
      if (has_begun) break;
      [[fallthrough]];
    case absl::StatusCode::kDataLoss:
    case absl::StatusCode::kFailedPrecondition:
    case absl::StatusCode::kInvalidArgument:
    case absl::StatusCode::kNotFound:
    case absl::StatusCode::kOutOfRange:
    case absl::StatusCode::kResourceExhausted:
      return absl::DataLossError(status.message());
    default:
      break;
  }
  return absl::UnavailableError(status.message());
}

absl::StatusOr<std::optional<Transfer>> CheckTransfer(const JobContext& context,
                                                      const Transfer& request) {
  if (context.s3 == nullptr) {
    return absl::InvalidArgumentError(
        "No S3 server is configured. Start the coordinators with --s3-endpoint");
  }
  RETURN_IF_ERROR(S3Bucket::Validate(request.bucket(), request.prefix()));
  RETURN_IF_ERROR(ProtectionOf(request).Validate());
  const bool has_vectors =
      request.imports() &&
      std::ranges::any_of(request.table().schema().indexes(), &coordinator::v1::Index::has_vector);
  // The indexes are created after the load, which is too late to refuse them.
  if (has_vectors) RETURN_IF_ERROR(client::SchemaOf(request.table()).Validate());
  if (request.client_token().empty()) return std::nullopt;
  ASSIGN_OR_RETURN(const std::vector<Transfer> known, ListTransfers(context, request.imports()));
  for (const Transfer& earlier : known) {
    if (earlier.client_token() != request.client_token() ||
        context.clock.WallMicros() - earlier.start_us() > kClientTokenMicros)
      continue;
    if (RepeatsTransfer(request, earlier)) return earlier;
    return absl::InvalidArgumentError("The client token was used with other parameters");
  }
  return std::nullopt;
}

absl::StatusOr<Transfer> DescribeTransfer(const JobContext& context, const std::string& id,
                                          bool imports) {
  const JobPtr stored = context.job_store.Find(id);
  const bool has_job = stored != nullptr && stored->job.has_transfer();
  ASSIGN_OR_RETURN(Transfer transfer,
                   has_job ? stored->job.transfer() : context.files.ReadTransfer(id));
  if (transfer.imports() != imports || transfer.formation() != context.formation)
    return absl::NotFoundError("Not found: " + id);
  if (transfer.state() != Transfer::STATE_RUNNING || (has_job && !HasEnded(stored->job.info())))
    return transfer;
  transfer.set_state(Transfer::STATE_FAILED);
  transfer.set_failure(absl::StrCat("table ", TableOfTransfer(transfer), " was deleted"));
  if (!has_job) return transfer;
  const JobInfo& ended = stored->job.info();
  transfer.set_failure(ended.error().empty() ? "it was canceled" : ended.error());
  transfer.set_end_us(ended.ended_us());
  return transfer;
}

absl::StatusOr<std::vector<Transfer>> ListTransfers(const JobContext& context, bool imports) {
  ASSIGN_OR_RETURN(const std::vector<std::string> ids, context.files.ListTransferIds());
  std::vector<Transfer> transfers;
  for (const std::string& id : ids) {
    absl::StatusOr<Transfer> transfer = DescribeTransfer(context, id, imports);
    if (absl::IsNotFound(transfer.status()) || absl::IsDataLoss(transfer.status())) continue;
    RETURN_IF_ERROR(transfer.status());
    transfers.push_back(*std::move(transfer));
  }
  return transfers;
}

}  // namespace ringleader::backup
