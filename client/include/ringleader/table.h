// TableHandle reads and writes one table with literals and structs (docs/client-library.md).
//
//   auto messages = client->Table("messages");
//   absl::Status put = messages.Put({{"room", "lobby"}, {"at", 17}, {"text", "hello"}}).status();
//   for (auto& message : messages.Query<Message>("room = :r", {{":r", "lobby"}})) ...
//
// Each call has the guarantees, the cache and the errors of the same call of Client. `T` is Item or
// a struct that RINGLEADER_ITEM maps. `values` are added to those of `options`, and an expression
// that is not empty replaces the one in `options`. The Async forms keep no reference to an argument
// or to the handle.
//
// A handle is a copyable value, and is thread-safe. The client must outlive it.
#ifndef RINGLEADER_CLIENT_INCLUDE_RINGLEADER_TABLE_H_
#define RINGLEADER_CLIENT_INCLUDE_RINGLEADER_TABLE_H_

#include <chrono>
#include <memory>
#include <optional>
#include <string>
#include <utility>
#include <vector>

#include "ringleader/attributes.h"
#include "ringleader/client.h"
#include "ringleader/future.h"
#include "ringleader/item_range.h"
#include "ringleader/transaction.h"
#include "ringleader/watch.h"

namespace ringleader {

// An item, or its absence, with the version for WriteOptions::if_version.
template <typename T>
struct Versioned {
  std::optional<T> item;
  ReadVersion version;
};

class TableHandle {
 public:
  // The result of a read. It is empty if the table has no item with the key.
  template <typename T>
  using Found = absl::StatusOr<std::optional<T>>;
  using Written = absl::StatusOr<WriteResult>;

  TableHandle(Client& client, std::string name) : client_(&client), name_(std::move(name)) {}

  const std::string& name() const { return name_; }

  template <typename T = Item>
  Found<T> Get(const Attributes& key, const ReadOptions& options = {}) const {
    if (!key.item().ok()) return key.item().status();
    return Decode<T>(client_->Get(name_, *key.item(), options));
  }
  template <typename T = Item>
  absl::StatusOr<Versioned<T>> GetVersioned(const Attributes& key,
                                            const ReadOptions& options = {}) const {
    if (!key.item().ok()) return key.item().status();
    return DecodeVersioned<T>(client_->Get(name_, *key.item(), options));
  }
  Written Put(const Attributes& item, absl::string_view condition = "",
              const Attributes& values = {}, WriteOptions options = {}) const;
  Written Update(const Attributes& key, absl::string_view update, const Attributes& values = {},
                 WriteOptions options = {}) const;
  Written Remove(const Attributes& key, absl::string_view condition = "",
                 const Attributes& values = {}, WriteOptions options = {}) const;

  // These send nothing until the range is read. `options.limit` is the size of a page, not of the
  // range.
  template <typename T = Item>
  ItemRange<T> Query(absl::string_view key_condition, const Attributes& values,
                     QueryOptions options = {}) const {
    return ItemRange<T>(
        OpenCursor(PageCursor::Kind::kQuery, key_condition, values, std::move(options)));
  }
  template <typename T = Item>
  ItemRange<T> Scan(absl::string_view filter = "", const Attributes& values = {},
                    QueryOptions options = {}) const {
    return ItemRange<T>(OpenCursor(PageCursor::Kind::kScan, filter, values, std::move(options)));
  }

  template <typename T = Item>
  Future<Found<T>> GetAsync(const Attributes& key, const ReadOptions& options = {}) const {
    return StartRead(key, options).Then(&Decode<T>);
  }
  template <typename T = Item>
  Future<absl::StatusOr<Versioned<T>>> GetVersionedAsync(const Attributes& key,
                                                         const ReadOptions& options = {}) const {
    return StartRead(key, options).Then(&DecodeVersioned<T>);
  }
  Future<Written> PutAsync(const Attributes& item, absl::string_view condition = "",
                           const Attributes& values = {}, WriteOptions options = {}) const;
  Future<Written> UpdateAsync(const Attributes& key, absl::string_view update,
                              const Attributes& values = {}, WriteOptions options = {}) const;
  Future<Written> RemoveAsync(const Attributes& key, absl::string_view condition = "",
                              const Attributes& values = {}, WriteOptions options = {}) const;

