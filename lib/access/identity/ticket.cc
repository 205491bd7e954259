#include "access/identity/ticket.h"

#include <vector>

#include "absl/strings/escaping.h"
#include "absl/strings/numbers.h"
#include "absl/strings/str_cat.h"
#include "absl/strings/str_split.h"
#include "access/identity/errors.h"
#include "common/crypto/digest.h"

namespace ringleader::access {
namespace {

std::string TicketMac(absl::string_view signed_part, const v1::VerificationKeys::Key& key) {
  return absl::WebSafeBase64Escape(crypto::HmacSha256(key.key(), signed_part));
}

absl::Status InvalidTicket() {
  return Error(Code::kUnknownKey, "The ticket is invalid. Fetch one from Access.Ticket.");
}

}  // namespace

std::string SignTicket(const v1::TicketBody& body, const v1::VerificationKeys::Key& key) {
  const std::string signed_part =
      absl::StrCat("1.", key.number(), ".", absl::WebSafeBase64Escape(body.SerializeAsString()));
  return absl::StrCat(signed_part, ".", TicketMac(signed_part, key));
}

absl::StatusOr<v1::TicketBody> VerifyTicket(absl::string_view ticket,
                                            const v1::VerificationKeys& keys, int64_t now_s) {
  const std::vector<absl::string_view> fields = absl::StrSplit(ticket, absl::MaxSplits('.', 3));
  uint32_t number = 0;
  if (fields.size() != 4 || fields[0] != "1" || !absl::SimpleAtoi(fields[1], &number)) {
    return InvalidTicket();
  }
  const absl::string_view signed_part = ticket.substr(0, ticket.size() - fields[3].size() - 1);
  bool is_newer = true;
  bool is_signed = false;
  for (const v1::VerificationKeys::Key& key : keys.ticket_keys()) {
    is_newer &= number > key.number();
    is_signed |= key.number() == number &&
                 crypto::ConstantTimeEquals(fields[3], TicketMac(signed_part, key));
  }
  if (is_newer) {
    return Error(Code::kUnavailable, "This process has not received ticket key ", number, " yet.");
  }
  std::string bytes;
  v1::TicketBody body;
  if (!is_signed || !absl::WebSafeBase64Unescape(fields[2], &bytes) ||
      !body.ParseFromString(bytes)) {
    return InvalidTicket();
  }
  if (now_s >= body.expires_s()) {
    return Error(Code::kExpiredToken, "The ticket has expired. Fetch one from Access.Ticket.");
  }
  return body;
}

}  // namespace ringleader::access
