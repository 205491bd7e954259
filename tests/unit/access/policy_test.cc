// Checks the evaluation of policies against the rules in the IAM User Guide.
#include "access/policy/policy.h"

#include <gmock/gmock.h>
#include <gtest/gtest.h>

#include "absl/strings/str_cat.h"

namespace ringleader::policy {
namespace {

absl::StatusOr<Policy> ParseStatements(absl::string_view statements) {
  return Policy::Parse(absl::StrCat(R"({"Version":"2012-10-17","Statement":[)", statements, "]}"),
                       PolicyType::kIdentity);
}

Effect EffectOn(absl::string_view statements, absl::string_view action, const std::string& path,
                const Context& context = {}) {
  return ParseStatements(statements).value().Evaluate({action, {"dynamodb", path}, context});
}

bool ConditionHolds(absl::string_view condition, const Context& context,
                    absl::string_view effect = "Allow") {
  return EffectOn(absl::StrCat(R"({"Effect":")", effect,
                               R"(","Action":"*","Resource":"*","Condition":{)", condition, "}}"),
                  "dynamodb:GetItem", "table/t", context) != Effect::kNone;
}

Context With(Key key, std::initializer_list<const char*> values) {
  Context context;
  for (const char* value : values) context.Add(key, value);
  return context;
}

TEST(Policy, ADenyWinsAndNegationsCoverTheRest) {
  constexpr absl::string_view kStatements =
      R"({"Effect":"Deny","Action":"dynamodb:delete*","NotResource":"arn:aws:dynamodb:*:*:table/tmp?"},
         {"Effect":"Allow","NotAction":"dynamodb:Scan","Resource":"arn:aws:dynamodb:eu-west-1:1:table/*"})";
  EXPECT_EQ(EffectOn(kStatements, "dynamodb:GetItem", "table/pets"), Effect::kAllow);
  EXPECT_EQ(EffectOn(kStatements, "dynamodb:Scan", "table/pets"), Effect::kNone);
  EXPECT_EQ(EffectOn(kStatements, "dynamodb:DeleteItem", "table/tmp1"), Effect::kAllow);
  EXPECT_EQ(EffectOn(kStatements, "dynamodb:DeleteItem", "table/tmp12"), Effect::kDeny);
  EXPECT_EQ(EffectOn(kStatements, "dynamodb:DeleteItem", "table/TMP1"), Effect::kDeny);
}

TEST(Policy, TheValueOfAVariableIsLiteral) {
  constexpr absl::string_view kOwn =
      R"({"Effect":"Allow","Action":"*","Resource":"arn:aws:dynamodb:*:*:table/${aws:username}-*"})";
  EXPECT_EQ(EffectOn(kOwn, "a:b", "table/ada-1", With(Key::kUserName, {"ada"})), Effect::kAllow);
  EXPECT_EQ(EffectOn(kOwn, "a:b", "table/ada-1", With(Key::kUserName, {"*"})), Effect::kNone);
  EXPECT_EQ(EffectOn(kOwn, "a:b", "table/-1"), Effect::kNone);
}

TEST(Policy, OperatorsCompareByTheirType) {
  const Context time = With(Key::kCurrentTime, {"1577836800"});
  EXPECT_TRUE(
      ConditionHolds(R"("DateEquals":{"aws:CurrentTime":"2020-01-01T01:00:00+01:00"})", time));
  EXPECT_FALSE(ConditionHolds(R"("DateLessThan":{"aws:CurrentTime":"2020-01-01"})", time));
  EXPECT_TRUE(ConditionHolds(R"("NumericGreaterThan":{"aws:currenttime":999})", time));
  const Context ip = With(Key::kSourceIp, {"192.0.2.7"});
  EXPECT_TRUE(ConditionHolds(R"("IpAddress":{"aws:SourceIp":["fd00::/8","192.0.2.0/29"]})", ip));
  EXPECT_TRUE(ConditionHolds(R"("NotIpAddress":{"aws:SourceIp":"192.0.2.0/30"})", ip));
  const Context keys = With(Key::kLeadingKeys, {"ab", "é"});
  EXPECT_TRUE(
      ConditionHolds(R"("ForAllValues:StringLike":{"dynamodb:LeadingKeys":["a*","?"]})", keys));
  EXPECT_FALSE(ConditionHolds(R"("ForAnyValue:StringEquals":{"dynamodb:LeadingKeys":"a*"})", keys));
  EXPECT_FALSE(ConditionHolds(R"("StringEquals":{"dynamodb:LeadingKeys":"ab"})", keys));
  EXPECT_TRUE(ConditionHolds(R"("StringEquals":{"dynamodb:LeadingKeys":"ab"})", keys, "Deny"));
}

