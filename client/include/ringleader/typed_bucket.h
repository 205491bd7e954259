// TypedBucket stores objects in a bucket, as JSON or by another codec (docs/key-value.md).
//
//   struct Product { std::string name; int price = 0; };
//   RINGLEADER_ITEM(Product, name, price);
//
//   ringleader::TypedBucket<Product> products(*client->OpenBucket("catalog"));
//   absl::Status put = products.Put("p/17", {"lamp", 30});
//
// Each method is that of BucketHandle. For the other calls, use `bytes()` and the codec. A value
// that the codec cannot read is kValidation. A copyable value; thread-safe.
#ifndef RINGLEADER_CLIENT_INCLUDE_RINGLEADER_TYPED_BUCKET_H_
#define RINGLEADER_CLIENT_INCLUDE_RINGLEADER_TYPED_BUCKET_H_

#include <chrono>
#include <map>
#include <optional>
#include <string>
#include <utility>

#include "model/json.h"
#include "ringleader/bucket.h"

namespace ringleader {

// Stores a struct of RINGLEADER_ITEM as a JSON object. Any codec has these two functions.
template <typename T>
struct JsonCodec {
  static absl::StatusOr<std::string> Encode(const T& object) {
    const absl::StatusOr<Item> item = ToItem(object);
    std::string json;
    const absl::Status written = item.ok() ? model::AppendPlainJson(*item, &json) : item.status();
    if (!written.ok()) return written;
    return json;
  }
  static absl::StatusOr<T> Decode(absl::string_view json) {
    absl::StatusOr<Item> item = model::ItemFromPlainJson(json);
    if (!item.ok()) return item.status();
    return FromItem<T>(*std::move(item));
  }
};

template <typename T, typename Codec = JsonCodec<T>>
class TypedBucket {
 public:
  struct Entry {
    T value;
    ReadVersion version;
    std::optional<ExpiryTime> expires_at;
  };

  explicit TypedBucket(BucketHandle bucket) : bucket_(std::move(bucket)) {}

  const BucketHandle& bytes() const { return bucket_; }

  absl::StatusOr<std::optional<Entry>> Get(absl::string_view key) const {
    const BucketHandle::Found found = bucket_.Get(key);
    if (!found.ok()) return found.status();
    if (!found->has_value()) return std::optional<Entry>();
    absl::StatusOr<T> value = Decode(key, (*found)->value);
    if (!value.ok()) return value.status();
    return std::optional(Entry{*std::move(value), (*found)->version, (*found)->expires_at});
  }

  absl::Status Put(absl::string_view key, const T& value,
                   const BucketPutOptions& options = {}) const {
    const absl::StatusOr<std::string> encoded = Named(key, Codec::Encode(value));
    return encoded.ok() ? bucket_.Put(key, *encoded, options) : encoded.status();
  }

  using Updated = absl::StatusOr<std::optional<T>>;
  Updated Update(absl::string_view key, const std::function<Updated(std::optional<T>)>& change,
                 std::chrono::milliseconds ttl = {}) const {
    Updated result;
    const auto change_bytes = [&](const std::optional<std::string>& old) -> BucketHandle::Updated {
      result = std::optional<T>();
      if (old.has_value()) result = Decode(key, *old);
      if (result.ok()) result = change(*std::move(result));
      if (!result.ok()) return result.status();
      if (!result->has_value()) return std::optional<std::string>();
      return Named(key, Codec::Encode(**result));
    };
    const absl::Status status = bucket_.Update(key, change_bytes, ttl).status();
    if (!status.ok()) return status;
    return result;
  }

  absl::StatusOr<std::map<std::string, T>> Entries(absl::string_view prefix = "") const {
    const absl::StatusOr<BucketEntries> entries = bucket_.Entries(prefix);
    if (!entries.ok()) return entries.status();
    std::map<std::string, T> objects;
    for (const auto& [key, encoded] : entries->values) {
      absl::StatusOr<T> value = Decode(key, encoded);
      if (!value.ok()) return value.status();
      objects.emplace_hint(objects.end(), key, *std::move(value));
    }
    return objects;
  }

  // Decodes a value of a page, a watch or a feed. `key` is for the error.
  absl::StatusOr<T> Decode(absl::string_view key, absl::string_view encoded) const {
    return Named(key, Codec::Decode(encoded));
  }

 private:
  template <typename Result>
  absl::StatusOr<Result> Named(absl::string_view key, absl::StatusOr<Result> result) const {
    if (result.ok()) return result;
    return MakeError(ErrorKind::kValidation,
                     "bucket " + bucket_.name() + ": the codec refuses the value of the key " +
                         std::string(key) + ": " + std::string(result.status().message()));
  }

  BucketHandle bucket_;
};

}  // namespace ringleader

#endif  // RINGLEADER_CLIENT_INCLUDE_RINGLEADER_TYPED_BUCKET_H_
