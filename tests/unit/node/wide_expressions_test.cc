// Expressions with many operands take shortcuts, which must not change their results.
#include <gtest/gtest.h>

#include "absl/strings/str_cat.h"
#include "tests/unit/model/expression_harness.h"

namespace ringleader::model {
namespace {

TEST(WideExpressionsTest, ManyChangesOfMapsEqualTheSameChangesOneByOne) {
  const std::string value = R"({":v":{"N":"1"}})";
  std::string before = R"({"l":{"L":[{"S":"x"},{"M":{}}]}})";
  for (int i = 0; i < 40; i += 2)
    before = Updated(absl::StrCat("SET a", i, " = l[0], l[1].a", i, " = l[0]"), before);
  std::string expected = before, sets = "SET z = :v", removals = " REMOVE l[0]";
  for (int i = 0; i < 30; ++i) {
    const std::string path = absl::StrCat(i % 5 < 2 ? "a" : "l[1].a", i);
    if (i % 3 == 0) {
      absl::StrAppend(&removals, ", ", path);
      expected = Updated("REMOVE " + path, expected);
    } else {
      absl::StrAppend(&sets, ", ", path, " = :v");
      expected = Updated("SET " + path + " = :v", expected, value);
    }
  }
  EXPECT_EQ(Updated(sets + removals, before, value),
            Updated("SET z = :v REMOVE l[0]", expected, value));
}

TEST(WideExpressionsTest, RepeatedComparisonsOfListsKeepTheirOwnResults) {
  const std::string item = R"({"a":{"L":[{"N":"1"}]},"b":{"L":[]},"c":{"L":[{"N":"1"}]}})";
  EXPECT_EQ(Evaluated("a IN (b, b, c) AND a <> b AND a = c", item), "true");
  EXPECT_EQ(Evaluated("a <> c OR a IN (b, b)", item), "false");
}

}  // namespace
}  // namespace ringleader::model
