#include "jobs/transfer/table_import.h"

#include <algorithm>
#include <map>
#include <utility>

#include "absl/strings/match.h"
#include "absl/strings/str_cat.h"
#include "client/protocol/table_description.h"
#include "common/base/status.h"
#include "jobs/transfer/transfers.h"
#include "model/codec/key_codec.h"
#include "model/item_codec.h"

namespace ringleader::backup {
namespace {

constexpr size_t kImportBatchBytes = 16 << 20;
constexpr uint64_t kImportRangeBytes = 4 << 20;
// A step that resumes passes over at most this many records.
constexpr size_t kPassedRecordsMax = 50'000;

// An export's manifests are skipped, so that the prefix may name its folder.
bool HoldsNoItems(const std::string& key) {
  const absl::string_view name = absl::string_view(key).substr(key.rfind('/') + 1);
  return name.empty() || name == "_started" || absl::StartsWith(name, "manifest-files.") ||
         absl::StartsWith(name, "manifest-summary.");
}

}  // namespace

TableImport::TableImport(BlockingRouter& router, AwsClient& s3, const v1::Job& job)
    : router_(router),
      bucket_(s3, job.transfer().bucket(), "", ProtectionOf(job.transfer())),
      transfer_(job.transfer()),
      object_(job.load().object()),
      records_(job.load().records()),
      etag_(job.load().etag()) {
  options_.UseKeysOf(client::SchemaOf(transfer_.table()));
  options_.expects_ion = transfer_.format() == "ION";
  options_.csv_header.assign(transfer_.csv_header().begin(), transfer_.csv_header().end());
  if (!transfer_.csv_delimiter().empty()) options_.csv_delimiter = transfer_.csv_delimiter()[0];
}

void TableImport::Save(v1::Job& job) const {
  *job.mutable_transfer() = transfer_;
  job.mutable_load()->set_object(object_);
  job.mutable_load()->set_records(records_);
  job.mutable_load()->set_etag(etag_);
}

double TableImport::progress() const {
  return objects_.has_value()
             ? static_cast<double>(next_object_) / static_cast<double>(objects_->size())
             : 0;
}

absl::Status TableImport::ListObjects() {
  absl::StatusOr<std::vector<std::string>> keys = bucket_.ListAll(transfer_.prefix());
  RETURN_IF_ERROR(BucketError(keys.status(), /*has_begun=*/!object_.empty()));
  std::erase_if(*keys, HoldsNoItems);
  const std::string place = absl::StrCat("s3://", transfer_.bucket(), "/");
  if (keys->empty())
    return absl::DataLossError(absl::StrCat(place, transfer_.prefix(), " has no objects"));
  if (object_.empty()) object_ = keys->front();
  next_object_ = std::ranges::find(*keys, object_) - keys->begin();
  if (next_object_ == keys->size())
    return absl::DataLossError(absl::StrCat(place, object_, " was deleted during the import"));
  objects_ = *std::move(keys);
  return absl::OkStatus();
}

absl::Status TableImport::OpenObject() {
  read_records_ = read_bytes_ = 0;
  auto read = [this]() -> absl::StatusOr<std::string> {
    if (read_bytes_ % kImportRangeBytes != 0) return std::string();  // the last range was short
    absl::StatusOr<std::string> bytes =
        bucket_.GetRange(object_, read_bytes_, kImportRangeBytes, &etag_);
    if (bytes.ok()) read_bytes_ += bytes->size();
    return bytes;
  };
  ASSIGN_OR_RETURN(reader_, records::OpenRecords(std::move(read), options_));
  return absl::OkStatus();
}

absl::StatusOr<TableImport::Batch> TableImport::ReadBatch() {
  if (reader_ == nullptr) RETURN_IF_ERROR(OpenObject());
  const model::TableSchema schema = client::SchemaOf(transfer_.table());
  Batch batch;
  std::map<std::string, size_t> places;  // of the writes, by key
  for (size_t passed = 0, bytes = 0;
       batch.writes.size() + batch.replaced + batch.refused.size() < kLoadWritesMax &&
       bytes < kImportBatchBytes && passed < kPassedRecordsMax;) {
    ASSIGN_OR_RETURN(const std::optional<records::Record> record, reader_->Next());
    batch.ends_object = !record.has_value();
    if (batch.ends_object) break;
    if (++read_records_ <= records_) {
      ++passed;
    } else if (!record->item.ok() || record->deletes) {
      batch.refused.emplace_back(record->line,
                                 record->deletes ? "an import into a new table cannot delete"
                                                 : record->item.status().message().substr(0, 500));
    } else {
      // The writes of a batch apply in any order, so a later record replaces an earlier one here.
      const absl::StatusOr<model::KeyView> key = schema.ValidateItemKeys(*record->item);
      size_t place = batch.writes.size();
      if (key.ok() && model::ValidateItem(*record->item).ok())
        place = places.try_emplace(model::EncodeItemKey(schema.id, *key), place).first->second;
      if (place < batch.writes.size()) ++batch.replaced;
      batch.writes.resize(std::max(batch.writes.size(), place + 1));
      batch.lines.resize(batch.writes.size());
      batch.writes[place].mutable_put()->set_item(model::EncodeItem(*record->item));
      batch.lines[place] = record->line;
      bytes += batch.writes[place].put().item().size();
    }
  }
  return batch;
}

void TableImport::Skip(uint64_t line, absl::string_view why) {
  if (transfer_.errors() == 0)
    transfer_.set_failure(
        model::Readable(absl::StrCat(object_, ":", line, ": ", why.substr(0, 500))));
  transfer_.set_errors(transfer_.errors() + 1);
}

void TableImport::Count(const Batch& batch, const std::vector<data::v1::Response>& responses) {
  for (const auto& [line, why] : batch.refused) Skip(line, why);
  for (size_t i = 0; i < responses.size(); ++i) {
    if (responses[i].error() == data::v1::ERROR_VALIDATION)
      Skip(batch.lines[i], responses[i].message());
    if (responses[i].error() == data::v1::ERROR_NONE) transfer_.set_items(transfer_.items() + 1);
  }
  transfer_.set_items(transfer_.items() + batch.replaced);
  records_ = std::max(records_, read_records_);
  if (!batch.ends_object) return;
  transfer_.set_bytes(transfer_.bytes() + read_bytes_);
  reader_ = nullptr;
  if (++next_object_ == objects_->size()) return;
  object_ = (*objects_)[next_object_];
  records_ = 0;
  etag_.clear();
}

absl::StatusOr<bool> TableImport::Step(const LoadTarget& target) {
  if (!objects_.has_value()) RETURN_IF_ERROR(ListObjects());
  if (next_object_ == objects_->size()) return true;
  if (!batch_.has_value()) {
    absl::StatusOr<Batch> read = ReadBatch();
    if (!read.ok()) {
      reader_ = nullptr;
      const bool has_begun = next_object_ > 0 || records_ > 0;
      return BucketError(
          {read.status().code(), absl::StrCat(object_, ": ", read.status().message())}, has_begun);
    }
    batch_ = *std::move(read);
  }
  ASSIGN_OR_RETURN(const std::vector<data::v1::Response> responses,
                   WriteAll(router_, target, batch_->writes));
  Count(*std::exchange(batch_, std::nullopt), responses);
  return next_object_ == objects_->size();
}

}  // namespace ringleader::backup
