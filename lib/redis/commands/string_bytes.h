// StringBytes reads and changes parts of a string, whether it is flat, in pages or absent. It is
// valid during one command. Thread-compatible.
#ifndef RINGLEADER_REDIS_COMMANDS_STRING_BYTES_H_
#define RINGLEADER_REDIS_COMMANDS_STRING_BYTES_H_

#include <string>

#include "redis/commands/call.h"

namespace ringleader::redis {

class StringBytes {
 public:
  // Both take the position of a key among the arguments.
  static absl::StatusOr<StringBytes> Find(Call& call, size_t at);
  // Creates or lengthens the string to at least `length`, for a change. A flat string moves into
  // pages if it would be longer than `flat_bytes_max`.
  static absl::StatusOr<StringBytes> Grow(Call& call, size_t at, size_t length,
                                          size_t flat_bytes_max);

  bool exists() const { return flat_ != nullptr || paged_ != nullptr; }
  bool is_sparse() const { return paged_ != nullptr && paged_->sparse().has_value(); }
  size_t length() const;
  // Returns those of the bytes that exist.
  std::string Read(Span bytes) const;
  // Works as Bitmap::Visit.
  void Visit(Span bytes, absl::FunctionRef<bool(size_t, absl::string_view)> visit) const;
  // Notes all missing pages of these bytes at once. Visit would need several runs for that.
  void RequirePages(Span bytes) const {
    if (paged_ != nullptr) paged_->RequirePages(bytes);
  }
  // Requires Grow, and bytes within the length.
  void Write(size_t offset, absl::string_view bytes) const;

 private:
  StringBytes(Keyspace& keyspace, std::string* flat, Bitmap* paged)
      : keyspace_(&keyspace), flat_(flat), paged_(paged) {}

  Keyspace* keyspace_;
  std::string* flat_;
  Bitmap* paged_;
};

}  // namespace ringleader::redis

#endif  // RINGLEADER_REDIS_COMMANDS_STRING_BYTES_H_
