// TokenVerifier verifies web identity tokens with the cached keys of their issuers. It loads the
// keys of an issuer when they are old or lack a token's key, but never more often than once in
// kLoadPauseMin, because anyone can send a token. While loading fails, it keeps the previous keys
// for kKeysLifeMax.
//
// Threads: any thread may call Verify. One executor owns the state, checks the signatures and runs
// the callbacks. Another one loads keys, so a slow issuer does not delay tokens with known keys.
#ifndef RINGLEADER_ACCESS_OIDC_TOKEN_VERIFIER_H_
#define RINGLEADER_ACCESS_OIDC_TOKEN_VERIFIER_H_

#include <atomic>
#include <functional>
#include <map>
#include <memory>
#include <optional>
#include <string>
#include <vector>

#include "access/oidc/key_sources.h"
#include "access/oidc/web_token.h"
#include "common/env/executor.h"

namespace ringleader::oidc {

class TokenVerifier {
 public:
  static constexpr Duration kLoadPauseMin = std::chrono::seconds(10);
  static constexpr Duration kKeysRefreshAge = std::chrono::minutes(5);
  static constexpr Duration kKeysLifeMax = std::chrono::hours(12);
  // Less than the time that a coordinator waits for the metadata leader.
  static constexpr Duration kLoadWaitMax = std::chrono::seconds(4);
  static constexpr int kWaitingMax = 128;  // tokens in the queue, and again for each issuer

  using Done = std::function<void(const absl::Status&)>;

  TokenVerifier(KeySetLoader loader, Threads& threads, Clock& clock);
  // Drops the callbacks that have not run.
  ~TokenVerifier();

  // The token's issuer must be a registered provider, which bounds the cache. `done` gets the
  // result of VerifyToken, IDPCommunicationError without keys, or at once ServiceUnavailable under
  // overload.
  void Verify(std::shared_ptr<const WebToken> token, Done done);

 private:
  struct Waiting {
    std::shared_ptr<const WebToken> token;
    Done done;
  };
  struct Issuer {
    std::vector<SigningKey> keys;
    std::optional<Instant> loaded;
    std::optional<Instant> attempted;
    absl::Status error;  // of the last attempt
    bool is_loading = false;
    std::vector<Waiting> waiting;
    TimerId timer = 0;  // ends their wait
  };

  void Start(Waiting waiting);
  void StopWaiting(Issuer& issuer);
  void Load(const std::string& name);
  void TakeKeys(const std::string& name, absl::StatusOr<std::vector<SigningKey>> keys);
  bool IsOlder(const std::optional<Instant>& time, Duration age) const;
  bool HasKeyOf(const Issuer& issuer, const WebToken& token) const;
  absl::Status Judge(const Issuer& issuer, const WebToken& token) const;

  const KeySetLoader loader_;
  Clock& clock_;
  std::atomic<int> queued_ = 0;
  std::map<std::string, Issuer> issuers_;
  const std::unique_ptr<Executor> verifying_;
  const std::unique_ptr<Executor> loading_;
};

}  // namespace ringleader::oidc

#endif  // RINGLEADER_ACCESS_OIDC_TOKEN_VERIFIER_H_
