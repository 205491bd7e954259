// Checks decisions that need records but no cluster: the copy of a stream, and that nothing which
// an older build cannot read is saved before cluster version 7.
#include <gmock/gmock.h>
#include <gtest/gtest.h>

#include "access/iam/actions.h"
#include "access/table_copies.h"
#include "tests/simulation/env/simulated_file_system.h"
#include "tests/simulation/env/simulation.h"

namespace ringleader::access {
namespace {

using Parameters = std::vector<std::pair<std::string, std::string>>;

class DecisionsTest : public testing::Test {
 protected:
  // Returns a user who is allowed everything, except by `statement`.
  CallerPtr User(const std::string& statement = "") {
    v1::Update update;
    update.mutable_catalog()->set_map_version(++version_);
    update.mutable_records()->set_version(version_);
    update.set_age_ms(0);
    v1::Record& user = *update.mutable_records()->add_records();
    user.set_id("user");
    user.set_name("ada");
    user.add_documents()->set_text(PolicyOf(R"("Resource":"*"})" + statement));
    v1::Record& key = *update.mutable_records()->add_records();
    key.set_id("key");
    key.set_kind(v1::KIND_ACCESS_KEY);
    key.set_user("user");
    authorizer_.Apply(update);
    v1::Identity identity;
    identity.set_key_id("key");
    return authorizer_.Admit(identity, {}).value();
  }

  static std::string PolicyOf(const std::string& rest) {
    return R"({"Version":"2012-10-17","Statement":[{"Effect":"Allow","Action":"*",)" + rest + "]}";
  }

  iam::Plan PlanOf(const std::string& action, const Parameters& given) {
    v1::CallRequest request;
    request.set_action(action);
    for (const auto& [name, value] : given) {
      v1::Parameter& parameter = *request.add_parameters();
      parameter.set_name(name);
      parameter.set_value(value);
    }
    return iam::PlanAction(authorizer_, User(), {crypto::KeyList::Generate(), "", ""}, request);
  }

  uint64_t version_ = 0;
  simulation::Simulation simulation_{1};
  simulation::SimulatedClock clock_{simulation_, 1};
  simulation::SimulatedThreads threads_{simulation_, std::chrono::microseconds(10)};
  SimulatedFileSystem disk_{1};
  AuditTrail trail_{{"/audit", "test"}, disk_, threads_, clock_};
  Authorizer authorizer_{Duration(0), clock_, trail_};
};

TEST_F(DecisionsTest, FollowingAStreamNeedsTheStreamItsTableAndTheTarget) {
  v1::Catalog::Stream stream;
  stream.set_table_name("orders");
  const Copy replica{.action = "dynamodb:UpdateTable",
                     .reads = StreamSource(stream),
                     .writes = {TableTarget("copy", "dynamodb:UpdateTable")}};
  const auto is_allowed_despite = [&](const char* action, const char* path) {
    const std::string deny =
        absl::StrCat(R"(,{"Effect":"Deny","Action":"dynamodb:)", action,
                     R"(","Resource":"arn:aws:dynamodb:*:*:table/)", path, R"("})");
    return AuthorizeCopy(authorizer_, User(deny), replica).ok();
  };
  EXPECT_TRUE(is_allowed_despite("PutItem", "orders"));
  EXPECT_FALSE(is_allowed_despite("GetRecords", "orders/stream/*"));
  EXPECT_FALSE(is_allowed_despite("GetItem", "orders"));
  EXPECT_FALSE(is_allowed_despite("PutItem", "copy"));
}

TEST_F(DecisionsTest, TagsProvidersAndServicePrincipalsAreSaved) {
  const std::vector<std::pair<std::string, Parameters>> calls = {
      {"CreateUser", {{"UserName", "bo"}, {"Tags.member.1.Key", "a"}, {"Tags.member.1.Value", ""}}},
      {"CreateOpenIDConnectProvider", {{"Url", "https://a.test"}}},
      {"AttachUserPolicy",
       {{"UserName", "ada"}, {"PolicyArn", "arn:aws:iam::aws:policy/AmazonDynamoDBFullAccess_v2"}}},
      {"CreatePolicy",
       {{"PolicyName", "p"},
        {"PolicyDocument", PolicyOf(R"("Resource":"arn:aws:s3:::${aws:PrincipalTag/a}"})")}}},
      {"CreateRole",
       {{"RoleName", "r"},
        {"AssumeRolePolicyDocument", PolicyOf(R"("Principal":{"Service":"a"}})")}}},
      {"StartDataEvents", {{"TableName", "redis/0"}}}};
  for (const auto& [action, parameters] : calls) {
    EXPECT_TRUE(PlanOf(action, parameters).changes_records()) << action;
  }
}

TEST_F(DecisionsTest, NoMemberOfAListIsIgnored) {
  for (const char* name : {"TagKeys.member.3", "TagKeys.member.0", "TagKeys.member.02",
                           "TagKeys.member.2.Key", "TagKeys[]", "TagKeys"}) {
    const Parameters given = {{"UserName", "ada"}, {"TagKeys.member.1", "a"}, {name, "b"}};
    EXPECT_EQ(PlanOf("UntagUser", given).response.error(), "ValidationError") << name;
  }
}

}  // namespace
}  // namespace ringleader::access
