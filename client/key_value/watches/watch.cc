// The watches of tables and of prefixes. Those of keys and locks are built on the first.
#include <map>
#include <optional>

#include "client/calls/client_request.h"
#include "client/key_value/bucket_items.h"
#include "client/key_value/mailbox.h"
#include "client/key_value/watches/subscription.h"
#include "ringleader/table.h"

namespace ringleader {
namespace key_value {
namespace {

// Returns true if a result has something new for the callback. It runs on the executor.
using NewsTest = std::function<bool(const WatchedResult&)>;

NewsTest NewSnapshots() {
  return [offered = std::shared_ptr<const Snapshot>()](const WatchedResult& result) mutable {
    return std::exchange(offered, result.snapshot) != result.snapshot;
  };
}

// Returns a receiver that passes on each new value, and each new kind of error.
WatchedReads::Receiver ChangesTo(const std::shared_ptr<Mailbox>& mailbox, NewsTest test) {
  return [mailbox, has_news = std::move(test),
          failure = ErrorKind::kNone](const absl::StatusOr<WatchedResult>& result) mutable {
    const ErrorKind before = std::exchange(failure, KindOf(result.status()));
    if (!result.ok()) {
      if (failure != before) mailbox->Offer(result.status());
    } else if (has_news(*result) || failure != before) {
      mailbox->Offer(result->snapshot);
    }
  };
}

// PrefixChanges carries the changed keys of a prefix from the executor to the callback's thread.
class PrefixChanges {
 public:
  // Is a NewsTest.
  bool Add(const WatchedResult& result) {
    const auto& entries = result.prefix->entries();
    MutexLock lock(mutex_);
    if (result.is_first) {
      replaces_ = true;
      values_.clear();
      for (const auto& [key, entry] : entries)
        values_.emplace_hint(values_.end(), key, entry.value);
      return true;
    }
    for (const std::string& key : result.prefix->changed()) {
      const auto found = entries.find(key);
      values_[key] = found == entries.end() ? std::nullopt : std::optional(found->second.value);
    }
    return !result.prefix->changed().empty();
  }

  void MoveTo(BucketEntries& entries) {
    MutexLock lock(mutex_);
    auto values = std::exchange(values_, {});
    const bool replaces = std::exchange(replaces_, false);
    lock.Unlock();
    if (replaces) {
      for (const auto& [key, value] : entries.values) values.try_emplace(key);
    }
    entries.changed.clear();
    for (auto& [key, value] : values) {
      const auto old = entries.values.find(key);
      if (old == entries.values.end() ? !value.has_value() : old->second == value) continue;
      entries.changed.push_back(key);
      if (value.has_value()) {
        entries.values.insert_or_assign(key, *std::move(value));
      } else {
        entries.values.erase(old);
      }
    }
  }

 private:
  Mutex mutex_;
  bool replaces_ ABSL_GUARDED_BY(mutex_) = false;  // `values_` has all keys
  std::map<std::string, std::optional<std::string>> values_ ABSL_GUARDED_BY(mutex_);
};

// Subscription connects a read to a callback while it exists.
class Subscription {
 public:
  Subscription(Runtime& runtime, const absl::StatusOr<std::string>& watched, NewsTest has_news,
               WatchCallback<Snapshot> callback)
      : runtime_(runtime.shared_from_this()),
        mailbox_(std::make_shared<Mailbox>(runtime, std::move(callback))),
        key_(watched.value_or("")) {
    runtime.Post([&runtime, mailbox = mailbox_, key = key_, id = id_, valid = watched.status(),
                  test = std::move(has_news)] {
      if (!valid.ok()) return mailbox->Offer(valid);
      *id = runtime.NewId();
      runtime.reads().Follow(key, *id, ChangesTo(mailbox, test));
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

std::shared_ptr<void> StartSubscription(Runtime& runtime,
                                        const absl::StatusOr<std::string>& watched,
                                        NewsTest has_news, WatchCallback<Snapshot> callback) {
  if (!runtime.IsForked()) {
    return std::make_shared<Subscription>(runtime, watched, std::move(has_news),
                                          std::move(callback));
  }
  callback(Runtime::ClosedError());
  return nullptr;
}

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
  const absl::StatusOr<std::string> watched =
      read.ok() ? absl::StatusOr<std::string>(WatchKeyOf(*read, expiry_attribute)) : read.status();
  return StartSubscription(runtime, watched, NewSnapshots(), std::move(callback));
}

}  // namespace key_value

WatchHandle BucketHandle::WatchPrefix(absl::string_view prefix,
                                      WatchCallback<BucketEntries> callback) const {
  const auto changes = std::make_shared<key_value::PrefixChanges>();
  absl::StatusOr<std::string> watched = key_value::WatchKeyOfPrefix(name(), prefix);
  if (const absl::Status valid = key_value::CheckBucketKey(*opened_, prefix, "prefix");
      !prefix.empty() && !valid.ok())
    watched = valid;
  return WatchHandle(key_value::StartSubscription(
      *runtime_, watched, std::bind_front(&key_value::PrefixChanges::Add, changes),
      [bucket = opened_, changes, report = std::move(callback),
       entries = absl::StatusOr<BucketEntries>(BucketEntries()),
       is_current = false](const absl::StatusOr<key_value::Snapshot>& read) mutable {
        const bool was_current = std::exchange(is_current, read.ok());
        if (!read.ok()) return report(key_value::InBucket(*bucket, read.status()));
        changes->MoveTo(*entries);
        if (!was_current || !entries->changed.empty()) report(entries);
      }));
}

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
