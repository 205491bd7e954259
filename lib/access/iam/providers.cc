// The actions on OpenID Connect providers. Registering one makes no request to its URL.
#include "absl/strings/strip.h"
#include "access/iam/handlers.h"
#include "common/base/status.h"
#include "common/http/url_prefixes.h"

namespace ringleader::iam {
namespace {

constexpr int kAudiencesMax = 100;
constexpr size_t kThumbprintsMax = 5;

absl::Status AddAudienceTo(Record& provider, const std::string& audience) {
  if (audience.empty()) return Error(Code::kValidation, "A client id must not be empty.");
  if (!Lists(provider.audiences(), audience)) provider.add_audiences(audience);
  if (provider.audiences_size() <= kAudiencesMax) return absl::OkStatus();
  return Error(Code::kLimitExceeded, "A provider can have at most ", kAudiencesMax, " client ids.");
}

absl::Status SetThumbprints(const ActionCall& call, Record& provider) {
  const std::vector<std::string> given = call.List("ThumbprintList");
  provider.mutable_thumbprints()->Assign(given.begin(), given.end());
  if (given.size() <= kThumbprintsMax) return absl::OkStatus();
  return Error(Code::kLimitExceeded, "A provider can have at most ", kThumbprintsMax,
               " thumbprints.");
}

}  // namespace

absl::string_view ProviderName(absl::string_view url) {
  if (!absl::ConsumePrefix(&url, "https://")) absl::ConsumePrefix(&url, "http://");
  return url;
}

absl::Status CreateProvider(ActionCall& call) {
  const std::string& url = call["Url"];
  if (const absl::Status valid = UrlPrefixes::Create({url}).status(); !valid.ok()) {
    return Error(Code::kValidation, "Url: ", valid.message(), ".");
  }
  // A trust policy that cannot test the subject would admit every token of the issuer.
  const auto subject = policy::KeyName::Parse(call.target_name + ":sub");
  if (ProviderName(url) == url || !subject.has_value()) {
    return Error(Code::kValidation,
                 "Url must begin with https://, and have a dot in its host, a port or a path.");
  }
  Record provider = call.NewTarget();
  provider.set_issuer(url);
  for (const std::string& each : call.List("ClientIDList"))
    RETURN_IF_ERROR(AddAudienceTo(provider, each));
  RETURN_IF_ERROR(SetThumbprints(call, provider));
  RETURN_IF_ERROR(ApplyTags(call, provider));
  AddText(call.result, "OpenIDConnectProviderArn", access::ArnOf(call.Put(provider)));
  DescribeTags(provider, call.result);
  return absl::OkStatus();
}

absl::Status GetProvider(ActionCall& call) {
  AddText(call.result, "Url", call.target->name());
  Element& audiences = AddList(call.result, "ClientIDList");
  for (const std::string& audience : call.target->audiences()) AddText(audiences, "", audience);
  Element& thumbprints = AddList(call.result, "ThumbprintList");
  for (const std::string& each : call.target->thumbprints()) AddText(thumbprints, "", each);
  AddTime(call.result, "CreateDate", call.target->created_s());
  DescribeTags(*call.target, call.result);
  return absl::OkStatus();
}

absl::Status ListProviders(ActionCall& call) {
  Element& list = AddList(call.result, "OpenIDConnectProviderList");
  for (const Record* provider : call.records.All(v1::KIND_OIDC_PROVIDER)) {
    AddText(AddStructure(list), "Arn", access::ArnOf(*provider));
  }
  return absl::OkStatus();
}

absl::Status AddAudience(ActionCall& call) {
  Record provider = *call.target;
  RETURN_IF_ERROR(AddAudienceTo(provider, call["ClientID"]));
  call.Put(provider);
  return absl::OkStatus();
}

absl::Status RemoveAudience(ActionCall& call) {
  Remove(*call.Put(*call.target).mutable_audiences(), call["ClientID"]);
  return absl::OkStatus();
}

absl::Status UpdateThumbprints(ActionCall& call) {
  Record provider = *call.target;
  RETURN_IF_ERROR(SetThumbprints(call, provider));
  call.Put(provider);
  return absl::OkStatus();
}

}  // namespace ringleader::iam