  // A batch runs independent requests in parallel, and is not atomic. The results are in the order
  // of the arguments.
  template <typename T = Item>
  Future<std::vector<Found<T>>> BatchGetAsync(const std::vector<Attributes>& keys,
                                              const ReadOptions& options = {}) const {
    std::vector<Future<Found<T>>> reads;
    for (const Attributes& key : keys) reads.push_back(GetAsync<T>(key, options));
    return WhenAll(std::move(reads));
  }
  Future<std::vector<Written>> BatchWriteAsync(
      const std::vector<Attributes>& items_to_put,
      const std::vector<Attributes>& keys_to_remove = {}) const;

  // These watch an item, or a query of one page (ringleader/watch.h). They leave out the items that
  // have expired by this machine's time of day, unless a projection omits the expiry attribute.
  template <typename T = Item>
  WatchHandle Watch(const Attributes& key,
                    std::type_identity_t<WatchCallback<Versioned<T>>> callback) const {
    return StartWatch(
        key, [report = std::move(callback)](const absl::StatusOr<key_value::Snapshot>& read) {
          if (!read.ok()) return report(read.status());
          if (read->items.empty()) return report(Versioned<T>());
          report(DecodeVersioned<T>(ReadResult{true, read->items.front(), read->version.number()}));
        });
  }
  template <typename T = Item>
  WatchHandle WatchQuery(absl::string_view key_condition, const Attributes& values,
                         std::type_identity_t<WatchCallback<std::vector<T>>> callback,
                         QueryOptions options = {}) const {
    return StartQueryWatch(
        Complete(PageCursor::Kind::kQuery, key_condition, values, std::move(options)),
        [report = std::move(callback)](const absl::StatusOr<key_value::Snapshot>& read) {
          read.ok() ? report(PageCursor::Decode<T>(read->items)) : report(read.status());
        });
  }

 private:
  friend class BucketHandle;

  template <typename T>
  static Found<T> Decode(absl::StatusOr<ReadResult> read) {
    if (!read.ok()) return read.status();
    if (!read->found) return std::optional<T>();
    absl::StatusOr<T> item = FromItem<T>(std::move(read->item));
    if (!item.ok()) return item.status();
    return std::optional<T>(*std::move(item));
  }
  template <typename T>
  static absl::StatusOr<Versioned<T>> DecodeVersioned(absl::StatusOr<ReadResult> read) {
    const ReadVersion version = read.ok() ? read->version() : ReadVersion();
    Found<T> found = Decode<T>(std::move(read));
    if (!found.ok()) return found.status();
    return Versioned<T>{*std::move(found), version};
  }
  static absl::StatusOr<QueryOptions> Complete(PageCursor::Kind kind, absl::string_view expression,
                                               const Attributes& values, QueryOptions options);
  WatchHandle StartWatch(const Attributes& key, WatchCallback<key_value::Snapshot> callback) const;
  WatchHandle StartQueryWatch(const absl::StatusOr<QueryOptions>& query,
                              WatchCallback<key_value::Snapshot> callback) const;
  Future<absl::StatusOr<ReadResult>> StartRead(const Attributes& key,
                                               const ReadOptions& options) const;
  std::shared_ptr<PageCursor> OpenCursor(PageCursor::Kind kind, absl::string_view expression,
                                         const Attributes& values, QueryOptions options) const;

  Client* client_;
  std::string name_;
};

// Returns the future of StreamReader::ReadAsync.
Future<absl::StatusOr<StreamPage>> ReadAsync(StreamReader& reader,
                                             std::chrono::milliseconds wait_max);

}  // namespace ringleader

#endif  // RINGLEADER_CLIENT_INCLUDE_RINGLEADER_TABLE_H_
