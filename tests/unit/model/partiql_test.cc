// Tests the bounds of the PartiQL parser and the reads that the planner chooses. The results of
// statements are tested in tests/cluster/dynamodb/partiql_test.py.
#include <gmock/gmock.h>
#include <gtest/gtest.h>

#include "common/base/status.h"
#include "model/partiql/plan.h"

namespace ringleader::model::partiql {
namespace {

absl::StatusOr<Plan> PlanOfText(const std::string& text,
                                std::vector<AttributeValue> parameters = {}) {
  ASSIGN_OR_RETURN(const Statement statement, ParseStatement(text, std::move(parameters)));
  return PlanStatement(statement, {.key = {{"id"}, KeyAttribute{"at", AttributeType::kNumber}}});
}

std::string RefusalOf(const std::string& where, std::vector<AttributeValue> parameters = {}) {
  const auto plan = PlanOfText("SELECT * FROM things WHERE " + where, std::move(parameters));
  return std::string(plan.status().message());
}

TEST(PartiqlTest, KeyConditionsAvoidAScan) {
  const auto plan_of = [](const std::string& where) {
    return PlanOfText("SELECT * FROM things WHERE " + where).value();
  };
  EXPECT_EQ(plan_of("at = 1").operation, Plan::Operation::kScan);
  EXPECT_EQ(plan_of("id = 'a' OR at = 1").operation, Plan::Operation::kScan);
  const Plan gets = plan_of("(id = 'a' OR id = 'b') AND at IN [1, 2, 1.0]");
  EXPECT_EQ(gets.operation, Plan::Operation::kGet);
  EXPECT_EQ(gets.keys.size(), 4);
  const Plan query = plan_of("id = 'a' AND at > 1 AND x = 2 AND 5 > at");
  EXPECT_EQ(query.expressions.key_condition, "#0=:key0 AND #1 BETWEEN :0 AND :1");
  EXPECT_EQ(query.expressions.filter, "#2=:2");
}

TEST(PartiqlTest, LengthAndNestingAreBounded) {
  for (const std::string opener : {"(", "[", "<<", "NOT ", "size(", "{'a':", "a IN (("}) {
    std::string where;
    for (int i = 0; i < 1000; ++i) where += opener;
    EXPECT_THAT(RefusalOf(where), testing::HasSubstr("64 levels")) << opener;
  }
  EXPECT_EQ(RefusalOf(std::string(60, '(') + "a = 1" + std::string(60, ')')), "");
  EXPECT_THAT(RefusalOf("a = '" + std::string(8192, 'x') + "'"), testing::HasSubstr("8192"));
}

TEST(PartiqlTest, ErrorsNameTheirCause) {
  EXPECT_THAT(RefusalOf("a = = 1"), testing::HasSubstr("a value at position 32, found ="));
  EXPECT_THAT(RefusalOf("a = 'open"), testing::HasSubstr("not closed"));
  EXPECT_THAT(RefusalOf("a = 1; DELETE"), testing::HasSubstr("the end of the statement"));
  EXPECT_THAT(RefusalOf("upper(a) = 'A'"), testing::HasSubstr("function upper"));
  EXPECT_THAT(RefusalOf("id = 1"), testing::HasSubstr("data type"));
  EXPECT_THAT(RefusalOf("a = <<1, 'b'>>"), testing::HasSubstr("Bag"));
  EXPECT_THAT(RefusalOf("a = ?"), testing::HasSubstr("Number of parameters"));
  EXPECT_THAT(RefusalOf("a = '?'", {AttributeValue()}), testing::HasSubstr("Number of parameters"));
}

}  // namespace
}  // namespace ringleader::model::partiql
