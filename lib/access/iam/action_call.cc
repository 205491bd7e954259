#include "access/iam/action_call.h"

#include <array>

#include "absl/strings/escaping.h"
#include "absl/strings/match.h"
#include "absl/strings/numbers.h"
#include "access/iam/totp.h"
#include "common/crypto/secure_random.h"

namespace ringleader::iam {
namespace {

struct KindForm {
  absl::string_view name;
  absl::string_view id_prefix;
};

// In the order of v1::Kind.
constexpr auto kKindForms = std::to_array<KindForm>({{"user", "AIDA"},
                                                     {"group", "AGPA"},
                                                     {"role", "AROA"},
                                                     {"policy", "ANPA"},
                                                     {"access key", "AKIA"},
                                                     {"MFA device", "AMFA"},
                                                     {"audited table", "ATBL"},
                                                     {"OpenID Connect provider", "AOID"}});

Element& AddChild(Element& parent, absl::string_view name, Element::Type type) {
  Element& child = *parent.add_children();
  child.set_name(std::string(name));
  child.set_type(type);
  return child;
}

}  // namespace

const std::string& ActionCall::operator[](const std::string& name) const {
  static const auto* const kAbsent = new std::string();
  const auto found = parameters.find(name);
  return found == parameters.end() ? *kAbsent : found->second;
}

std::vector<std::string> ActionCall::List(absl::string_view name, absl::string_view field) const {
  std::vector<std::string> members;
  while (true) {
    const auto found = parameters.find(absl::StrCat(name, ".member.", members.size() + 1, field));
    if (found == parameters.end()) return members;
    members.push_back(found->second);
  }
}

absl::StatusOr<int64_t> ActionCall::Number(const std::string& name, int64_t low, int64_t high,
                                           int64_t absent) const {
  if (!parameters.contains(name)) return absent;
  int64_t number = 0;
  if (absl::SimpleAtoi((*this)[name], &number) && number >= low && number <= high) return number;
  return Error(Code::kValidation, name, " must be a number from ", low, " to ", high, ".");
}

absl::StatusOr<const Record*> ActionCall::Named(v1::Kind named_kind,
                                                const std::string& parameter) const {
  const std::string& name = (*this)[parameter];
  const Record* record = absl::EndsWith(parameter, "Name") ? records.FindByName(named_kind, name)
                                                           : records.FindByArn(named_kind, name);
  if (record == nullptr) return NoSuch(named_kind, name);
  return record;
}

std::vector<const Record*> ActionCall::OwnedBy(v1::Kind owned_kind, const Record& user) const {
  std::vector<const Record*> owned = records.All(owned_kind);
  std::erase_if(owned, [&](const Record* each) { return each->user() != user.id(); });
  return owned;
}

Record ActionCall::NewRecord(v1::Kind new_kind) const {
  Record record;
  record.set_id(RandomId(kKindForms.at(new_kind).id_prefix));
  record.set_kind(new_kind);
  record.set_created_s(now_s);
  return record;
}

Record ActionCall::NewTarget() const {
  Record record = NewRecord(kind);
  record.set_name(target_name);
  record.set_path(parameters.contains("Path") ? (*this)["Path"] : "/");
  record.set_description((*this)["Description"]);
  return record;
}

absl::string_view KindName(v1::Kind kind) { return kKindForms.at(kind).name; }

absl::Status NoSuch(v1::Kind kind, absl::string_view name) {
  return Error(Code::kNoSuchEntity, "The ", KindName(kind), " ", name, " cannot be found.");
}

std::string RandomId(absl::string_view prefix) {
  return absl::StrCat(prefix, Base32(crypto::SecureRandomBytes(10)));
}

std::string RandomSecretKey() { return absl::Base64Escape(crypto::SecureRandomBytes(30)); }

Element& AddStructure(Element& parent, absl::string_view name) {
  return AddChild(parent, name, Element::TYPE_STRUCTURE);
}

Element& AddList(Element& parent, absl::string_view name) {
  return AddChild(parent, name, Element::TYPE_LIST);
}

void AddText(Element& parent, absl::string_view name, absl::string_view text, Element::Type type) {
  AddChild(parent, name, type).set_text(std::string(text));
}

void AddTime(Element& parent, absl::string_view name, int64_t time_s) {
  AddText(parent, name, access::IsoTime(time_s));
}

void AddLiteral(Element& parent, absl::string_view name, const absl::AlphaNum& literal) {
  AddText(parent, name, literal.Piece(), Element::TYPE_LITERAL);
}

}  // namespace ringleader::iam
