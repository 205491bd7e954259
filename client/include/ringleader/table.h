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

namespace ringleader {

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

 private:
  template <typename T>
  static Found<T> Decode(absl::StatusOr<ReadResult> read) {
    if (!read.ok()) return read.status();
    if (!read->found) return std::optional<T>();
    absl::StatusOr<T> item = FromItem<T>(std::move(read->item));
    if (!item.ok()) return item.status();
    return std::optional<T>(*std::move(item));
  }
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
