// The actions on the tags of users, roles, managed policies, MFA devices and providers.
#include <algorithm>

#include "absl/strings/match.h"
#include "access/iam/handlers.h"
#include "access/iam/parameters.h"
#include "common/base/status.h"

namespace ringleader::iam {
namespace {

constexpr int kTagsMax = 50;
constexpr int kTagKeyCharactersMax = 128;
constexpr int kTagValueCharactersMax = 256;

bool FitsTag(const std::string& text, int characters_max) {
  const auto starts_character = [](unsigned char byte) { return (byte & 0xC0) != 0x80; };
  return IsTagText(text) && std::ranges::count_if(text, starts_character) <= characters_max;
}

void RemoveTag(Record& record, const std::string& key) {
  auto& tags = *record.mutable_tags();
  const auto has_key = [&](const v1::Tag& tag) { return absl::EqualsIgnoreCase(tag.key(), key); };
  tags.erase(std::remove_if(tags.begin(), tags.end(), has_key), tags.end());
}

}  // namespace

absl::Status CheckTags(const access::Tags& tags) {
  if (tags.size() > kTagsMax) {
    return Error(Code::kLimitExceeded, "There can be at most ", kTagsMax, " tags.");
  }
  for (const v1::Tag& tag : tags) {
    if (tag.key().empty() || absl::StartsWithIgnoreCase(tag.key(), "aws:") ||
        !FitsTag(tag.key(), kTagKeyCharactersMax) ||
        !FitsTag(tag.value(), kTagValueCharactersMax)) {
      return Error(Code::kValidation, "The tag '", tag.key(), "' needs a key of 1 to ",
                   kTagKeyCharactersMax, " and a value of at most ", kTagValueCharactersMax,
                   " letters, digits, spaces and _.:/=+-@. The prefix aws: is reserved.");
    }
    if (access::FindTag(tags, tag.key()) != &tag) {
      return Error(Code::kValidation, "The tag '", tag.key(),
                   "' is given twice; keys ignore case.");
    }
  }
  return absl::OkStatus();
}

absl::StatusOr<access::Tags> GivenTags(const ActionCall& call) {
  const std::vector<std::string> keys = call.List("Tags", ".Key");
  const std::vector<std::string> values = call.List("Tags", ".Value");
  const auto is_of_tags = [](const auto& each) { return absl::StartsWith(each.first, "Tags."); };
  if (keys.size() != values.size() ||
      std::ranges::count_if(call.parameters, is_of_tags) != 2 * std::ssize(keys)) {
    return Error(Code::kValidation, "Every tag needs a Key and a Value.");
  }
  access::Tags tags;
  for (size_t at = 0; at < keys.size(); ++at) {
    v1::Tag& tag = *tags.Add();
    tag.set_key(keys[at]);
    tag.set_value(values[at]);
  }
  RETURN_IF_ERROR(CheckTags(tags));
  return tags;
}

absl::Status ApplyTags(const ActionCall& call, Record& record) {
  ASSIGN_OR_RETURN(const access::Tags given, GivenTags(call));
  for (const v1::Tag& tag : given) {
    RemoveTag(record, tag.key());
    *record.add_tags() = tag;
  }
  std::sort(record.mutable_tags()->pointer_begin(), record.mutable_tags()->pointer_end(),
            [](const v1::Tag* a, const v1::Tag* b) { return a->key() < b->key(); });
  return CheckTags(record.tags());
}

void DescribeTags(const Record& record, Element& description) {
  Element& list = AddList(description, "Tags");
  for (const v1::Tag& tag : record.tags()) {
    Element& entry = AddStructure(list);
    AddText(entry, "Key", tag.key());
    AddText(entry, "Value", tag.value());
  }
}

absl::Status TagEntity(ActionCall& call) {
  Record record = *call.target;
  RETURN_IF_ERROR(ApplyTags(call, record));
  call.Put(record);
  return absl::OkStatus();
}

absl::Status UntagEntity(ActionCall& call) {
  Record& record = call.Put(*call.target);
  for (const std::string& key : call.List("TagKeys")) RemoveTag(record, key);
  return absl::OkStatus();
}

absl::Status ListEntityTags(ActionCall& call) {
  DescribeTags(*call.target, call.result);
  return absl::OkStatus();
}

}  // namespace ringleader::iam
