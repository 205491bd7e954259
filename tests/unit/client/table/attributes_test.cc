// Protects literals, getters and mapped structs: values survive exactly, and mistakes are errors.
#include "ringleader/attributes.h"

#include <gmock/gmock.h>
#include <gtest/gtest.h>

#include <bit>
#include <cmath>

#include "common/env/random.h"

namespace application {
namespace {

using ringleader::Attributes;
using ringleader::Binary;
using ringleader::Get;
using ringleader::Item;
using ringleader::List;
using testing::StartsWith;

struct Line {
  std::string product;
  double price = 0;
  bool operator==(const Line&) const = default;
};
RINGLEADER_ITEM(Line, product, price);

struct Order {
  uint64_t id = 0;
  std::vector<Line> lines;
  std::optional<bool> paid;
  std::set<std::string> tags;
  std::set<int> sizes;
  std::set<Binary> hashes;
  std::map<std::string, std::vector<bool>> flags;
  bool operator==(const Order&) const = default;
};
RINGLEADER_ITEM(Order, id, lines, paid, tags, sizes, hashes, flags);

Item ItemOf(const Attributes& attributes) { return attributes.item().value(); }

template <typename T>
std::string ErrorOf(const absl::StatusOr<T>& result) {
  EXPECT_EQ(ringleader::KindOf(result.status()), ringleader::ErrorKind::kValidation);
  return std::string(result.status().message());
}

std::string Refusal(const Attributes& attributes) { return ErrorOf(attributes.item()); }

TEST(AttributesTest, EachLiteralGetsItsType) {
  const Item item = ItemOf({{"S", "007"},
                            {"N", 0},
                            {"B", Binary{"\xff"}},
                            {"BOOL", false},
                            {"NULL", nullptr},
                            {"L", List{1, "a"}},
                            {"M", Attributes{{"a", "b"}}},
                            {"SS", std::set<std::string>{"1"}},
                            {"NS", std::set{1.5}},
                            {"BS", std::set{Binary{"a"}}}});
  ASSERT_EQ(item.size(), 10U);
  for (const auto& [name, value] : item) EXPECT_EQ(TypeName(value.type()), name);
  EXPECT_EQ(Get<std::string>(item, "S").value(), "007");
  EXPECT_EQ(ItemOf({{"a", std::string_view("x\0y", 3)}}).Find("a")->string().size(), 3U);
}

TEST(AttributesTest, NumbersAreStoredInTheirShortestExactForm) {
  const Item item = ItemOf({{"19.99", 19.99},
                            {"0.1", 0.1F},
                            {"0.30000000000000004", 0.1 + 0.2},
                            {"0", -0.0},
                            {"18446744073709551615", UINT64_MAX},
                            {"-9223372036854775808", INT64_MIN}});
  for (const auto& [name, value] : item) EXPECT_EQ(value.number().ToString(), name);
}

TEST(AttributesTest, EveryDoubleInRangeReadsBackUnchanged) {
  ringleader::Random random(1);
  for (int i = 0; i < 20000; ++i) {
    const auto number = std::bit_cast<double>(random.Next());
    if (!(std::abs(number) > 1e-130 && std::abs(number) < 1e126)) continue;
    ASSERT_EQ(Get<double>(ItemOf({{"n", number}}), "n").value(), number);
  }
}

TEST(AttributesTest, ALiteralThatCannotBeStoredNamesThePlace) {
  for (const double number : {std::nan(""), HUGE_VAL, 1e200, 1e-200})
    EXPECT_THAT(Refusal({{"a", List{1, number}}, {"b", 1}}),
                StartsWith("attribute a: element 1: "));
  EXPECT_EQ(Refusal({{"a", 1}, {"a", 2}}), "attribute a: given twice");
  EXPECT_THAT(Refusal({{"a", std::set<int>()}}), StartsWith("attribute a: a set cannot be empty"));
  EXPECT_THAT(Refusal({{"a", std::set{true}}}), StartsWith("attribute a: expected type S, N or B"));
  const char* const unset = nullptr;
  EXPECT_EQ(Refusal({{"a", unset}}), "attribute a: the string is a null pointer");
  EXPECT_THAT(Refusal(Line{"tea", std::nan("")}), StartsWith("attribute price: "));
}

TEST(AttributesTest, AGetterNeitherAbortsNorTruncates) {
  const Item item = ItemOf({{"half", 0.5}, {"minus", -1}, {"huge", 1e100}, {"text", "1"}});
  EXPECT_EQ(ErrorOf(Get<std::string>(item, "half")), "attribute half: expected type S, found N");
  EXPECT_EQ(ErrorOf(Get<int>(item, "text")), "attribute text: expected type N, found S");
  EXPECT_EQ(ErrorOf(Get<int>(item, "none")), "attribute none: missing from the item");
  EXPECT_THAT(ErrorOf(Get<int>(item, "half")), StartsWith("attribute half: 0.5 does not fit"));
  EXPECT_FALSE(Get<unsigned>(item, "minus").ok());
  EXPECT_FALSE(Get<int64_t>(item, "huge").ok());
  EXPECT_FALSE(Get<float>(item, "huge").ok());
  EXPECT_FALSE(Get<std::optional<bool>>(item, "text").ok());
  EXPECT_EQ(Get<std::optional<int>>(item, "none").value(), std::nullopt);
}

TEST(AttributesTest, AStructSurvivesWithAndWithoutItsOptionalMembers) {
  const Order full{7, {{"tea", 19.99}}, false, {"a", "b"}, {-1, 10, 2}, {{"x"}}, {{"f", {true}}}};
  for (const Order& order : {full, Order()})
    EXPECT_TRUE(ringleader::FromItem<Order>(ItemOf(order)).value() == order);
  EXPECT_TRUE(ItemOf(Order()) == ItemOf({{"id", 0}, {"lines", List()}, {"flags", Attributes()}}));
  const Item wrong = ItemOf({{"id", 1}, {"lines", List{Attributes{{"product", 5}}}}});
  EXPECT_EQ(ErrorOf(ringleader::FromItem<Order>(wrong)),
            "attribute lines: element 0: attribute product: expected type S, found N");
}

}  // namespace
}  // namespace application
