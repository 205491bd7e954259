// Checks signatures, tickets, session tokens and one-time codes, against published values where
// there are any.
#include <gtest/gtest.h>

#include "access/iam/secrets.h"
#include "access/iam/signature.h"
#include "access/iam/totp.h"
#include "access/identity/errors.h"
#include "access/identity/ticket.h"
#include "common/base/status.h"

namespace ringleader::iam {
namespace {

constexpr int64_t kSignedAtS = 1440938160;

// The case "post-vanilla" of AWS's test suite for Signature Version 4.
HttpRequest SignedRequest() {
  return {.method = "POST",
          .target = "/",
          .headers = {{"host", "example.amazonaws.com"},
                      {"x-amz-date", "20150830T123600Z"},
                      {"authorization",
                       "AWS4-HMAC-SHA256 Credential=AKIDEXAMPLE/20150830/us-east-1/service/"
                       "aws4_request, SignedHeaders=host;x-amz-date, Signature="
                       "5da7c1a2acd57cee7505fc6676e4e544621c30862966e37dddb68e92efbe5d6b"}}};
}

absl::Status Verify(const HttpRequest& request, int64_t now_s = kSignedAtS) {
  ASSIGN_OR_RETURN(const Signature signature, ParseSignature(request));
  return VerifySignature(request, signature, "wJalrXUtnFEMI/K7MDENG+bPxRfiCYEXAMPLEKEY", now_s);
}

TEST(Signature, HoldsForFifteenMinutesEitherWay) {
  for (const int64_t sign : {-1, 1}) {
    EXPECT_EQ(Verify(SignedRequest(), kSignedAtS + sign * kClockSkewMaxS), absl::OkStatus());
    EXPECT_FALSE(Verify(SignedRequest(), kSignedAtS + sign * (kClockSkewMaxS + 1)).ok());
  }
}

TEST(Signature, CoversEveryPartOfTheRequest) {
  const std::vector<void (*)(HttpRequest&)> changes = {
      [](HttpRequest& request) { request.method = "PUT"; },
      [](HttpRequest& request) { request.target = "/a"; },
      [](HttpRequest& request) { request.target = "/?a=b"; },
      [](HttpRequest& request) { request.body = "{}"; },
      [](HttpRequest& request) { request.headers[0].second = "other"; },
      [](HttpRequest& request) { request.headers[1].second = "20150830T123601Z"; },
      [](HttpRequest& request) { request.headers.emplace_back("host", "other"); },
      [](HttpRequest& request) { request.headers.emplace_back("x-amz-target", "DeleteTable"); },
      [](HttpRequest& request) { request.headers[2].second.pop_back(); }};
  for (size_t number = 0; number < changes.size(); ++number) {
    HttpRequest request = SignedRequest();
    changes[number](request);
    EXPECT_TRUE(absl::IsUnauthenticated(Verify(request))) << number;
  }
}

TEST(Totp, MatchesThePublishedVectors) {
  EXPECT_EQ(TotpCode("12345678901234567890", 59 / kTotpStepS), "287082");
  EXPECT_EQ(TotpCode("12345678901234567890", 1111111109 / kTotpStepS), "081804");
  EXPECT_EQ(Base32("foobar"), "MZXW6YTBOI");
}

Secrets FixedSecrets() {
  return {crypto::KeyList::Parse("1 " + std::string(64, '0')).value(), "AKIAROOT", "secret"};
}

TEST(Ticket, KeepsItsFormatAndDetectsEveryChange) {
  const access::v1::VerificationKeys keys = FixedSecrets().VerificationKeys();
  access::v1::TicketBody body;
  body.mutable_identity()->set_key_id("AKIA");
  body.set_expires_s(100);
  const std::string ticket = access::SignTicket(body, keys.ticket_keys(0));
  EXPECT_EQ(ticket, "1.1.CgYSBEFLSUEYZA.qBhzV1QxY45qzdlq0t4CrivDl0rGNXbTdZdUNWvx5b4");
  EXPECT_EQ(access::VerifyTicket(ticket, keys, 99).value().identity().key_id(), "AKIA");
  EXPECT_EQ(access::CodeOf(access::VerifyTicket(ticket, keys, 100).status()),
            access::Code::kExpiredToken);
  for (size_t at = 0; at < ticket.size(); ++at) {
    std::string changed = ticket;
    changed[at] ^= 1;
    EXPECT_FALSE(access::VerifyTicket(changed, keys, 99).ok()) << at;
  }
}

TEST(SessionToken, DetectsEveryChange) {
  const Secrets secrets = FixedSecrets();
  access::v1::SessionToken token;
  token.set_secret("temporary");
  const std::string text = secrets.SealToken(token);
  EXPECT_EQ(secrets.OpenToken(text).value().secret(), "temporary");
  for (size_t at = 0; at < text.size(); ++at) {
    std::string changed = text;
    changed[at] ^= 1;
    EXPECT_TRUE(absl::IsUnauthenticated(secrets.OpenToken(changed).status())) << at;
  }
}

}  // namespace
}  // namespace ringleader::iam
