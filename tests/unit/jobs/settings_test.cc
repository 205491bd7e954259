// Protects older regions from settings that they would misread.
#include "jobs/regions/settings.h"

#include <gmock/gmock.h>
#include <gtest/gtest.h>

#include <string>

namespace ringleader::regions {
namespace {

TEST(RegionSettings, AVectorIndexWaitsUntilEveryPeerIsAtVersion8) {
  v1::UpdateTableRequest ordinary;
  ordinary.add_create_indexes()->set_name("added");
  v1::UpdateTableRequest vector = ordinary;
  vector.mutable_create_indexes(0)->mutable_vector();
  v1::Table table;
  EXPECT_TRUE(CheckPeersCanFollow(vector, table, {}).ok());

  v1::Replication& replication = *table.mutable_schema()->mutable_replication();
  replication.set_id(1);
  replication.set_self(1);
  for (const char* const region : {"east", "west", "south"}) {
    Member& member = *replication.add_members();
    member.set_id(replication.members_size());
    member.set_region(region);
    member.set_state(Member::STATE_ACTIVE);
  }
  v1::ReplicaLinks links;
  (*links.mutable_seen())[2].set_count(1);
  (*links.mutable_seen())[3].set_count(0);
  EXPECT_TRUE(CheckPeersCanFollow(ordinary, table, links).ok());
  EXPECT_THAT(std::string(CheckPeersCanFollow(vector, table, links).message()),
              ::testing::HasSubstr("cluster version 8 in region south"));
  (*links.mutable_seen())[3].set_count(1);
  EXPECT_TRUE(CheckPeersCanFollow(vector, table, links).ok());
}

}  // namespace
}  // namespace ringleader::regions
