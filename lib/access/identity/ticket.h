// A ticket lets a node recognize a caller without seeing the caller's secret. The format may not
// change: the following fields, joined by dots.
//
//   1, the key's number, TicketBody in URL-safe Base64, HMAC-SHA256 of all that in URL-safe Base64
//
// Thread-safe.
#ifndef RINGLEADER_ACCESS_IDENTITY_TICKET_H_
#define RINGLEADER_ACCESS_IDENTITY_TICKET_H_

#include <cstdint>
#include <string>

#include "absl/status/statusor.h"
#include "absl/strings/string_view.h"
#include "ringleader/access/v1/access.pb.h"

namespace ringleader::access {

inline constexpr int64_t kTicketLifeS = 3600;

std::string SignTicket(const v1::TicketBody& body, const v1::VerificationKeys::Key& key);

// Returns UNAVAILABLE if `keys` may be older than the ticket's key, and otherwise UNAUTHENTICATED
// for a ticket that is malformed, forged or expired.
absl::StatusOr<v1::TicketBody> VerifyTicket(absl::string_view ticket,
                                            const v1::VerificationKeys& keys, int64_t now_s);

}  // namespace ringleader::access

#endif  // RINGLEADER_ACCESS_IDENTITY_TICKET_H_
