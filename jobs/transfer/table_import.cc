#include "jobs/transfer/table_import.h"

#include <algorithm>
#include <utility>

#include "absl/strings/match.h"
#include "absl/strings/str_cat.h"
#include "client/errors.h"
#include "client/protocol/table_description.h"
#include "common/base/status.h"
#include "jobs/backup/loader.h"
#include "model/item_codec.h"

namespace ringleader::backup {
namespace {

constexpr size_t kImportBatchRecords = 2048;
constexpr size_t kImportBatchBytes = 4 << 20;
constexpr uint64_t kImportRangeBytes = 4 << 20;

// An export's manifests are skipped, so that the prefix may name its folder.
bool HoldsNoItems(const std::string& key) {
  const absl::string_view name = absl::string_view(key).substr(key.rfind('/') + 1);
  return name.empty() || name == "_started" || absl::StartsWith(name, "manifest-files.") ||
         absl::StartsWith(name, "manifest-summary.");
}

}  // namespace

TableImport::TableImport(BlockingRouter& router, AwsClient& s3, const coordinator::v1::Table& table,
                         coordinator::v1::Transfer& transfer)
    : router_(router), bucket_(s3, transfer.bucket(), ""), table_(table.id()), transfer_(transfer) {
  options_.UseKeysOf(client::SchemaOf(transfer.table()));
  options_.csv_header.assign(transfer.csv_header().begin(), transfer.csv_header().end());
  if (!transfer.csv_delimiter().empty()) options_.csv_delimiter = transfer.csv_delimiter()[0];
}

void TableImport::Skip(uint64_t line, absl::string_view why) {
  if (transfer_.errors() == 0)
    transfer_.set_failure(model::Readable(
        absl::StrCat((*objects_)[next_object_ - 1], ":", line, ": ", why.substr(0, 500))));
  transfer_.set_errors(transfer_.errors() + 1);
}

absl::Status TableImport::OpenNextObject() {
  auto read = [this, key = (*objects_)[next_object_++],
               offset = uint64_t{0}]() mutable -> absl::StatusOr<std::string> {
    if (offset % kImportRangeBytes != 0) return std::string();  // the last range was short
    absl::StatusOr<std::string> bytes = bucket_.GetRange(key, offset, kImportRangeBytes);
    if (!bytes.ok()) return bytes;
    offset += bytes->size();
    transfer_.set_bytes(transfer_.bytes() + bytes->size());
    return bytes;
  };
  ASSIGN_OR_RETURN(reader_, records::OpenRecords(std::move(read), options_));
  return absl::OkStatus();
}

absl::Status TableImport::ReadBatch() {
  if (reader_ == nullptr) RETURN_IF_ERROR(OpenNextObject());
  for (size_t count = 0, bytes = 0; count < kImportBatchRecords && bytes < kImportBatchBytes;
       ++count) {
    ASSIGN_OR_RETURN(const std::optional<records::Record> record, reader_->Next());
    if (!record.has_value()) {
      reader_ = nullptr;
      break;
    }
    if (!record->item.ok() || record->deletes) {
      Skip(record->line, record->deletes ? "an import into a new table cannot delete"
                                         : record->item.status().message());
      continue;
    }
    data::v1::Request& write = writes_.emplace_back(LoadRequest(table_));
    write.mutable_put()->set_item(model::EncodeItem(*record->item));
    bytes += write.put().item().size();
    lines_.push_back(record->line);
  }
  return absl::OkStatus();
}

absl::StatusOr<bool> TableImport::Step() {
  if (!objects_.has_value()) {
    RETURN_IF_ERROR(CheckLoadable(router_, table_));
    absl::StatusOr<std::vector<std::string>> keys = bucket_.ListAll(transfer_.prefix());
    if (!keys.ok()) return absl::DataLossError(keys.status().message());
    std::erase_if(*keys, HoldsNoItems);
    if (keys->empty())
      return absl::DataLossError(
          absl::StrCat("s3://", transfer_.bucket(), "/", transfer_.prefix(), " has no objects"));
    objects_ = *std::move(keys);
  }
  if (writes_.empty() && reader_ == nullptr && next_object_ == objects_->size()) return true;
  if (const absl::Status read = writes_.empty() ? ReadBatch() : absl::OkStatus(); !read.ok()) {
    return absl::DataLossError(absl::StrCat((*objects_)[next_object_ - 1], ": ", read.message()));
  }
  const std::vector<data::v1::Response> responses = router_.ExecuteAll(writes_);
  absl::Status failure;
  for (const data::v1::Response& response : responses) {
    if (response.error() == data::v1::ERROR_NONE || response.error() == data::v1::ERROR_VALIDATION)
      continue;
    if (!absl::IsUnknown(failure)) failure = client::StatusOfResponse(response);
  }
  RETURN_IF_ERROR(failure);
  for (size_t i = 0; i < responses.size(); ++i) {
    if (responses[i].error() == data::v1::ERROR_VALIDATION) Skip(lines_[i], responses[i].message());
    if (responses[i].error() == data::v1::ERROR_NONE) transfer_.set_items(transfer_.items() + 1);
  }
  writes_.clear();
  lines_.clear();
  return false;
}

}  // namespace ringleader::backup