TEST(Policy, AnAbsentKeyPassesOnlyWhereAwsLetsIt) {
  for (const auto& [name, holds] :
       {std::pair("Bool", false), std::pair("BoolIfExists", true), std::pair("Null", true),
        std::pair("StringNotEquals", true), std::pair("ForAllValues:StringEquals", true),
        std::pair("ForAnyValue:StringNotEquals", false)}) {
    const std::string condition =
        absl::StrCat("\"", name, R"(":{"aws:MultiFactorAuthPresent":"true"})");
    EXPECT_EQ(ConditionHolds(condition, {}), holds) << name;
  }
}

TEST(Policy, AllValuesSatisfyNoAllowAndMatchEveryDeny) {
  Context scan;
  scan.SetAll(Key::kLeadingKeys);
  for (const char* name : {"ForAllValues:StringEquals", "ForAllValues:StringNotEquals"}) {
    const std::string condition = absl::StrCat("\"", name, R"(":{"dynamodb:LeadingKeys":"a"})");
    EXPECT_FALSE(ConditionHolds(condition, scan));
    EXPECT_TRUE(ConditionHolds(condition, scan, "Deny"));
  }
}

TEST(Policy, APrefixNeedsAnAllowForAllItsPathsAndNoDenyOfAny) {
  const auto effect = [](absl::string_view statement, absl::string_view pattern,
                         const char* prefix) {
    const std::string text =
        absl::StrCat("{", statement, R"(:"arn:aws:s3:::)", pattern, R"(","Action":"*"})");
    return ParseStatements(text).value().Evaluate({"s3:GetObject", {"s3", prefix, true}, {}});
  };
  for (const auto& [pattern, prefix, covers_all, covers_some] :
       {std::tuple("b/t/*", "b/t/", true, true), std::tuple("b/t/*", "b/t", false, true),
        std::tuple("b/t/*", "b/u/", false, false), std::tuple("b/*.csv", "b/t.csv", false, true),
        std::tuple("b/t/", "b/t/", false, true), std::tuple("b/?/*", "b/tt", false, false)}) {
    SCOPED_TRACE(absl::StrCat(pattern, " ", prefix));
    EXPECT_EQ(effect(R"("Effect":"Allow","Resource")", pattern, prefix) == Effect::kAllow,
              covers_all);
    EXPECT_EQ(effect(R"("Effect":"Deny","Resource")", pattern, prefix) == Effect::kDeny,
              covers_some);
    EXPECT_EQ(effect(R"("Effect":"Allow","NotResource")", pattern, prefix) == Effect::kAllow,
              !covers_some);
    EXPECT_EQ(effect(R"("Effect":"Deny","NotResource")", pattern, prefix) == Effect::kDeny,
              !covers_all);
  }
}

TEST(Policy, TwoAbsentTagsAreNotEqual) {
  constexpr absl::string_view kSame =
      R"("StringEquals":{"aws:ResourceTag/Team":"${aws:PrincipalTag/team}"})";
  Context context;
  EXPECT_FALSE(ConditionHolds(kSame, context));
  context.Add({Key::kResourceTag, "team"}, "");
  context.Add({Key::kPrincipalTag, "other"}, "");
  EXPECT_FALSE(ConditionHolds(kSame, context));
  context.Add({Key::kPrincipalTag, "TEAM"}, "");
  EXPECT_TRUE(ConditionHolds(kSame, context));
}

TEST(Policy, NamesWhateverItWouldHaveToIgnore) {
  for (const auto& [rest, cause] : {
           std::pair(R"("Resource":"*","Effect":"Deny")", "Effect twice"),
           std::pair(R"("Resource":"*","Principal":"*")", "unsupported element Principal"),
           std::pair(R"("Resource":"*","NotResource":"*")", "either Resource or NotResource"),
           std::pair(R"("Resource":[])", "empty list"),
           std::pair(R"("Resource":"pets")", "must be * or an ARN"),
           std::pair(R"("Resource":"arn:aws:iam::1:user/${www.amazon.com:user_id}")", "variable"),
           std::pair(R"("Resource":"*","Condition":{"Like":{"aws:userid":"a"}})", "operator Like"),
           std::pair(R"("Resource":"*","Condition":{"Bool":{"aws:Via":"true"}})", "key aws:Via"),
           std::pair(R"("Resource":"*","Condition":{"IpAddress":{"aws:SourceIp":"x"}})", "value x"),
       }) {
    const auto parsed =
        ParseStatements(absl::StrCat(R"({"Effect":"Allow","Action":"*",)", rest, "}"));
    EXPECT_THAT(std::string(parsed.status().message()), testing::HasSubstr(cause));
  }
  EXPECT_FALSE(ParseStatements(std::string(kPolicyBytesMax, '[')).ok());
}

}  // namespace
}  // namespace ringleader::policy
