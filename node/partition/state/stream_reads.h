// Serves ReadChanges from the applied state of a partition.
#ifndef RINGLEADER_NODE_PARTITION_STATE_STREAM_READS_H_
#define RINGLEADER_NODE_PARTITION_STATE_STREAM_READS_H_

#include "absl/status/statusor.h"
#include "node/partition/state/partition_state.h"

namespace ringleader {

// The state must have everything that was committed before the request arrived. Errors of the
// request are in the response; a status that is not OK is the store's.
absl::StatusOr<data::v1::Response> ReadStream(const data::v1::ReadChanges& read,
                                              PartitionState& state);

// Returns the records that ReadStream will read.
Footprint FootprintOfChanges(const data::v1::ReadChanges& read, const PartitionState& state);

// Returns true if the stream gets no further records.
bool IsStreamClosed(uint64_t table_id, uint64_t stream_id, const PartitionState& state);

// Returns the highest sequence that was trimmed from a stream, or 0.
absl::StatusOr<uint64_t> ReadTrimMark(uint64_t stream, Store& store);

// Returns true for a read of a table's archive, which only the job runner may make.
bool ReadsArchive(const data::v1::ReadChanges& read, const PartitionState& state);

}  // namespace ringleader

#endif  // RINGLEADER_NODE_PARTITION_STATE_STREAM_READS_H_
