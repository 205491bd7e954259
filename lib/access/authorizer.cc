#include "access/authorizer.h"

#include <algorithm>
#include <utility>

#include "absl/strings/ascii.h"
#include "absl/strings/str_cat.h"
#include "absl/strings/strip.h"
#include "access/identity/errors.h"
#include "common/base/check.h"
#include "common/base/status.h"
#include "model/large_items.h"

namespace ringleader::access {
namespace {

// A caller who swaps the two halves of a key must not put the secret into the audit trail.
bool LooksLikeKeyId(absl::string_view text) {
  return text.size() == 20 && std::all_of(text.begin(), text.end(), [](unsigned char c) {
           return absl::ascii_isupper(c) || absl::ascii_isdigit(c);
         });
}

// Completes "... is not authorized to perform ...".
std::string ReasonOfDenial(const Caller& caller, absl::string_view action,
                           const policy::Resource& resource, policy::Effect effect) {
  const ResourceRules* rules = caller.snapshot()->catalog->RulesOf(resource);
  const std::string kind = absl::StrCat(
      "identity-based", rules != nullptr && rules->policy != nullptr ? " or resource-based" : "",
      caller.has_session_policy() ? " or session policy" : " policy");
  return effect == policy::Effect::kDeny
             ? absl::StrCat("with an explicit deny in an ", kind)
             : absl::StrCat("because no ", kind, " allows the ", action, " action");
}

}  // namespace

bool NeedsManageTableInternals(absl::string_view action, const policy::Resource& resource) {
  absl::string_view path = resource.path;
  return resource.service == "dynamodb" && absl::ConsumePrefix(&path, "table/") &&
         model::IsReservedTable(path) && action != kManageTableInternals;
}

Authorizer::Authorizer(Duration stale_max, Clock& clock, AuditTrail& trail, std::string region)
    : stale_max_(stale_max),
      follows_cluster_name_(region.empty()),
      clock_(clock),
      trail_(trail),
      confirmed_(clock.Now().boot),
      snapshot_(std::make_shared<const Snapshot>(
          Snapshot{std::make_shared<const Records>(v1::RecordSet(), nullptr),
                   std::make_shared<const Catalog>(v1::Catalog()),
                   std::make_shared<const v1::VerificationKeys>(),
                   region.empty() ? policy::kDefaultRegion : std::move(region)})) {}

void Authorizer::Apply(const v1::Update& update) {
  const MutexLock applying(apply_mutex_);
  const SnapshotPtr before = snapshot();
  Snapshot next = *before;
  if (update.has_records() && update.records().version() > next.records->version()) {
    next.records = std::make_shared<const Records>(update.records(), before->records.get());
  }
  if (update.has_catalog() && update.catalog().map_version() > next.catalog->map_version()) {
    next.catalog = std::make_shared<const Catalog>(update.catalog(), before->catalog.get());
    if (follows_cluster_name_ && !update.catalog().region().empty())
      next.region = update.catalog().region();
  }
  if (update.has_keys()) next.keys = std::make_shared<const v1::VerificationKeys>(update.keys());
  const bool is_confirmed =
      update.has_age_ms() && update.access_version() <= next.records->version();
  if (next.records != before->records || next.catalog != before->catalog || update.has_keys()) {
    MutexLock lock(mutex_);
    snapshot_ = std::make_shared<const Snapshot>(std::move(next));
  }
  if (!is_confirmed) return;
  const Duration time = clock_.Now().boot - std::chrono::milliseconds(update.age_ms());
  confirmed_ = was_confirmed_ ? std::max(confirmed_.load(), time) : time;
  was_confirmed_ = true;
}

SnapshotPtr Authorizer::snapshot() const {
  MutexLock lock(mutex_);
  return snapshot_;
}

absl::Status Authorizer::CheckFresh() const {
  const bool is_fresh = stale_max_ == Duration(0)
                            ? was_confirmed_ || snapshot()->records->version() != 0
                            : was_confirmed_ && clock_.Now().boot - confirmed_.load() <= stale_max_;
  if (is_fresh) return absl::OkStatus();
  return Error(Code::kUnavailable, "The metadata leader has not confirmed the access records of ",
               trail_.options().process, " recently, so it serves only root.");
}

absl::Status Authorizer::CheckCurrent(const v1::Identity& identity) const {
  if (identity.root()) return absl::OkStatus();
  if (!identity.temporary_key_id().empty() && NowSeconds() >= identity.expires_s()) {
    return Error(Code::kExpiredToken, "The security token included in the request is expired");
  }
  return CheckFresh();
}

absl::StatusOr<CallerPtr> Authorizer::Admit(const v1::Identity& identity,
                                            const v1::Origin& origin) {
  RETURN_IF_ERROR(CheckCurrent(identity));
  ASSIGN_OR_RETURN(CallerPtr caller, Caller::Resolve(identity, origin, snapshot()));
  if (!identity.key_id().empty() && key_networks_.NoteUse(identity.key_id(), origin.source_ip())) {
    new_networks_.Add();
    trail_.RecordUsage(
        {.caller = caller, .action = "ringleader:KeyUsedFromNewNetwork", .is_read_only = true});
  }
  return caller;
}

absl::StatusOr<CallerPtr> Authorizer::Refresh(const CallerPtr& caller) {
  RETURN_IF_ERROR(CheckCurrent(caller->identity()));
  SnapshotPtr now = snapshot();
  if (now == caller->snapshot()) return caller;
  return Caller::Resolve(caller->identity(), caller->origin(), std::move(now));
}

absl::Status Authorizer::Authorize(const CallerPtr& caller, absl::string_view action,
                                   const policy::Resource& resource, policy::Context context,
                                   bool is_data) {
  CHECK(caller != nullptr) << action << " is authorized without a caller";
  if (caller->is_root()) root_requests_.Add();
  const policy::Effect effect =
      caller->Evaluate(action, resource, std::move(context), NowSeconds());
  if (effect != policy::Effect::kAllow) {
    return Deny(caller, action, resource, ReasonOfDenial(*caller, action, resource, effect),
                is_data);
  }
  if (NeedsManageTableInternals(action, resource)) {
    return Authorize(caller, kManageTableInternals, resource);
  }
  allowed_.Add();
  return absl::OkStatus();
}

absl::Status Authorizer::CheckNotDenied(const CallerPtr& caller, absl::string_view action,
                                        const policy::Resource& resource, policy::Context context) {
  const policy::Effect effect =
      caller->Evaluate(action, resource, std::move(context), NowSeconds());
  if (effect != policy::Effect::kDeny) return absl::OkStatus();
  return Deny(caller, action, resource, ReasonOfDenial(*caller, action, resource, effect));
}

absl::Status Authorizer::Deny(const CallerPtr& caller, absl::string_view action,
                              const policy::Resource& resource, absl::string_view reason,
                              bool is_data) {
  absl::Status status =
      Error(Code::kAccessDenied, "User: ", caller->Arn(), " is not authorized to perform: ", action,
            " on resource: ", resource.Arn(), " ", reason);
  denied_.Add();
  AuditEvent event{.caller = caller,
                   .action = std::string(action),
                   .resource = resource,
                   .is_read_only = IsReadOnlyAction(action),
                   .is_data = is_data};
  event.SetError(status);
  trail_.RecordRefusal(event);
  return status;
}

void Authorizer::RecordFailure(const absl::Status& status, absl::string_view action,
                               const v1::Origin& origin, absl::string_view claimed_key_id) {
  if (!absl::IsUnauthenticated(status)) return unavailable_.Add();
  unauthenticated_.Add();
  AuditEvent event{
      .caller = nullptr,
      .origin = origin,
      .claimed_key_id = std::string(LooksLikeKeyId(claimed_key_id) ? claimed_key_id : ""),
      .action = std::string(action),
      .is_read_only = IsReadOnlyAction(action)};
  event.SetError(status);
  trail_.RecordRefusal(event);
}

void Authorizer::Collect(MetricSink& sink) const {
  constexpr absl::string_view kName = "ringleader_access_decisions_total";
  constexpr absl::string_view kHelp = "Access decisions, by result.";
  sink.Counter(kName, kHelp, allowed_, {{"result", "allowed"}});
  sink.Counter(kName, kHelp, denied_, {{"result", "denied"}});
  sink.Counter(kName, kHelp, unauthenticated_, {{"result", "unauthenticated"}});
  sink.Counter(kName, kHelp, unavailable_, {{"result", "unavailable"}});
  sink.Counter("ringleader_access_root_requests_total", "Actions performed with the root key.",
               root_requests_);
  sink.Counter("ringleader_access_new_networks_total",
               "Uses of a known access key from a network that is new to this process.",
               new_networks_);
  sink.Gauge("ringleader_access_version", "The version of this process's access records.",
             static_cast<double>(snapshot()->records->version()));
  sink.Gauge("ringleader_access_records_age_seconds",
             "Time since the metadata leader confirmed this process's access records.",
             std::chrono::duration<double>(clock_.Now().boot - confirmed_.load()).count());
  trail_.Collect(sink);
}

}  // namespace ringleader::access
