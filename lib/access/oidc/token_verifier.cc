#include "access/oidc/token_verifier.h"

#include <algorithm>
#include <utility>

#include "access/identity/errors.h"
#include "common/base/logging.h"

namespace ringleader::oidc {
namespace {

absl::Status TooManyTokens() {
  return access::Error(access::Code::kUnavailable,
                       "Too many web identity tokens are waiting. Try again.");
}

}  // namespace

TokenVerifier::TokenVerifier(KeySetLoader loader, Threads& threads, Clock& clock)
    : loader_(std::move(loader)),
      clock_(clock),
      verifying_(threads.Start("oidc-verify")),
      loading_(threads.Start("oidc-load")) {}

TokenVerifier::~TokenVerifier() {
  verifying_->Stop();
  loading_->Stop();
}

void TokenVerifier::Verify(std::shared_ptr<const WebToken> token, Done done) {
  if (++queued_ > kWaitingMax) {
    --queued_;
    return done(TooManyTokens());
  }
  verifying_->Post([this, waiting = Waiting{std::move(token), std::move(done)}]() mutable {
    --queued_;
    Start(std::move(waiting));
  });
}

bool TokenVerifier::IsOlder(const std::optional<Instant>& time, Duration age) const {
  return !time.has_value() || HolderElapsed(*time, clock_.Now()) >= age;
}

bool TokenVerifier::HasKeyOf(const Issuer& issuer, const WebToken& token) const {
  return !IsOlder(issuer.loaded, kKeysLifeMax) &&
         std::ranges::any_of(issuer.keys, [&](const SigningKey& key) {
           return token.key_id.empty() || key.id == token.key_id;
         });
}

// A token waits for a refresh that is due, so that a key which the issuer has withdrawn stops
// working. It does not wait for an issuer that is known to fail.
void TokenVerifier::Start(Waiting waiting) {
  const WebToken& token = *waiting.token;
  Issuer& issuer = issuers_[token.issuer];
  const bool has_key = HasKeyOf(issuer, token);
  const bool is_current = has_key && !IsOlder(issuer.loaded, kKeysRefreshAge);
  if (!is_current && !issuer.is_loading && IsOlder(issuer.attempted, kLoadPauseMin)) {
    issuer.is_loading = true;
    Load(token.issuer);
  }
  if (is_current || !issuer.is_loading || (has_key && !issuer.error.ok())) {
    return waiting.done(Judge(issuer, token));
  }
  if (std::ssize(issuer.waiting) >= kWaitingMax) return waiting.done(TooManyTokens());
  if (issuer.waiting.empty())
    issuer.timer = verifying_->PostAfter(kLoadWaitMax, [this, &issuer] { StopWaiting(issuer); });
  issuer.waiting.push_back(std::move(waiting));
}

// The load goes on, so a slow issuer's keys are there when the client tries again.
void TokenVerifier::StopWaiting(Issuer& issuer) {
  if (!issuer.is_loading) return;
  if (issuer.error.ok()) issuer.error = absl::UnavailableError("the issuer has not answered yet");
  for (const Waiting& each : std::exchange(issuer.waiting, {}))
    each.done(Judge(issuer, *each.token));
}

void TokenVerifier::Load(const std::string& name) {
  loading_->Post([this, name] {
    const absl::StatusOr<std::string> text = loader_(name);
    verifying_->Post(
        [this, name, text] { TakeKeys(name, text.ok() ? ParseKeySet(*text) : text.status()); });
  });
}

void TokenVerifier::TakeKeys(const std::string& name,
                             absl::StatusOr<std::vector<SigningKey>> keys) {
  Issuer& issuer = issuers_[name];
  verifying_->Cancel(issuer.timer);
  issuer.is_loading = false;
  issuer.attempted = clock_.Now();
  if (!keys.ok() && keys.status() != issuer.error) {
    LogWarning("cannot load the keys of the issuer ", name, ": ", keys.status().message());
  }
  issuer.error = keys.status();
  if (keys.ok()) {
    issuer.keys = *std::move(keys);
    issuer.loaded = issuer.attempted;
  }
  for (const Waiting& each : std::exchange(issuer.waiting, {}))
    each.done(Judge(issuer, *each.token));
}

absl::Status TokenVerifier::Judge(const Issuer& issuer, const WebToken& token) const {
  if (!issuer.error.ok() && !HasKeyOf(issuer, token)) {
    return access::Error(access::Code::kIssuerUnreachable, "The keys of ", token.issuer,
                         " cannot be loaded: ", issuer.error.message());
  }
  return VerifyToken(token, issuer.keys, clock_.WallMicros() / 1000000);
}

}  // namespace ringleader::oidc
