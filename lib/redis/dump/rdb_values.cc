#include "redis/dump/rdb_values.h"

#include <bit>
#include <cmath>
#include <cstdlib>

#include "absl/strings/str_cat.h"
#include "common/base/status.h"
#include "redis/dump/packed_lists.h"
#include "redis/dump/rdb_expiring_hashes.h"
#include "redis/dump/rdb_streams.h"

namespace ringleader::redis {
namespace {

using RdbElements = std::vector<std::string>;

// Reads a count, and `width` strings for each.
RdbElements ReadRdbStrings(RdbInput& input, size_t width) {
  RdbElements elements;
  for (uint64_t left = input.Length(); left > 0 && input.ok(); --left) {
    input.Charge(width * kRdbElementOverheadBytes);
    for (size_t i = 0; i < width; ++i) elements.push_back(input.String());
  }
  if (!input.ok()) elements.clear();
  return elements;
}

List ExtendedList(List list, RdbElements elements) {
  for (std::string& element : elements) list.Push(/*is_left=*/false, std::move(element));
  return list;
}

List ReadListOfNodes(RdbInput& input, bool has_listpacks) {
  constexpr uint64_t kPlainNode = 1;
  List list;
  for (uint64_t left = input.Length(); left > 0 && input.ok(); --left) {
    input.Charge(kRdbElementOverheadBytes);
    list =
        ExtendedList(std::move(list), !has_listpacks                 ? ReadZiplist(input)
                                      : input.Length() == kPlainNode ? RdbElements{input.String()}
                                                                     : ReadListpack(input));
  }
  return list;
}

Set SetOfElements(RdbInput& input, const RdbElements& elements) {
  Set set;
  for (const std::string& member : elements)
    input.Require(set.Put(member), "a member occurs twice");
  return set;
}

Hash HashOfElements(RdbInput& input, RdbElements elements) {
  Hash hash;
  for (size_t at = 0; at + 1 < elements.size(); at += 2)
    hash.Put(elements[at], std::move(elements[at + 1]));
  input.Require(2 * hash.size() == elements.size(), "a field occurs twice or has no value");
  return hash;
}

double RdbScoreOf(const std::string& text) {
  char* end = nullptr;
  const double score = std::strtod(text.c_str(), &end);
  return !text.empty() && end == text.data() + text.size() ? score : NAN;
}

// The three highest lengths stand for NaN and the infinities.
double ReadTextScore(RdbInput& input) {
  const uint8_t length = input.Byte();
  if (length >= 253) return length == 253 ? NAN : length == 254 ? INFINITY : -INFINITY;
  return RdbScoreOf(std::string(input.Bytes(length)));
}

void PutScored(RdbInput& input, const std::string& member, double score, SortedSet& set) {
  const size_t before = set.size();
  input.Require(!std::isnan(score), "a score is not a number");
  if (input.ok()) set.Put(member, score);
  input.Require(set.size() > before, "a member occurs twice");
}

SortedSet SortedSetOfElements(RdbInput& input, const RdbElements& elements) {
  SortedSet set;
  input.Require(elements.size() % 2 == 0, "a member has no score");
  for (size_t at = 0; at + 1 < elements.size(); at += 2)
    PutScored(input, elements[at], RdbScoreOf(elements[at + 1]), set);
  return set;
}

SortedSet ReadSortedSet(RdbInput& input, bool has_texts) {
  SortedSet set;
  for (uint64_t left = input.Length(); left > 0 && input.ok(); --left) {
    const std::string member = input.String();
    input.Charge(2 * kRdbElementOverheadBytes + member.size());
    PutScored(input, member,
              has_texts ? ReadTextScore(input) : std::bit_cast<double>(input.Fixed64()), set);
  }
  return set;
}

std::string UnknownRdbType(RdbType type) {
  return absl::StrCat("the type ", static_cast<int>(type), " is unknown");
}

absl::StatusOr<Value::Data> ReadRdbData(RdbInput& input, RdbType type) {
  switch (type) {
    case RdbType::kString:
      return input.String();
    case RdbType::kList:
      return ExtendedList({}, ReadRdbStrings(input, 1));
    case RdbType::kListZiplist:
      return ExtendedList({}, ReadZiplist(input));
    case RdbType::kListOfZiplists:
    case RdbType::kListOfListpacks:
      return ReadListOfNodes(input, type == RdbType::kListOfListpacks);
    case RdbType::kSet:
      return SetOfElements(input, ReadRdbStrings(input, 1));
    case RdbType::kIntset:
      return SetOfElements(input, ReadIntset(input));
    case RdbType::kSetListpack:
      return SetOfElements(input, ReadListpack(input));
    case RdbType::kSortedSetOfTexts:
    case RdbType::kSortedSet:
      return ReadSortedSet(input, type == RdbType::kSortedSetOfTexts);
    case RdbType::kSortedSetZiplist:
      return SortedSetOfElements(input, ReadZiplist(input));
    case RdbType::kSortedSetListpack:
      return SortedSetOfElements(input, ReadListpack(input));
    case RdbType::kHash:
      return HashOfElements(input, ReadRdbStrings(input, 2));
    case RdbType::kHashZipmap:
      return HashOfElements(input, ReadZipmap(input));
    case RdbType::kHashZiplist:
      return HashOfElements(input, ReadZiplist(input));
    case RdbType::kHashListpack:
      return HashOfElements(input, ReadListpack(input));
    case RdbType::kStream1:
    case RdbType::kStream2:
    case RdbType::kStream3:
    case RdbType::kStream4:
    case RdbType::kStream5:
      return ReadRdbStream(input, type);
    case RdbType::kModule:
      return absl::UnimplementedError("the types of modules are not supported");
    case RdbType::kArray:
      return absl::UnimplementedError("arrays are not supported");
    case RdbType::kEarlyExpiringHash:
    case RdbType::kEarlyExpiringHashListpack:
    case RdbType::kExpiringHash:
    case RdbType::kExpiringHashListpack:
      return ReadExpiringHash(input, type);
  }
  return absl::DataLossError(UnknownRdbType(type));
}

// After the module's id, each part has a code: two kinds of integer, a float, a double or a string.
void SkipModuleValue(RdbInput& input) {
  input.Length();
  for (uint64_t code = input.Length(); code != 0; code = input.Length()) {
    input.Require(code <= 5, "the data of a module is malformed");
    code <= 2   ? void(input.Length())
    : code <= 4 ? void(input.Bytes(code == 3 ? 4 : 8))
                : input.SkipString();
  }
}

// A count and an optional cursor precede the elements. Each has an index and a code: 1 and 2 for
// numbers, 0 and 3 for strings.
void SkipArrayValue(RdbInput& input) {
  uint64_t left = input.Length();
  if (input.Length() != 0) input.Length();
  for (; left > 0 && input.ok(); --left) {
    input.Length();
    const uint64_t code = input.Length();
    input.Require(code <= 3, "an array is malformed");
    code == 1 || code == 2 ? void(input.Fixed64()) : input.SkipString();
  }
}

void SkipCountedElements(RdbInput& input, RdbType type) {
  for (uint64_t left = input.Length(); left > 0 && input.ok(); --left) {
    if (type == RdbType::kListOfListpacks || type == RdbType::kExpiringHash) input.Length();
    input.SkipString();
    if (type == RdbType::kHash || type == RdbType::kExpiringHash) input.SkipString();
    if (type == RdbType::kSortedSet) input.Fixed64();
    if (type == RdbType::kSortedSetOfTexts) ReadTextScore(input);
  }
}

}  // namespace

absl::StatusOr<Value> DecodeDump(absl::string_view dump, size_t budget_bytes) {
  RdbInput input(dump, budget_bytes);
  Value value;
  ASSIGN_OR_RETURN(value.data, ReadRdbData(input, static_cast<RdbType>(input.Byte())));
  input.Require(input.rest().empty(), "bytes follow the value");
  input.Require(!value.is_empty_collection(), "the collection is empty");
  RETURN_IF_ERROR(input.status());
  return value;
}

std::string EncodeDump(const Value::Data& data) {
  std::string dump;
  const auto begin = [&dump](RdbType type, size_t count) {
    dump.push_back(static_cast<char>(type));
    PutRdbLength(count, dump);
  };
  if (const auto* text = std::get_if<std::string>(&data)) {
    begin(RdbType::kString, text->size());
    dump += *text;
  } else if (const auto* bitmap = std::get_if<Bitmap>(&data)) {
    return EncodeDump(bitmap->Read({0, bitmap->length()}).value_or(""));
  } else if (const auto* list = std::get_if<List>(&data)) {
    begin(RdbType::kList, list->size());
    for (const Entry* const entry : list->elements().Range(list->all()))
      PutRdbString(entry->value, dump);
  } else if (const auto* set = std::get_if<Set>(&data)) {
    begin(RdbType::kSet, set->size());
    for (const absl::string_view member : set->Members()) PutRdbString(member, dump);
  } else if (const auto* sorted = std::get_if<SortedSet>(&data)) {
    begin(RdbType::kSortedSet, sorted->size());
    for (const auto& [score, member] : sorted->Range(sorted->all())) {
      PutRdbString(member, dump);
      PutFixed64(std::bit_cast<uint64_t>(score), dump);
    }
  } else if (const auto* hash = std::get_if<Hash>(&data)) {
    if (hash->expiring_fields() > 0) return EncodeExpiringHash(*hash);
    begin(RdbType::kHash, hash->size());
    for (const auto& [name, value] : hash->Fields()) {
      PutRdbString(name, dump);
      PutRdbString(value, dump);
    }
  } else {
    dump.push_back(static_cast<char>(RdbType::kStream2));
    PutRdbStream(std::get<StreamLog>(data), dump);
  }
  return dump;
}

void SkipRdbValue(RdbInput& input, RdbType type) {
  // These two begin with the earliest expiry of a field.
  if (type == RdbType::kExpiringHash || type == RdbType::kExpiringHashListpack) input.Fixed64();
  switch (type) {
    case RdbType::kString:
    case RdbType::kListZiplist:
    case RdbType::kIntset:
    case RdbType::kSetListpack:
    case RdbType::kSortedSetZiplist:
    case RdbType::kSortedSetListpack:
    case RdbType::kHashZiplist:
    case RdbType::kHashListpack:
    case RdbType::kExpiringHashListpack:
    case RdbType::kEarlyExpiringHashListpack:
    case RdbType::kHashZipmap:
      return input.SkipString();
    case RdbType::kEarlyExpiringHash:
      return SkipCountedElements(input, RdbType::kExpiringHash);
    case RdbType::kArray:
      return SkipArrayValue(input);
    case RdbType::kList:
    case RdbType::kListOfZiplists:
    case RdbType::kListOfListpacks:
    case RdbType::kSet:
    case RdbType::kSortedSetOfTexts:
    case RdbType::kSortedSet:
    case RdbType::kHash:
    case RdbType::kExpiringHash:
      return SkipCountedElements(input, type);
    case RdbType::kStream1:
    case RdbType::kStream2:
    case RdbType::kStream3:
    case RdbType::kStream4:
    case RdbType::kStream5:
      return SkipRdbStream(input, type);
    case RdbType::kModule:
      return SkipModuleValue(input);
  }
  input.Require(false, UnknownRdbType(type));
}

void SkipValkeyValue(RdbInput& input, RdbType type) {
  if (type <= RdbType::kStream3) return SkipRdbValue(input, type);
  input.Require(type == RdbType::kEarlyExpiringHash, UnknownRdbType(type));
  for (uint64_t left = input.Length(); left > 0 && input.ok(); --left) {
    input.SkipString();
    input.SkipString();
    input.Fixed64();
  }
}

}  // namespace ringleader::redis
