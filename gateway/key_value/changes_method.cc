// The method Changes.
#include <memory>
#include <utility>

#include "client/key_value/feed/change_follower.h"
#include "gateway/key_value/methods.h"

namespace ringleader::gateway {
namespace {

constexpr Duration kFeedHeartbeatPeriod = std::chrono::seconds(1);

void SetChange(BucketChange change, kv::v1::Change& message) {
  message.set_key(std::move(change.key));
  if (change.value.has_value()) message.set_value(*std::move(change.value));
  if (change.old_value.has_value()) message.set_old_value(*std::move(change.old_value));
  message.set_expired(change.expired);
  message.set_expires_at_ms(key_value::MillisOfExpiry(change.expires_at));
}

// FeedStream asks for changes only when the client has taken the previous message.
class FeedStream : public std::enable_shared_from_this<FeedStream> {
 public:
  FeedStream(CallPointer call, key_value::ChangeFollower::Pointer follower, bool wants_heartbeats)
      : call_(std::move(call)),
        follower_(std::move(follower)),
        wants_heartbeats_(wants_heartbeats) {}

  void Start() {
    call_->Follow([follower = follower_] { follower->Close(); },
                  std::bind_front(&FeedStream::Pull, shared_from_this()));
    if (MayReveal()) Pull();
  }

 private:
  bool MayReveal() const {
    return call_->MayContinue(entries_read_, /*reveals=*/true) &&
           call_->MayContinue(changes_read_, /*reveals=*/true);
  }

  void Pull() {
    if (is_pulling_ || call_->has_ended() || !call_->MaySend()) return;
    is_pulling_ = true;
    follower_->Next(sent_position_.empty() ? Duration(0) : kFeedHeartbeatPeriod,
                    std::bind_front(&FeedStream::Take, shared_from_this()));
  }

  void Take(absl::StatusOr<key_value::FeedStep> step) {
    is_pulling_ = false;
    if (!step.ok()) return call_->Finish(step.status());
    ChangeBatch& batch = step->batch;
    if (batch.changes.empty() ? !call_->MayContinue(changes_read_, /*reveals=*/false)
                              : !MayReveal())
      return;
    if (!batch.changes.empty() || step->renews_position || wants_heartbeats_ ||
        sent_position_.empty()) {
      kv::v1::ChangesResponse message;
      for (BucketChange& change : batch.changes)
        SetChange(std::move(change), *message.add_changes());
      if (std::exchange(sent_position_, batch.position) != batch.position)
        message.set_position(batch.position);
      message.set_renews_position(step->renews_position);
      call_->Send(message);
    }
    Pull();
  }

  const CallPointer call_;
  const key_value::ChangeFollower::Pointer follower_;
  const bool wants_heartbeats_;
  const data::v1::Request entries_read_ = follower_->EntriesRead();
  const data::v1::Request changes_read_ = follower_->ChangesRead();
  std::string sent_position_;
  bool is_pulling_ = false;
};

}  // namespace

void Serve(const CallPointer& call, kv::v1::ChangesRequest request) {
  call->OpenBucket(request.bucket(), [call, request](const OpenedTable& bucket) {
    FeedOptions options{.after = request.after()};
    if (request.limit() != 0) options.limit = request.limit();
    auto start = [call, wants_heartbeats = request.heartbeats()](
                     const absl::StatusOr<key_value::ChangeFollower::Pointer>& follower) {
      if (!follower.ok()) return call->Finish(follower.status());
      std::make_shared<FeedStream>(call, *follower, wants_heartbeats)->Start();
    };
    key_value::ChangeFollower::Open(call->shard().Unchecked(bucket), request.prefix(), options,
                                    std::move(start));
  });
}

}  // namespace ringleader::gateway
