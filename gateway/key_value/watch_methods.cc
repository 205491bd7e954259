// The methods that watch a key, a prefix or a lock.
#include <memory>
#include <optional>
#include <utility>

#include "client/calls/client_request.h"
#include "client/key_value/bucket_items.h"
#include "client/key_value/locks/lock_records.h"
#include "client/key_value/prefixes/bucket_prefix.h"
#include "gateway/key_value/methods.h"
#include "gateway/key_value/prefix_backlog.h"

namespace ringleader::gateway {
namespace {

using key_value::Snapshot;
using key_value::WatchedResult;

// WatchStream connects a shared read to one stream. It builds a message only when the client has
// taken the previous one. The read's listener owns it.
class WatchStream {
 public:
  WatchStream(CallPointer call, data::v1::Request read, bool wants_heartbeats)
      : call_(std::move(call)), read_(std::move(read)), wants_heartbeats_(wants_heartbeats) {}
  virtual ~WatchStream() = default;

  // The caller needs the permission for its own read, whichever reads are shared under `key`.
  static void Start(const std::shared_ptr<WatchStream>& stream, const std::string& key) {
    ServedCall& call = *stream->call_;
    if (!call.MayContinue(stream->read_, /*reveals=*/false)) return;
    key_value::WatchedReads& reads = call.runtime().reads();
    const uint64_t id = call.runtime().NewId();
    reads.Follow(key, id, std::bind_front(&WatchStream::Take, stream));
    call.Follow([&reads, key, id] { reads.Remove(key, id); },
                [weak = std::weak_ptr(stream)] {
                  if (const auto self = weak.lock()) self->Flush();
                });
  }

 protected:
  ServedCall& call() const { return *call_; }

 private:
  virtual void Note(const WatchedResult& result) = 0;
  virtual bool HasNews() const = 0;
  virtual void SendNews() = 0;

  // A result arrives at least each second while the cluster answers. The client may catch up at any
  // moment, and would take a heartbeat between the messages of one state for that state's end.
  void Take(const absl::StatusOr<WatchedResult>& result) {
    if (!result.ok()) return call_->Finish(result.status());
    Note(*result);
    Flush();
    if (call_->MayContinue(read_, /*reveals=*/false) && wants_heartbeats_ && !HasNews() &&
        call_->IsHeartbeatDue() && call_->MaySend())
      call_->Send(kv::v1::Done());
  }

  void Flush() {
    while (HasNews() && call_->MaySend() && call_->MayContinue(read_, /*reveals=*/true)) SendNews();
  }

  const CallPointer call_;
  const data::v1::Request read_;
  const bool wants_heartbeats_;
};

// ItemStream sends the `Response` that an item stands for, whenever that differs from the last.
template <typename Response>
class ItemStream final : public WatchStream {
 public:
  using Convert = absl::StatusOr<Response> (*)(const Snapshot&, const Clock&);

  ItemStream(CallPointer call, data::v1::Request read, bool wants_heartbeats, Convert convert)
      : WatchStream(std::move(call), std::move(read), wants_heartbeats), convert_(convert) {}

 private:
  void Note(const WatchedResult& result) override {
    if (std::exchange(seen_, result.snapshot) != result.snapshot) is_unsent_ = true;
  }
  bool HasNews() const override { return is_unsent_; }
  void SendNews() override {
    is_unsent_ = false;
    const absl::StatusOr<Response> response = convert_(*seen_, call().runtime().clock());
    if (!response.ok()) return call().Finish(response.status());
    if (std::exchange(sent_, IdentityOf(*response)) != IdentityOf(*response))
      call().Send(*response);
  }

  static uint64_t IdentityOf(const Response& response) {
    if constexpr (std::is_same_v<Response, kv::v1::WatchResponse>) {
      return response.state().version();
    } else {
      return response.state().token();
    }
  }

  const Convert convert_;
  std::shared_ptr<const Snapshot> seen_;
  bool is_unsent_ = false;
  std::optional<uint64_t> sent_;
};

class PrefixStream final : public WatchStream {
 public:
  using WatchStream::WatchStream;

 private:
  void Note(const WatchedResult& result) override {
    state_ = result.prefix;
    backlog_.Add(*state_);
  }
  bool HasNews() const override { return state_ != nullptr && !backlog_.empty(); }
  void SendNews() override { call().Send(backlog_.Take(*state_)); }

  const key_value::PrefixState* state_ = nullptr;
  PrefixBacklog backlog_;
};

absl::StatusOr<kv::v1::WatchResponse> StateOfKey(const Snapshot& item, const Clock& clock) {
  kv::v1::WatchResponse response;
  kv::v1::Value& value = *response.mutable_state();
  if (item.items.empty()) return response;
  Item copy = item.items.front();
  key_value::SetValue(key_value::TakeBucketEntry(copy, item.version, clock), value);
  return response;
}

absl::StatusOr<kv::v1::WatchLockResponse> HolderOfLock(const Snapshot& item,
                                                       const Clock& /*clock*/) {
  kv::v1::WatchLockResponse response;
  kv::v1::Holder& holder = *response.mutable_state();
  if (item.items.empty()) return response;
  ASSIGN_OR_RETURN(const auto record, FromItem<key_value::LockRecord>(item.items.front()));
  if (!key_value::IsHeld(record)) return response;
  holder.set_token(record.fence);
  holder.set_value(record.value.bytes);
  return response;
}

}  // namespace

void Serve(const CallPointer& call, kv::v1::WatchRequest request) {
  call->OpenBucket(request.bucket(), [call, request](const OpenedTable& bucket) {
    if (const absl::Status valid = key_value::CheckBucketKey(bucket, request.key()); !valid.ok())
      return call->Finish(key_value::InBucket(bucket, valid));
    const data::v1::Request get =
        client::GetRequest(bucket.name(), key_value::BucketItem(bucket, request.key()), {});
    WatchStream::Start(std::make_shared<ItemStream<kv::v1::WatchResponse>>(
                           call, get, request.heartbeats(), &StateOfKey),
                       key_value::WatchKeyOf(get, key_value::kBucketExpiry));
  });
}

void Serve(const CallPointer& call, kv::v1::WatchPrefixRequest request) {
  call->OpenBucket(request.bucket(), [call, request](const OpenedTable& bucket) {
    const auto prefix = key_value::BucketPrefix::Of(bucket, request.prefix());
    if (!prefix.ok()) return call->Finish(prefix.status());
    WatchStream::Start(std::make_shared<PrefixStream>(call, prefix->Query(), request.heartbeats()),
                       key_value::WatchKeyOfPrefix(bucket.name(), request.prefix()));
  });
}

void Serve(const CallPointer& call, kv::v1::WatchLockRequest request) {
  if (const absl::Status valid = key_value::CheckLockName(request.lock().name()); !valid.ok())
    return call->Finish(valid);
  call->OpenTable(TableOfLock(request.lock()), key_value::LocksShape(), /*may_create=*/true,
                  [call, request](const OpenedTable& locks) {
                    const Attributes key = key_value::LockKey(request.lock().name());
                    const data::v1::Request get = client::GetRequest(locks.name(), *key.item(), {});
                    WatchStream::Start(std::make_shared<ItemStream<kv::v1::WatchLockResponse>>(
                                           call, get, request.heartbeats(), &HolderOfLock),
                                       key_value::WatchKeyOf(get));
                  });
}

}  // namespace ringleader::gateway
