// The watches of a table, on which those of buckets and locks are built.
#include "client/client_request.h"
#include "client/key_value/mailbox.h"
#include "client/key_value/subscription.h"
#include "ringleader/table.h"

namespace ringleader {
namespace key_value {
namespace {

// Returns a receiver that passes on each new value, and each new kind of error.
WatchedReads::Receiver ChangesTo(const std::shared_ptr<Mailbox>& mailbox) {
  return [mailbox, offered = std::shared_ptr<const Snapshot>(),
          failure = ErrorKind::kNone](const absl::StatusOr<WatchedResult>& result) mutable {
    const ErrorKind before = std::exchange(failure, KindOf(result.status()));
    if (!result.ok()) {
      if (failure != before) mailbox->Offer(result.status());
    } else if (offered != result->snapshot) {
      offered = result->snapshot;
      mailbox->Offer(offered);
    }
  };
}

// Subscription connects a read to a callback while it exists.
class Subscription {
 public:
  Subscription(Runtime& runtime, const absl::StatusOr<data::v1::Request>& read,
               absl::string_view expiry_attribute, WatchCallback<Snapshot> callback)
      : runtime_(runtime.shared_from_this()),
        mailbox_(std::make_shared<Mailbox>(runtime, std::move(callback))),
        key_(read.ok() ? WatchKeyOf(*read, expiry_attribute) : "") {
    runtime.Post([&runtime, mailbox = mailbox_, key = key_, id = id_, valid = read.status()] {
      if (!valid.ok()) return mailbox->Offer(valid);
      *id = runtime.NewId();
      runtime.reads().Follow(key, *id, ChangesTo(mailbox));
    });
  }
  ~Subscription() {
    mailbox_->Close();
    runtime_->Post(
        [runtime = runtime_, key = key_, id = id_] { runtime->reads().Remove(key, *id); });
  }

 private:
  const std::shared_ptr<Runtime> runtime_;
  const std::shared_ptr<Mailbox> mailbox_;
  const std::string key_;
  const std::shared_ptr<uint64_t> id_ = std::make_shared<uint64_t>();  // used on the executor
};

std::shared_ptr<void> WatchTable(Client& client, const absl::StatusOr<data::v1::Request>& read,
                                 WatchCallback<Snapshot> callback) {
  const absl::StatusOr<Runtime*> runtime = Runtime::Of(client);
  if (runtime.ok()) return Subscribe(**runtime, read, "", std::move(callback));
  callback(runtime.status());
  return nullptr;
}

absl::StatusOr<data::v1::Request> WatchedGet(absl::string_view table, const Attributes& key) {
  RETURN_IF_ERROR(key.item().status());
  return client::GetRequest(table, *key.item(), {});
}

absl::StatusOr<data::v1::Request> WatchedQuery(absl::string_view table,
                                               const absl::StatusOr<QueryOptions>& query) {
  RETURN_IF_ERROR(query.status());
  return client::QueryRequest(table, *query);
}

}  // namespace

std::shared_ptr<void> Subscribe(Runtime& runtime, const absl::StatusOr<data::v1::Request>& read,
                                absl::string_view expiry_attribute,
                                WatchCallback<Snapshot> callback) {
  if (!runtime.IsForked())
    return std::make_shared<Subscription>(runtime, read, expiry_attribute, std::move(callback));
  callback(Runtime::ClosedError());
  return nullptr;
}

}  // namespace key_value

WatchHandle TableHandle::StartWatch(const Attributes& key,
                                    WatchCallback<key_value::Snapshot> callback) const {
  return WatchHandle(
      key_value::WatchTable(*client_, key_value::WatchedGet(name_, key), std::move(callback)));
}

WatchHandle TableHandle::StartQueryWatch(const absl::StatusOr<QueryOptions>& query,
                                         WatchCallback<key_value::Snapshot> callback) const {
  return WatchHandle(
      key_value::WatchTable(*client_, key_value::WatchedQuery(name_, query), std::move(callback)));
}

}  // namespace ringleader
