// OpenedTable is the table of a bucket or of locks, with the way to it. The calls of buckets and
// locks are written against it, so the library's handles and the key-value service share them.
//
// It is a copyable value, and is thread-safe. Its runtime must outlive it.
#ifndef RINGLEADER_CLIENT_KEY_VALUE_OPENED_TABLE_H_
#define RINGLEADER_CLIENT_KEY_VALUE_OPENED_TABLE_H_

#include <memory>
#include <string>
#include <utility>

#include "client/calls/bucket_sender.h"
#include "client/key_value/key_value_runtime.h"
#include "ringleader/bucket.h"

namespace ringleader::key_value {

class OpenedTable {
 public:
  using Written = absl::StatusOr<WriteResult>;

  // A Connection outlives its tables, so its `sender` owns nothing.
  OpenedTable(std::shared_ptr<client::BucketSender> sender, Runtime& runtime,
              absl::string_view name, bool is_ordered = false)
      : sender_(std::move(sender)), runtime_(&runtime), name_(name), is_ordered_(is_ordered) {}

  const std::string& name() const { return name_; }
  // Returns whether the table has a sort key.
  bool is_ordered() const { return is_ordered_; }
  Runtime& runtime() const { return *runtime_; }
  client::BucketSender& sender() const { return *sender_; }
  // Returns whether the table had its expiry turned off when it was opened.
  bool lacks_expiry() const { return lacks_expiry_; }
  OpenedTable WithSchema(const model::TableSchema& schema) const {
    OpenedTable opened(sender_, *runtime_, name_, schema.key.sort.has_value());
    opened.lacks_expiry_ = schema.expiry_attribute.empty();
    return opened;
  }

  // No read of these two comes from a client's own cache.
  void Execute(data::v1::Request request, client::ResponseCallback done) const {
    sender_->Execute(std::move(request), std::move(done));
  }
  Future<data::v1::Response> Send(data::v1::Request request) const;
  Future<Written> Write(data::v1::Request request) const;

  // These take the arguments of TableHandle's methods.
  Future<Written> UpdateAsync(const Attributes& key, absl::string_view update,
                              const Attributes& values = {}, WriteOptions options = {}) const;
  Future<Written> RemoveAsync(const Attributes& key, absl::string_view condition = "",
                              const Attributes& values = {}, WriteOptions options = {}) const;

  BucketTransaction NewTransaction() const;

 private:
  std::shared_ptr<client::BucketSender> sender_;
  Runtime* runtime_;
  std::string name_;
  bool is_ordered_;
  bool lacks_expiry_ = false;
};

}  // namespace ringleader::key_value

#endif  // RINGLEADER_CLIENT_KEY_VALUE_OPENED_TABLE_H_
