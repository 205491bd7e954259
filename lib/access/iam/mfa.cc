// The actions on virtual MFA devices. A device records the newest step that was used and counts
// wrong codes. Both are committed before the caller learns the outcome, so a code works once and
// guesses are limited, even across failovers.
#include <initializer_list>

#include "access/iam/handlers.h"
#include "access/iam/totp.h"
#include "common/base/status.h"
#include "common/crypto/digest.h"
#include "common/crypto/secure_random.h"

namespace ringleader::iam {
namespace {

constexpr size_t kSeedBytes = 40;
constexpr size_t kDevicesPerUserMax = 8;
constexpr uint32_t kFailuresMax = 5;
constexpr int64_t kLockoutS = 300;

// Checks codes of consecutive steps, of which the last may be one step off. Returns the device as
// it is in the change.
absl::StatusOr<Record*> CheckCodes(ActionCall& call, const Record& device,
                                   std::initializer_list<absl::string_view> codes) {
  if (call.now_s < device.locked_until_s()) {
    return Error(Code::kWrongMfaCode, "The MFA device is locked until ",
                 access::IsoTime(device.locked_until_s()), " after ", kFailuresMax,
                 " wrong codes.");
  }
  ASSIGN_OR_RETURN(const std::string seed, call.secrets.OpenSecret(device));
  Record& changed = call.Put(device);
  const int64_t now = call.now_s / kTotpStepS;
  // The newest step comes first, so that a code that two steps share is used up for both.
  for (int64_t last = now + 1; last >= now - 1; --last) {
    int64_t step = last - static_cast<int64_t>(codes.size());
    bool matches = step >= device.last_step();
    for (const absl::string_view code : codes) {
      matches &= crypto::ConstantTimeEquals(code, TotpCode(seed, ++step));
    }
    if (!matches) continue;
    changed.set_last_step(last);
    changed.clear_failures();
    return &changed;
  }
  changed.set_failures(device.failures() + 1);
  if (changed.failures() >= kFailuresMax) {
    changed.clear_failures();
    changed.set_locked_until_s(call.now_s + kLockoutS);
    call.locked_device = true;
  }
  return Error(Code::kWrongMfaCode, "The MFA code is wrong or was already used.");
}

// Otherwise a stolen permanent key could enrol a device of its own and pass as a second factor. A
// role that the user assumed does not help.
absl::Status CheckMayChangeDevices(const ActionCall& call, absl::string_view action) {
  if (call.caller->source_user() != call.target || call.caller->identity().mfa_s() != 0 ||
      call.OwnedBy(v1::KIND_MFA_DEVICE, *call.target).empty()) {
    return absl::OkStatus();
  }
  return call.authorizer.Deny(
      call.caller, action,
      access::ResourceOf(v1::KIND_USER, call.target->path(), call.target->name()),
      "because users who have an MFA device need a session with MFA to change their own devices");
}

}  // namespace

absl::Status UseMfaCode(ActionCall& call) {
  const Record* device = call.records.FindByArn(v1::KIND_MFA_DEVICE, call["SerialNumber"]);
  if (device == nullptr || device->user() != call.caller->principal_id()) {
    return Error(Code::kWrongMfaCode, "SerialNumber must be the ARN of the caller's MFA device.");
  }
  return CheckCodes(call, *device, {call["TokenCode"]}).status();
}

absl::Status CreateVirtualMfaDevice(ActionCall& call) {
  const std::string seed = crypto::SecureRandomBytes(kSeedBytes);
  Record named = call.NewTarget();
  RETURN_IF_ERROR(ApplyTags(call, named));
  Record& device = call.Put(named);
  device.set_sealed_secret(call.secrets.keys.Seal(device.id(), seed));
  Element& description = AddStructure(call.result, "VirtualMFADevice");
  AddText(description, "SerialNumber", access::ArnOf(device));
  AddText(description, "Base32StringSeed", Base32(seed), Element::TYPE_BLOB);
  return absl::OkStatus();
}

absl::Status EnableMfaDevice(ActionCall& call) {
  RETURN_IF_ERROR(CheckMayChangeDevices(call, "iam:EnableMFADevice"));
  ASSIGN_OR_RETURN(const Record* device, call.Named(v1::KIND_MFA_DEVICE, "SerialNumber"));
  if (!device->user().empty()) return Error(Code::kEntityExists, "The MFA device is in use.");
  if (call.OwnedBy(v1::KIND_MFA_DEVICE, *call.target).size() >= kDevicesPerUserMax) {
    return Error(Code::kLimitExceeded, "A user can have at most ", kDevicesPerUserMax,
                 " MFA devices.");
  }
  ASSIGN_OR_RETURN(
      Record * enabled,
      CheckCodes(call, *device, {call["AuthenticationCode1"], call["AuthenticationCode2"]}));
  enabled->set_user(call.target->id());
  enabled->set_enabled_s(call.now_s);
  return absl::OkStatus();
}

absl::Status DeactivateMfaDevice(ActionCall& call) {
  RETURN_IF_ERROR(CheckMayChangeDevices(call, "iam:DeactivateMFADevice"));
  ASSIGN_OR_RETURN(const Record* device, call.Named(v1::KIND_MFA_DEVICE, "SerialNumber"));
  if (device->user() != call.target->id()) return NoSuch(v1::KIND_MFA_DEVICE, call["SerialNumber"]);
  call.Put(*device).clear_user();
  return absl::OkStatus();
}

absl::Status ListMfaDevices(ActionCall& call) {
  Element& list = AddList(call.result, "MFADevices");
  for (const Record* device : call.OwnedBy(v1::KIND_MFA_DEVICE, *call.target)) {
    Element& description = AddStructure(list);
    AddText(description, "UserName", call.target->name());
    AddText(description, "SerialNumber", access::ArnOf(*device));
    AddTime(description, "EnableDate", device->enabled_s());
  }
  return absl::OkStatus();
}

absl::Status ListVirtualMfaDevices(ActionCall& call) {
  Element& list = AddList(call.result, "VirtualMFADevices");
  for (const Record* device : call.records.All(v1::KIND_MFA_DEVICE)) {
    const Record* user = call.records.FindById(v1::KIND_USER, device->user());
    if (call["AssignmentStatus"] == (user == nullptr ? "Assigned" : "Unassigned")) continue;
    Element& description = AddStructure(list);
    AddText(description, "SerialNumber", access::ArnOf(*device));
    if (user == nullptr) continue;
    Describe(call, *user, AddStructure(description, "User"));
    AddTime(description, "EnableDate", device->enabled_s());
  }
  return absl::OkStatus();
}

}  // namespace ringleader::iam
