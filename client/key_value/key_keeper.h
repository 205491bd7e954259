// The writes of a kept key (model/kept_key.h), and the loop that renews one.
#ifndef RINGLEADER_CLIENT_KEY_VALUE_KEY_KEEPER_H_
#define RINGLEADER_CLIENT_KEY_VALUE_KEY_KEEPER_H_

#include <atomic>
#include <chrono>
#include <memory>
#include <string>

#include "client/key_value/mailbox.h"
#include "client/key_value/opened_table.h"
#include "common/async/backoff.h"
#include "ringleader/bucket.h"

namespace ringleader::key_value {

struct KeptValue {
  std::string key;
  std::string value;
  uint64_t owner = 0;
  std::chrono::milliseconds term{0};
};

// Only the executor may call these. A renewal and a deletion fail with kConditionFailed if the key
// is another client's. A `timeout` of zero is the client's.
void PutKeptKey(const OpenedTable& bucket, const KeptValue& kept, bool is_renewal,
                absl::AnyInvocable<void(absl::Status)> done);
void DeleteKeptKey(const OpenedTable& bucket, absl::string_view key, uint64_t owner,
                   std::chrono::milliseconds timeout, absl::AnyInvocable<void(absl::Status)> done);

// KeyKeeper is the state behind a KeptKey. It sends one write at a time, so that no renewal
// overtakes the deletion.
//
// Threads: any thread may call the public methods. The rest runs on the connection's executor.
class KeyKeeper : public std::enable_shared_from_this<KeyKeeper> {
 public:
  KeyKeeper(OpenedTable bucket, absl::string_view key, absl::string_view value,
            KeepOptions options);

  Future<absl::StatusOr<KeptKey>> Start();
  Future<absl::Status> Release(std::chrono::milliseconds timeout);
  Runtime& runtime() const { return *runtime_; }

 private:
  void Begin(Callback<KeptKey> done);
  void RenewAfter(Duration pause);
  void Renewed(const absl::Status& status, const Instant& sent);
  void End(std::chrono::milliseconds timeout, absl::AnyInvocable<void(absl::Status)> done);

  const OpenedTable bucket_;
  const std::shared_ptr<Runtime> runtime_;
  const std::shared_ptr<Mailbox> on_lost_;
  std::atomic<bool> is_released_ = false;

  KeptValue kept_;
  bool has_ended_ = false;
  bool is_renewing_ = false;
  Task after_renewal_;
  async::Backoff backoff_{std::chrono::milliseconds(20), std::chrono::milliseconds(500)};
};

}  // namespace ringleader::key_value

#endif  // RINGLEADER_CLIENT_KEY_VALUE_KEY_KEEPER_H_
