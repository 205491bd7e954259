// The features of older cluster versions on which the effect of a metadata command depends. Only
// the code that applies commands may use them.
//
// The metadata's log holds commands, and each coordinator replays it from its own checkpoint. If
// one of these were simply on, a replay would differ from the checkpoint of an older release, and
// the coordinators would disagree on the ids of shards, partitions, nodes or tables. They may not
// change (tests/cluster/compat/killed_test.py).
#ifndef RINGLEADER_COORDINATOR_METADATA_REPLAY_GATES_H_
#define RINGLEADER_COORDINATOR_METADATA_REPLAY_GATES_H_

#include "common/process/features.h"

namespace ringleader::coordinator::replay {

inline constexpr Feature kIndexes{4};
inline constexpr Feature kIam{5};
inline constexpr Feature kStreams{5};
inline constexpr Feature kForgottenNodes{6};
inline constexpr Feature kSplits{6};
inline constexpr Feature kJobRecords{7};
inline constexpr Feature kMetadataCopies{7};
inline constexpr Feature kResizing{7};
inline constexpr Feature kResourcePolicies{7};
inline constexpr Feature kLeanBackups{8};
inline constexpr Feature kRegionCondition{8};
inline constexpr Feature kRegionRepair{8};
inline constexpr Feature kVectorIndexes{8};
inline constexpr Feature kDisputes{9};
inline constexpr Feature kTrimmedRecords{9};
inline constexpr Feature kClosingShards{10};
inline constexpr Feature kServerNames{10};
inline constexpr Feature kKeptVersion{12};
inline constexpr Feature kSplitReasons{13};

}  // namespace ringleader::coordinator::replay

#endif  // RINGLEADER_COORDINATOR_METADATA_REPLAY_GATES_H_
