#include "ringleader/bucket_feed.h"

#include <algorithm>

#include "client/key_value/feed/change_follower.h"

namespace ringleader {

struct BucketFeed::Owner {
  Owner(key_value::Runtime& owner, key_value::ChangeFollower::Pointer opened)
      : runtime(owner.shared_from_this()), follower(std::move(opened)) {}
  Owner(const Owner&) = delete;
  Owner& operator=(const Owner&) = delete;
  ~Owner() {
    runtime->Post([closed = follower] { closed->Close(); });
  }

  const std::shared_ptr<key_value::Runtime> runtime;
  const key_value::ChangeFollower::Pointer follower;
};

absl::StatusOr<ChangeBatch> BucketFeed::Next(std::chrono::milliseconds wait) {
  return owner_->runtime->Wait(NextAsync(wait));
}

Future<absl::StatusOr<ChangeBatch>> BucketFeed::NextAsync(std::chrono::milliseconds wait) {
  constexpr std::chrono::milliseconds kWaitMax = std::chrono::years(1);
  const auto next = [follower = owner_->follower, bounded = std::min(wait, kWaitMax)](auto done) {
    follower->Next(bounded, [done](absl::StatusOr<key_value::FeedStep> step) {
      step.ok() ? done(std::move(step->batch)) : done(step.status());
    });
  };
  return owner_->runtime->OnExecutor<ChangeBatch>(next);
}

absl::StatusOr<BucketFeed> BucketHandle::Changes(absl::string_view prefix,
                                                 const FeedOptions& options) const {
  return runtime_->Wait(ChangesAsync(prefix, options));
}

Future<absl::StatusOr<BucketFeed>> BucketHandle::ChangesAsync(absl::string_view prefix,
                                                              const FeedOptions& options) const {
  using Follower = key_value::ChangeFollower::Pointer;
  const auto open = [bucket = opened_, text = std::string(prefix), options](auto done) {
    key_value::ChangeFollower::Open(*bucket, text, options, done);
  };
  return runtime_->OnExecutor<Follower>(open).Then(
      [runtime = runtime_](absl::StatusOr<Follower> follower) -> absl::StatusOr<BucketFeed> {
        RETURN_IF_ERROR(follower.status());
        return BucketFeed(std::make_shared<BucketFeed::Owner>(*runtime, *std::move(follower)));
      });
}

}  // namespace ringleader
