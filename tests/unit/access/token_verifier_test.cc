// Checks in virtual time when the keys of an issuer are loaded, kept and dropped.
#include "access/oidc/token_verifier.h"

#include <gtest/gtest.h>

#include "access/identity/errors.h"
#include "tests/simulation/env/simulation.h"

namespace ringleader::oidc {
namespace {

// A key set, and a token with the key id "one" that expires in 2100.
constexpr const char* kKeySet =
    R"({"keys":[{"kty":"EC","kid":"one","crv":"P-256","x":"5nRxuuYquWJP00JrBEnIxH3jEvCQY2AYhzmpwvDnh04","y":"4ijJ8Uhrk04pnoGcKMLcpHVBOwHHERQRgbV8u82NePQ"}]})";
constexpr const char* kToken =
    "eyJhbGciOiJFUzI1NiIsImtpZCI6Im9uZSJ9.eyJpc3MiOiJodHRwczovL2EudGVzdCIsInN1YiI6InM"
    "iLCJhdWQiOiJhIiwiZXhwIjo0MTAyNDQ0ODAwfQ.PjR6jUWULeM8bY_hQLBjRzy0Nz34Jz5FoU2_3_pj"
    "TDqESPA1rrcm0XyPwgTCwoi7YSK9GZ8hGyUnYWGQke6unQ";

class TokenVerifierTest : public testing::Test {
 protected:
  // Returns the error's code, or "ok".
  std::string Outcome(const std::string& key_id = "one") {
    WebToken token = WebToken::Parse(kToken).value();
    token.key_id = key_id;
    std::string outcome;
    verifier_.Verify(std::make_shared<const WebToken>(token), [&](const absl::Status& status) {
      outcome = status.ok() ? "ok" : std::string(access::CodeName(access::CodeOf(status)));
    });
    while (outcome.empty() && simulation_.Step()) {
    }
    return outcome;
  }

  absl::StatusOr<std::string> served_ = kKeySet;
  int loads_ = 0;
  simulation::Simulation simulation_{1};
  simulation::SimulatedClock clock_{simulation_, 1};
  simulation::SimulatedThreads threads_{simulation_, std::chrono::microseconds(10)};
  TokenVerifier verifier_{[this](const std::string&) {
                            ++loads_;
                            return served_;
                          },
                          threads_, clock_};
};

TEST_F(TokenVerifierTest, UnknownKeysCauseOneLoadForEachPause) {
  served_ = R"({"keys":[]})";
  for (int i = 0; i < 100; ++i) EXPECT_EQ(Outcome(absl::StrCat(i)), "InvalidIdentityToken");
  EXPECT_EQ(loads_, 1);
  served_ = kKeySet;
  simulation_.RunFor(TokenVerifier::kLoadPauseMin);
  EXPECT_EQ(Outcome(), "ok");
  simulation_.RunFor(TokenVerifier::kLoadPauseMin);
  EXPECT_EQ(Outcome(), "ok");
  EXPECT_EQ(loads_, 2);
}

TEST_F(TokenVerifierTest, AWithdrawnKeyStopsWorking) {
  EXPECT_EQ(Outcome(), "ok");
  served_ = R"({"keys":[]})";
  simulation_.RunFor(TokenVerifier::kKeysRefreshAge);
  EXPECT_EQ(Outcome(), "InvalidIdentityToken");
}

TEST_F(TokenVerifierTest, KeysOutliveAnOutageOfTheIssuerButNotForever) {
  EXPECT_EQ(Outcome(), "ok");
  served_ = absl::UnavailableError("down");
  simulation_.RunFor(TokenVerifier::kKeysLifeMax / 2);
  EXPECT_EQ(Outcome(), "ok");
  EXPECT_EQ(Outcome("two"), "IDPCommunicationError");
  simulation_.RunFor(TokenVerifier::kKeysLifeMax / 2);
  EXPECT_EQ(Outcome(), "IDPCommunicationError");
  served_ = kKeySet;
  simulation_.RunFor(TokenVerifier::kLoadPauseMin);
  EXPECT_EQ(Outcome(), "ok");
}

TEST_F(TokenVerifierTest, AFloodIsRefusedInsteadOfQueued) {
  int refused = 0;
  const auto token = std::make_shared<const WebToken>(WebToken::Parse(kToken).value());
  for (int i = 0; i < TokenVerifier::kWaitingMax + 5; ++i) {
    verifier_.Verify(token, [&](const absl::Status& status) { refused += status.ok() ? 0 : 1; });
  }
  simulation_.RunFor(std::chrono::seconds(1));
  EXPECT_EQ(refused, 5);
}

TEST(WebToken, DetectsEveryChange) {
  const std::vector<SigningKey> keys = ParseKeySet(kKeySet).value();
  const std::string text = kToken;
  for (size_t at = 0; at <= text.size(); ++at) {
    std::string changed = text;
    if (at < text.size()) changed[at] ^= 1;
    const absl::StatusOr<WebToken> token = WebToken::Parse(changed);
    EXPECT_EQ(token.ok() && VerifyToken(*token, keys, 0).ok(), at == text.size()) << at;
  }
}

}  // namespace
}  // namespace ringleader::oidc
