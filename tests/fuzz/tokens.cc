// No input passes as a ticket or a session token, and any input survives being put into one.
#include "access/iam/secrets.h"
#include "access/identity/ticket.h"
#include "model/item_codec.h"
#include "tests/fuzz/fuzz.h"

extern "C" int LLVMFuzzerTestOneInput(const uint8_t* data, size_t size) {
  using namespace ringleader;
  static const auto* const kSecrets = new iam::Secrets{crypto::KeyList::Generate(), "id", "secret"};
  const access::v1::VerificationKeys keys = kSecrets->VerificationKeys();
  const absl::string_view text = fuzz::View(data, size);
  CHECK(!access::VerifyTicket(text, keys, 0).ok());
  CHECK(!kSecrets->OpenToken(text).ok());

  access::v1::SessionToken token;
  token.mutable_identity()->set_session_policy(model::Readable(text));
  CHECK(kSecrets->OpenToken(kSecrets->SealToken(token)).value().SerializeAsString() ==
        token.SerializeAsString());
  access::v1::TicketBody body;
  *body.mutable_identity() = token.identity();
  body.set_expires_s(1);
  const std::string ticket = access::SignTicket(body, keys.ticket_keys(0));
  CHECK(access::VerifyTicket(ticket, keys, 0).value().SerializeAsString() ==
        body.SerializeAsString());
  return 0;
}
