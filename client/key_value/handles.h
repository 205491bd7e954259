// Handles reaches the private parts of the public handles, for the library and the key-value
// service. Thread-safe.
#ifndef RINGLEADER_CLIENT_KEY_VALUE_HANDLES_H_
#define RINGLEADER_CLIENT_KEY_VALUE_HANDLES_H_

#include <utility>

#include "client/key_value_runtime.h"
#include "ringleader/bucket.h"

namespace ringleader::key_value {

struct Handles {
  static BucketHandle Bucket(TableHandle table, Runtime& runtime, bool is_ordered) {
    return {std::move(table), runtime, is_ordered};
  }
  // The table is that of a bucket or of locks. Only a RequestClient has a Runtime to open those.
  static client::RequestClient& ClientOf(const TableHandle& table) {
    return static_cast<client::RequestClient&>(*table.client_);
  }
  static client::RequestClient& ClientOf(const BucketHandle& bucket) {
    return ClientOf(bucket.table_);
  }
  static Runtime& RuntimeOf(const BucketHandle& bucket) { return *bucket.runtime_; }
};

}  // namespace ringleader::key_value

#endif  // RINGLEADER_CLIENT_KEY_VALUE_HANDLES_H_
