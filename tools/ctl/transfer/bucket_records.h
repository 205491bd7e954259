// Fits the records of a file to a bucket (client/key_value/bucket_items.h), so that a list of keys
// and values, or the export of one kind of bucket, loads into either kind.
#ifndef RINGLEADER_CTL_TRANSFER_BUCKET_RECORDS_H_
#define RINGLEADER_CTL_TRANSFER_BUCKET_RECORDS_H_

#include <memory>

#include "jobs/formats/record_reader.h"

namespace ringleader::ctl {

// Is records::OpenRecords for the table with this schema, which need not be a bucket.
absl::StatusOr<std::unique_ptr<records::RecordReader>> OpenRecordsFor(
    const model::TableSchema& schema, records::ReadBytes input, records::ReadOptions options);

}  // namespace ringleader::ctl

#endif  // RINGLEADER_CTL_TRANSFER_BUCKET_RECORDS_H_
