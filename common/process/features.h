// The features that an older build would misread, each with the cluster version that turns it on.
// Other code asks for a feature by name, and compares no version numbers:
//
//   if (!HasFeature(metadata.cluster_version(), feature::kSplits)) return;
//
// The version of a released feature never changes. docs/generate writes the manual's list from this
// table.
#ifndef RINGLEADER_COMMON_PROCESS_FEATURES_H_
#define RINGLEADER_COMMON_PROCESS_FEATURES_H_

#include <cstdint>

#include "absl/status/status.h"
#include "absl/strings/string_view.h"

namespace ringleader {

struct Feature {
  uint32_t version;
  const char* description;
};

// A process that has not learned the cluster's version passes 0, which has no feature.
constexpr bool HasFeature(uint32_t cluster_version, const Feature& needed) {
  return cluster_version >= needed.version;
}

// Returns an InvalidArgument error with the next step, unless the cluster has the feature.
// `subjects` names the refused things in the plural, such as "vector indexes".
absl::Status RequireFeature(uint32_t cluster_version, const Feature& needed,
                            absl::string_view subjects);

namespace feature {

inline constexpr Feature kCachedItems{2, "cached items"};
inline constexpr Feature kQuietFailover{3, "shorter lease waits after a failover"};
inline constexpr Feature kIndexes{4, "indexes, expiry and table updates"};

inline constexpr Feature kTransactions{5, "transactions and Redis"};
inline constexpr Feature kStreams{5, "streams and backups"};
inline constexpr Feature kIam{5, "IAM"};
inline constexpr Feature kQuorumRecovery{5, "recovery from a lost quorum"};
inline constexpr Feature kNodeProgress{5, "detection of an old copy of a node"};

inline constexpr Feature kSplits{6, "partition splits"};
inline constexpr Feature kForgottenNodes{6, "dropping the records of removed nodes"};

inline constexpr Feature kJobRecords{7, "cluster backups, schedules and resumed jobs"};
inline constexpr Feature kTriggers{7, "triggers"};
inline constexpr Feature kGlobalTables{7, "global tables"};
inline constexpr Feature kIncrementalExports{7, "incremental or filtered exports"};
inline constexpr Feature kExtendedIam{7, "web identity, IAM tags and the last use of a key"};
inline constexpr Feature kResourcePolicies{7, "resource policies"};
inline constexpr Feature kGateways{7, "gateways and the console's charts"};
inline constexpr Feature kResizing{7, "changing the number of replicas or coordinators"};
inline constexpr Feature kMetadataCopies{7, "recovery from the loss of all coordinators"};
inline constexpr Feature kTentativeTransactions{7, "retries of contended transactions"};
inline constexpr Feature kRedisTrees{7, "Redis streams and collections above 4 MiB"};
inline constexpr Feature kRedisMessages{7, "Pub/Sub"};
inline constexpr Feature kRedisSettings{7, "Redis eviction policies and notifications"};
inline constexpr Feature kRedisKeyCounts{7, "Redis key counts from the leaders"};
inline constexpr Feature kRedisBatches{7, "Redis commands that run at the leader"};

inline constexpr Feature kVectorIndexes{8, "vector indexes (in every region of the table)"};
inline constexpr Feature kTriggerOptions{8, "roles, function ARNs and call limits of triggers"};
inline constexpr Feature kKinesis{8, "Kinesis destinations"};
inline constexpr Feature kShortIssuers{8, "token issuers whose host has no dot"};
inline constexpr Feature kRegionCondition{8, "the cluster's region in policies"};
inline constexpr Feature kRegionRepair{8, "clock checks and repairs between regions"};
inline constexpr Feature kLeanBackups{8, "parallel backups with one copy of each write"};
inline constexpr Feature kRestoredRecords{8, "restoring schedules, triggers and regions"};
inline constexpr Feature kRestoredPolicies{8, "restoring stream policies"};
inline constexpr Feature kRedisRestores{8, "restoring single Redis databases"};
inline constexpr Feature kTransferOptions{8, "Ion exports, and S3's encryption and owners"};
inline constexpr Feature kInspections{8, "`top`, `slow`, `doctor` and Contributor Insights"};
inline constexpr Feature kSharedJobs{8, "triggers and replication on all coordinators"};
inline constexpr Feature kFollowerHistory{8, "log history on followers"};
inline constexpr Feature kRedisFunctions{8, "Redis functions"};
inline constexpr Feature kRedisBitmaps{8, "paged Redis bitmaps"};
inline constexpr Feature kRedisReservations{8, "Redis transactions that cannot starve"};
inline constexpr Feature kRedisStaging{8, "large Redis transactions"};
inline constexpr Feature kRedisBell{8, "Pub/Sub without polling"};
inline constexpr Feature kRedisClientList{8, "listing the Redis clients of all gateways"};

inline constexpr Feature kCachedQueries{9, "cached queries"};
inline constexpr Feature kDiscardedStreams{9, "discarding streams"};
inline constexpr Feature kFilteredIncrements{9, "filtered incremental exports"};
inline constexpr Feature kDisputes{9, "lasting disputes, and merging damaged replicas"};
inline constexpr Feature kSmallReports{9, "smaller reports and directives"};
inline constexpr Feature kTrimmedRecords{9, "dropping the records of old splits"};
inline constexpr Feature kOverlappedDeliveries{9, "overlapping deliveries to indexes"};
inline constexpr Feature kShortCommits{9, "transactions in four round trips"};
inline constexpr Feature kRedisFieldExpiry{9, "expiring hash fields, and Redis version 7.4"};
inline constexpr Feature kRedisEviction{9, "the LFU, random and TTL policies"};

inline constexpr Feature kClosingShards{10, "shards that close, and `AT_TIMESTAMP`"};
inline constexpr Feature kStreamTags{10, "tags of streams"};
inline constexpr Feature kDetours{10, "detours and relayed reports"};
inline constexpr Feature kBarredNodes{10, "barring sick nodes from leading"};
inline constexpr Feature kServerNames{10, "names of servers"};
inline constexpr Feature kGatewayLists{10, "the list of gateways at every coordinator"};
inline constexpr Feature kNodeTraffic{10, "the charts of node latency and application hits"};
inline constexpr Feature kRedisSparseStrings{10, "Redis strings above 16 MiB"};

inline constexpr Feature kSharedChecks{11, "checks of transactions that share an item"};
inline constexpr Feature kSplitReasons{11, "the reason of each split in the map"};

inline constexpr Feature kCallReceipts{12, "receipts, by which a call of an AWS SDK applies once"};
inline constexpr Feature kSnapshots{12, "exports that hold one moment"};
inline constexpr Feature kTimedTokens{12, "fencing tokens that rise through a restore"};
inline constexpr Feature kKeptVersion{12, "a recovery of the metadata that keeps the version"};
inline constexpr Feature kKeyValue{12, "kept keys and the key-value service"};

}  // namespace feature
}  // namespace ringleader

#endif  // RINGLEADER_COMMON_PROCESS_FEATURES_H_
