#include "ctl/transfer/bucket_records.h"

#include <utility>

#include "client/key_value/bucket_items.h"
#include "common/base/status.h"
#include "ctl/frame/bucket_text.h"

namespace ringleader::ctl {
namespace {

using key_value::kBucketKey;
using key_value::kBucketPartition;
using key_value::kBucketPartitionValue;
using key_value::kBucketValue;

class BucketRecordReader : public records::RecordReader {
 public:
  BucketRecordReader(std::unique_ptr<records::RecordReader> reader, bool is_ordered,
                     records::ReadOptions options)
      : reader_(std::move(reader)), is_ordered_(is_ordered), warn_(std::move(options.warn)) {}

  absl::StatusOr<std::optional<records::Record>> Next() override {
    ASSIGN_OR_RETURN(std::optional<records::Record> record, reader_->Next());
    if (record.has_value() && record->item.ok()) Fit(*record);
    return record;
  }

 private:
  void Fit(records::Record& record) {
    Item& item = *record.item;
    const AttributeValue partition = AttributeValue::String(kBucketPartitionValue);
    const AttributeValue* const given = item.Find(kBucketPartition);
    // It may be a table of its own with these keys, so the record is stored as it is.
    if (given != nullptr && is_ordered_ && *given != partition &&
        !std::exchange(has_warned_of_partition_, true)) {
      warn_(record.line,
            "the record's attribute 'bucket' is not \"keys\", so `ringctl kv` and the clients of "
            "this bucket will not find its key; rename that attribute, and import it again");
    }
    if (given == nullptr && is_ordered_) item.Set(kBucketPartition, partition);
    if (given != nullptr && !is_ordered_ && *given == partition) item.Erase(kBucketPartition);
    const bool lacks_value =
        !record.deletes && item.Find(kBucketKey) != nullptr && item.Find(kBucketValue) == nullptr;
    if (lacks_value && !std::exchange(has_warned_, true))
      warn_(record.line,
            "the record has no attribute 'value', which is the one that a bucket reads");
  }

  const std::unique_ptr<records::RecordReader> reader_;
  const bool is_ordered_;
  const decltype(records::ReadOptions::warn) warn_;
  bool has_warned_ = false;
  bool has_warned_of_partition_ = false;
};

}  // namespace

absl::StatusOr<std::unique_ptr<records::RecordReader>> OpenRecordsFor(
    const model::TableSchema& schema, records::ReadBytes input, records::ReadOptions options) {
  if (!IsBucket(schema)) return records::OpenRecords(std::move(input), std::move(options));
  const bool is_ordered = schema.key.sort.has_value();
  options.partition_key = kBucketKey;
  options.sort_key.clear();
  options.value_column = kBucketValue;
  ASSIGN_OR_RETURN(auto reader, records::OpenRecords(std::move(input), options));
  return std::make_unique<BucketRecordReader>(std::move(reader), is_ordered, std::move(options));
}

}  // namespace ringleader::ctl
