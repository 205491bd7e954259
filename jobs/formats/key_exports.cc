#include "jobs/formats/key_exports.h"

#include <algorithm>
#include <array>
#include <utility>
#include <vector>

#include "absl/strings/ascii.h"
#include "absl/strings/escaping.h"
#include "absl/strings/str_cat.h"
#include "absl/strings/str_replace.h"
#include "absl/strings/str_split.h"
#include "common/base/status.h"
#include "jobs/formats/json_outline.h"
#include "model/item.h"
#include "model/item_codec.h"
#include "model/json.h"

namespace ringleader::records {
namespace {

// The names of a record's members.
struct KeyExportLayout {
  absl::string_view key;
  absl::string_view value;   // Base64; it is null or missing if the value is empty
  absl::string_view mark;    // a number that each record has
  absl::string_view lease;   // ties the key to a client
  absl::string_view others;  // separated by spaces
  bool has_encoded_key;
};

constexpr auto kKeyExportLayouts = std::to_array<KeyExportLayout>({
    {"key", "value", "flags", "", "namespace partition", false},
    {"Key", "Value", "Flags", "Session", "LockIndex CreateIndex ModifyIndex Namespace Partition",
     false},
    {"key", "value", "mod_revision", "lease", "create_revision version", true},
});

bool HasLayout(const std::vector<JsonMember>& members, const KeyExportLayout& layout) {
  // The REST gateway of etcd quotes its numbers. DynamoDB JSON would have an object.
  const absl::string_view mark = FindMember(members, layout.mark);
  const bool is_number =
      !mark.empty() && (absl::ascii_isdigit(mark[0]) || (layout.has_encoded_key && mark[0] == '"'));
  if (!is_number || FindMember(members, layout.key).empty()) return false;
  if (!layout.has_encoded_key && FindMember(members, layout.value).empty()) return false;
  std::vector<absl::string_view> names = absl::StrSplit(layout.others, ' ');
  names.insert(names.end(), {layout.key, layout.value, layout.mark, layout.lease});
  return std::ranges::all_of(members, [&names](const JsonMember& member) {
    return std::ranges::count(names, member.name) > 0;
  });
}

// Abseil would also take spaces and missing padding, and so most short texts.
bool DecodeExactBase64(const std::string& text, std::string& bytes) {
  const std::string joined = absl::StrReplaceAll(text, {{"\r", ""}, {"\n", ""}});
  return absl::Base64Unescape(joined, &bytes) && absl::Base64Escape(bytes) == joined;
}

// Parses one member at a time, because the Base64 of a large value exceeds the limit of an item.
absl::StatusOr<std::string> ExportedBytes(const std::vector<JsonMember>& members,
                                          absl::string_view name, bool is_encoded) {
  const absl::string_view json = FindMember(members, name);
  if (is_encoded && (json.empty() || json == "null")) return "";
  ASSIGN_OR_RETURN(const model::Item parsed,
                   model::ItemFromPlainJson(absl::StrCat("{\"text\":", json, "}")));
  const model::AttributeValue* const text = parsed.Find("text");
  std::string bytes;
  if (text != nullptr && text->is_string() && !is_encoded) return text->bytes();
  if (text != nullptr && text->is_string() && DecodeExactBase64(text->bytes(), bytes)) return bytes;
  return absl::InvalidArgumentError(absl::StrCat(
      "the record looks like a key of Consul or etcd, but its \"", name, "\" is not ",
      is_encoded ? "Base64" : "a string", "; `--notation plain` stores records as they are"));
}

absl::StatusOr<model::Item> ExportedItem(const std::vector<JsonMember>& members,
                                         const KeyExportLayout& layout) {
  ASSIGN_OR_RETURN(std::string key, ExportedBytes(members, layout.key, layout.has_encoded_key));
  if (!model::IsUtf8(key)) {
    return absl::InvalidArgumentError(absl::StrCat("the key ", absl::CHexEscape(key),
                                                   " is not UTF-8, as that of a bucket must be"));
  }
  const std::string subject = absl::StrCat("the key ", model::Readable(key));
  absl::StatusOr<std::string> value = ExportedBytes(members, layout.value, /*is_encoded=*/true);
  RETURN_IF_ERROR(Annotate(value.status(), subject));
  model::Item item;
  item.Set("key", model::AttributeValue::String(std::move(key)));
  item.Set("value", model::AttributeValue::Binary(*std::move(value)));
  RETURN_IF_ERROR(Annotate(model::ValidateItem(item), subject));
  return item;
}

}  // namespace

std::optional<ExportedKey> ParseExportedKey(absl::string_view json) {
  const std::vector<JsonMember> members = JsonMembers(json);
  const auto* const layout = std::ranges::find_if(
      kKeyExportLayouts, [&members](const auto& each) { return HasLayout(members, each); });
  if (layout == kKeyExportLayouts.end() || JsonValueLength(json) != json.size())
    return std::nullopt;
  ExportedKey exported{ExportedItem(members, *layout), ""};
  if (!layout->has_encoded_key) {
    if (exported.item.ok()) {
      exported.consul_value = ConsulValue::kDecoded;
    } else if (!ExportedBytes(members, layout->value, /*is_encoded=*/true).ok()) {
      exported.consul_value = ConsulValue::kPlain;
    }
  }
  if (!exported.item.ok()) return exported;
  const auto is_set = [&members](absl::string_view name) {
    return FindMember(members, name).find_first_not_of("0\"") != absl::string_view::npos;
  };
  const std::string key = model::Readable(exported.item->Find("key")->bytes());
  // etcd deletes a key with its lease, whereas a key of Consul outlives its session.
  if (is_set(layout->lease) && layout->has_encoded_key) {
    exported.is_left_out = true;
    exported.warning = absl::StrCat(
        "the key ", key, " is left out, because it has a lease; its owner must write it");
  } else if (is_set(layout->lease)) {
    exported.warning = absl::StrCat("the key ", key, " is stored without its session");
  } else if (!layout->has_encoded_key && is_set(layout->mark)) {
    exported.warning = absl::StrCat("the key ", key, " is stored without its flags");
  }
  return exported;
}

// Short words such as "blue" are Base64 too, but not of text.
bool MayBeExportedKey(const model::Item& item) {
  const model::AttributeValue* const value = item.Find("value");
  std::string bytes;
  if (item.size() != 2 || value == nullptr || !value->is_string() || value->string().empty() ||
      !absl::Base64Unescape(value->string(), &bytes) ||
      absl::Base64Escape(bytes) != value->string())
    return false;
  return value->string().ends_with('=') || std::ranges::all_of(bytes, [](unsigned char c) {
           return absl::ascii_isprint(c) || absl::ascii_isspace(c);
         });
}

bool IsEmptyEtcdExport(absl::string_view json) {
  const std::vector<JsonMember> members = JsonMembers(json);
  return FindMember(members, "key").empty() &&
         !FindMember(JsonMembers(FindMember(members, "header")), "cluster_id").empty();
}

}  // namespace ringleader::records
