// Fails for a new record that a restore would drop, and for a new call that could pass a Deny.
#include <map>
#include <set>
#include <string>

#include "absl/strings/str_cat.h"
#include "common/net/coordinator_calls.h"
#include "coordinator/auth/cluster_actions.h"
#include "gmock/gmock.h"
#include "google/protobuf/text_format.h"
#include "gtest/gtest.h"
#include "jobs/backup/cluster_records.h"
#include "jobs/runner/record_keys.h"
#include "ringleader/coordinator/v1/metadata.pb.h"
#include "ringleader/coordinator/v1/regions.pb.h"
#include "ringleader/coordinator/v1/triggers.pb.h"

namespace ringleader::coordinator {
namespace {

std::string Encoded(const google::protobuf::Descriptor* type, const std::string& text) {
  const std::unique_ptr<google::protobuf::Message> message(
      google::protobuf::MessageFactory::generated_factory()->GetPrototype(type)->New());
  EXPECT_TRUE(google::protobuf::TextFormat::ParseFromString(text, message.get())) << text;
  return message->SerializeAsString();
}

TEST(ClusterBackupTest, EachPartOfTheMetadataIsRestoredOrDeclaredAsLeftOut) {
  const std::set<std::string> restored = {"tables", "access", "job_records"};
  const std::set<std::string> left_out = {
      // The new cluster has its own processes and partitions.
      "plan", "replicas", "cluster_version", "coordinators", "nodes", "partitions", "splits",
      "lost_coordinators", "skipped_replicas", "leaderships", "staged_restore",
      // It has its own counters.
      "version", "revision", "roster_version", "job_revision", "fence_offset", "last_node",
      "last_replica", "last_table", "last_partition", "last_coordinator_replica", "removed_before",
      "deleted_before",
      // Restored tables start new streams, and deleted tables stay deleted.
      "streams", "stream_owners", "shard_clock", "deleted_tables",
      // A receipt answers retries for minutes, and only in its own cluster.
      "table_receipts"};
  const google::protobuf::Descriptor& image = *v1::MetadataImage::descriptor();
  for (int i = 0; i < image.field_count(); ++i) {
    const std::string name(image.field(i)->name());
    EXPECT_NE(restored.contains(name), left_out.contains(name)) << name;
  }
}

TEST(ClusterBackupTest, EachKindOfJobRecordComesBackPausedOrIsDeclaredAsLeftOut) {
  std::map<absl::string_view, std::string> samples = {
      {"job/", Encoded(backup::v1::Job::descriptor(), "info { kind: KIND_SCHEDULE }")},
      {"trigger/", Encoded(v1::StoredTrigger::descriptor(), "progress { shards {} }")},
      {"region/peer/", Encoded(v1::RegionPeer::descriptor(), "name: 'west'")}};
  jobs::ClusterView empty;
  empty.tables.emplace_back().mutable_schema()->mutable_stream()->set_view(
      v1::STREAM_VIEW_KEYS_ONLY);
  for (const jobs::RecordKind& kind : jobs::kRecordKinds) {
    SCOPED_TRACE(kind.key);
    jobs::ClusterView old = empty;
    old.records.emplace_back().set_key(std::string(kind.key));
    old.records.back().set_value(samples[kind.key]);
    backup::v1::Manifest manifest;
    ASSERT_TRUE(backup::BackUpRecords(old, /*is_encrypted=*/false, manifest).ok());
    v1::JobInfo restore;
    const backup::JobStoreChange change = backup::RestoreRecords(manifest, empty, restore).value();
    const int expected = kind.left_out_because.empty() ? 1 : 0;
    EXPECT_EQ(std::ssize(change.jobs) + change.other.records_size(), expected);
    EXPECT_EQ(restore.notes_size(), expected);
    EXPECT_THAT(restore.notes(), testing::Each(testing::HasSubstr("is paused")));
  }
}

// Returns "ACTION RESOURCE" for everything on which a Deny stops the call.
std::set<std::string> JudgedFor(const google::protobuf::MethodDescriptor& method,
                                const std::string& request) {
  const access::Catalog catalog{access::v1::Catalog()};
  const ClusterActions needed =
      ActionsOfClusterCall(method.name(), Encoded(method.input_type(), request), {catalog}).value();
  access::Copy copy = needed.copy.value_or(access::Copy());
  copy.reads.push_back({needed.resource, needed.actions});
  copy.reads.insert(copy.reads.end(), copy.writes.begin(), copy.writes.end());
  std::set<std::string> judged;
  for (const access::CopyPart& part : copy.reads) {
    for (const auto* actions : {&part.allowed, &part.not_denied}) {
      for (const std::string& action : *actions)
        judged.insert(absl::StrCat(action.substr(action.find(':') + 1), " ", part.resource.path));
    }
  }
  return judged;
}

// The metadata leader also judges the owner of a trigger (tests/cluster/access/triggers_test.py).
TEST(PermissionsTest, EachCallHasARowAndEachThatDeletesOrCopiesDataIsJudgedByItsEffect) {
  const std::string on_table = "table: 't'";
  const std::vector<std::string> replica = {"Scan table/t", "PutItem table/t",
                                            "DeleteItem table/t"};
  const std::vector<std::string> trigger = {"UpdateEventSourceMapping event-source-mapping:"};
  const std::map<std::string, std::pair<std::string, std::vector<std::string>>> effects = {
      {"UpdateTable", {"name: 't' expiry_attribute: 'e'", {"UpdateTimeToLive table/t"}}},
      {"DeleteTable", {"name: 't'", {"DeleteTable table/t"}}},
      {"Recover", {"", {"Recover *"}}},
      {"CreateBackup", {on_table, {"CreateBackup table/t", "CreateBackup table/t/backup/*"}}},
      {"DeleteBackup", {"table: 't' backup: 'b'", {"DeleteBackup table/t/backup/b"}}},
      {"RestoreTable", {"table: 't' target_table: 'u'", {"Scan table/t", "PutItem table/u"}}},
      {"UpdateContinuousBackups", {on_table, {"UpdateContinuousBackups table/t/backup/*"}}},
      {"StartTransfer",
       {"transfer { table { name: 't' } bucket: 'b' }",
        {"Scan table/t", "PutObject b/AWSDynamoDB/"}}},
      {"BeginSnapshot", {"table: 'things'", {"Scan table/things"}}},
      {"CancelJob", {"", {"CancelJob *"}}},
      {"BackUpCluster", {"", {"BackUpCluster *"}}},
      {"RestoreCluster", {"", {"RestoreCluster *"}}},
      {"RestoreRedisDatabase", {"target_database: 1", {"RedisRead redis/0", "RedisWrite redis/1"}}},
      {"ScheduleBackups", {on_table, {"CreateBackup table/t", "DeleteBackup table/t/backup/"}}},
      {"CreateTrigger", {"", {"CreateEventSourceMapping event-source-mapping:"}}},
      {"UpdateTrigger", {"", trigger}},
      {"ResumeTrigger", {"", trigger}},
      {"ReplayTrigger", {"", trigger}},
      {"RemoveReplica", {on_table, {"DeleteTable table/t"}}},
      {"AddReplica", {on_table, replica}},
      {"InviteReplica", {on_table, replica}},
      {"ExchangeReports", {on_table, replica}},
      {"WriteReplica", {on_table, replica}}};
  for (const char* const name : {"Cluster", "Diagnosis", "Triggers", "Regions"}) {
    const auto& service = *google::protobuf::DescriptorPool::generated_pool()->FindServiceByName(
        absl::StrCat("ringleader.coordinator.v1.", name));
    for (int i = 0; i < service.method_count(); ++i) {
      const std::string method(service.method(i)->name());
      SCOPED_TRACE(method);
      const CoordinatorCall* const row =
          FindCoordinatorCall(absl::StrCat("/", service.full_name(), "/", method));
      ASSERT_NE(row, nullptr);
      ASSERT_EQ(row->effect == CoordinatorCall::kMovesData, effects.contains(method));
      if (!effects.contains(method)) continue;
      const auto& [request, wanted] = effects.at(method);
      EXPECT_THAT(JudgedFor(*service.method(i), request), testing::IsSupersetOf(wanted));
    }
  }
}

}  // namespace

}  // namespace ringleader::coordinator
