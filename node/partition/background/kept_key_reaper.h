// KeptKeyReaper deletes the kept keys whose owners have not renewed them for a term of service.
//
// Only time in which a renewal could have arrived counts. Every term starts again with a new
// leader, and after each moment in which this leader lacks a quorum, takes no writes, or has no
// news from any coordinator, through which most owners renew. A delete requires the attribute that
// the reaper has read, so a renewal that is on its way into the log wins.
#ifndef RINGLEADER_NODE_PARTITION_BACKGROUND_KEPT_KEY_REAPER_H_
#define RINGLEADER_NODE_PARTITION_BACKGROUND_KEPT_KEY_REAPER_H_

#include <functional>
#include <memory>
#include <optional>
#include <string>
#include <utility>

#include "node/partition/background/background_task.h"

namespace ringleader {

class KeptKeyReaper : public BackgroundTask {
 public:
  // `replica` outlives the object. `expire` submits a delete.
  KeptKeyReaper(const ReplicaContext& context, const std::weak_ptr<replication::Replica>& replica,
                std::function<void(PendingRequest)> expire)
      : BackgroundTask(context), replica_(replica), expire_(std::move(expire)) {}

 private:
  // Shared with callbacks, which may outlive the reaper.
  struct Answers {
    bool awaits_round = false;
    std::optional<Instant> confirmed;  // when the newest round that a quorum has answered began
    size_t open_deletes = 0;
  };

  absl::Status Advance() override;
  void AskQuorum(const Instant& now);
  bool IsServing(const Instant& now) const;
  // Returns false if the key is not a kept one of this partition any more.
  absl::StatusOr<bool> SubmitDelete(const std::string& key);

  const std::weak_ptr<replication::Replica>& replica_;
  const std::function<void(PendingRequest)> expire_;
  const std::shared_ptr<Answers> answers_ = std::make_shared<Answers>();
  std::optional<Instant> last_turn_;
  Instant serving_since_;
};

}  // namespace ringleader

#endif  // RINGLEADER_NODE_PARTITION_BACKGROUND_KEPT_KEY_REAPER_H_
