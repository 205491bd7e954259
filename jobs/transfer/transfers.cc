#include "jobs/transfer/transfers.h"

#include "absl/strings/str_cat.h"
#include "common/base/status.h"
#include "model/item_codec.h"

namespace ringleader::backup {
namespace {

constexpr int64_t kClientTokenMicros = int64_t{8} * 3600 * 1'000'000;

absl::Status NoS3Endpoint() {
  return absl::InvalidArgumentError(
      "No S3 server is configured. Start the coordinators with --s3-endpoint");
}

}  // namespace

std::string Transfers::TableOf(const Transfer& transfer) {
  return transfer.imports() ? transfer.table().name() : "export-" + transfer.id();
}

absl::StatusOr<std::optional<Transfers::Transfer>> Transfers::CheckRequest(
    const Transfer& request) {
  if (s3_ == nullptr) return NoS3Endpoint();
  RETURN_IF_ERROR(S3Bucket::Validate(request.bucket(), request.prefix()));
  if (request.client_token().empty()) return std::nullopt;
  ASSIGN_OR_RETURN(const std::vector<Transfer> known, List(request.imports()));
  for (const Transfer& earlier : known) {
    if (earlier.client_token() != request.client_token() ||
        context_.clock.WallMicros() - earlier.start_us() > kClientTokenMicros)
      continue;
    if (earlier.table().name() == request.table().name() && earlier.bucket() == request.bucket() &&
        earlier.prefix() == request.prefix())
      return earlier;
    return absl::InvalidArgumentError("The client token was used with other parameters");
  }
  return std::nullopt;
}

absl::Status Transfers::Record(Transfer& transfer) {
  transfer.set_start_us(context_.clock.WallMicros());
  transfer.set_id(BackupId(transfer.start_us(), context_.random.Next()));
  context_.router.ReadMap(
      [&transfer](const client::ClusterMap& map) { transfer.set_formation(map.formation()); });
  return context_.files.WriteTransfer(transfer);
}

// The record is final before the table is released, and a table can be deleted without a new
// record. So the state follows from both.
absl::StatusOr<Transfers::Transfer> Transfers::Describe(const std::string& id, bool imports) {
  const auto work = work_.find(id);
  ASSIGN_OR_RETURN(Transfer transfer,
                   work != work_.end() ? work->second.transfer : context_.files.ReadTransfer(id));
  uint64_t formation = 0;
  context_.router.ReadMap(
      [&formation](const client::ClusterMap& map) { formation = map.formation(); });
  if (transfer.imports() != imports || transfer.formation() != formation)
    return absl::NotFoundError("Not found: " + id);
  const absl::StatusOr<CatalogClient::Table> table = context_.catalog.Describe(TableOf(transfer));
  if (!table.ok() && !absl::IsNotFound(table.status())) return table.status();
  v1::RestoreJob job;
  if (work != work_.end() ||
      (table.ok() && job.ParseFromString(table->restore()) && job.transfer() == id)) {
    transfer.set_state(Transfer::STATE_RUNNING);
  } else if (transfer.state() == Transfer::STATE_RUNNING) {
    transfer.set_state(Transfer::STATE_FAILED);
    transfer.set_failure(absl::StrCat("table ", TableOf(transfer), " was deleted"));
  }
  return transfer;
}

absl::StatusOr<std::vector<Transfers::Transfer>> Transfers::List(bool imports) {
  ASSIGN_OR_RETURN(const std::vector<std::string> ids, context_.files.ListTransferIds());
  std::vector<Transfer> transfers;
  for (const std::string& id : ids) {
    absl::StatusOr<Transfer> transfer = Describe(id, imports);
    if (absl::IsNotFound(transfer.status()) || absl::IsDataLoss(transfer.status())) continue;
    RETURN_IF_ERROR(transfer.status());
    transfers.push_back(*std::move(transfer));
  }
  return transfers;
}

absl::StatusOr<bool> Transfers::Step(const std::string& id, const CatalogClient::Table& table) {
  if (s3_ == nullptr) return absl::DataLossError(NoS3Endpoint().message());
  if (!work_.contains(id) || work_[id].table != table.id()) {
    absl::StatusOr<Transfer> stored = context_.files.ReadTransfer(id);
    if (absl::IsNotFound(stored.status())) return absl::DataLossError(stored.status().message());
    RETURN_IF_ERROR(stored.status());
    work_.erase(id);
    Work& fresh = work_[id];
    fresh.transfer = *std::move(stored);
    fresh.transfer.clear_items();
    fresh.transfer.clear_errors();
    fresh.transfer.clear_bytes();
    fresh.transfer.clear_failure();
    fresh.table = table.id();
    if (fresh.transfer.imports())
      fresh.importer.emplace(context_.router, *s3_, table, fresh.transfer);
    if (!fresh.transfer.imports())
      fresh.exporter.emplace(context_.router, *s3_, context_.clock, table.id(), fresh.transfer);
  }
  Work& work = work_[id];
  ASSIGN_OR_RETURN(const bool is_done,
                   work.importer.has_value() ? work.importer->Step() : work.exporter->Step());
  if (!is_done) return false;
  work.transfer.set_state(work.transfer.errors() == 0 ? Transfer::STATE_COMPLETED
                                                      : Transfer::STATE_FAILED);
  work.transfer.set_end_us(context_.clock.WallMicros());
  RETURN_IF_ERROR(context_.files.WriteTransfer(work.transfer));
  return true;
}

void Transfers::End(const std::string& id, absl::string_view failure) {
  work_.erase(id);
  if (failure.empty()) return;
  absl::StatusOr<Transfer> transfer = context_.files.ReadTransfer(id);
  if (!transfer.ok()) return;
  transfer->set_state(Transfer::STATE_FAILED);
  transfer->set_failure(model::Readable(failure));
  transfer->set_end_us(context_.clock.WallMicros());
  context_.files.WriteTransfer(*transfer).IgnoreError();  // the missing table shows the failure too
}

}  // namespace ringleader::backup
