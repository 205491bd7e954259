#include "redis/commands/string_bytes.h"

#include <algorithm>
#include <utility>

#include "absl/strings/str_cat.h"

namespace ringleader::redis {

absl::StatusOr<StringBytes> StringBytes::Find(Call& call, size_t at) {
  if (Bitmap* const bitmap = call.FindBitmap(at))
    return StringBytes(call.keyspace, nullptr, bitmap);
  ASSIGN_OR_RETURN(std::string* const text, call.FindString(at));
  return StringBytes(call.keyspace, text, nullptr);
}

absl::StatusOr<StringBytes> StringBytes::Grow(Call& call, size_t at, size_t length,
                                              size_t flat_bytes_max) {
  Keyspace& keyspace = call.keyspace;
  ASSIGN_OR_RETURN(StringBytes bytes, Find(call, at));
  if (length > kSparseBytesMax)
    return Refusal("string exceeds maximum allowed size (proto-max-bulk-len)");
  length = std::max(length, bytes.length());
  if (bytes.paged_ == nullptr) {
    ASSIGN_OR_RETURN(bytes.flat_, call.EditString(at));
    if (length <= flat_bytes_max) {
      keyspace.Charge(length - bytes.flat_->size());
      bytes.flat_->resize(length);
      return bytes;
    }
    Bitmap paged;
    paged.AllowGaps();
    paged.Write(0, *bytes.flat_);
    ASSIGN_OR_RETURN(Value* const value, call.Find(at));
    bytes = {keyspace, nullptr, &value->data.emplace<Bitmap>(std::move(paged))};
  }
  call.MarkChanged(at);
  if (bytes.length() < length) {
    bytes.paged_->AllowGaps();
    bytes.Write(length, "");
  }
  if (keyspace.has_missing()) return absl::UnavailableError("ERR pages have not been read");
  return bytes;
}

size_t StringBytes::length() const {
  return paged_ != nullptr ? paged_->length() : flat_ != nullptr ? flat_->size() : 0;
}

std::string StringBytes::Read(Span bytes) const {
  bytes.end = std::min(bytes.end, length());
  if (bytes.size() == 0) return "";
  if (flat_ != nullptr) return flat_->substr(bytes.begin, bytes.size());
  std::optional<std::string> text = paged_->Read(bytes);
  return text.has_value() ? *std::move(text) : std::string(bytes.size(), '\0');
}

void StringBytes::Visit(Span bytes,
                        absl::FunctionRef<bool(size_t, absl::string_view)> visit) const {
  if (paged_ != nullptr) return paged_->Visit(bytes, visit);
  if (bytes.size() > 0 && bytes.begin < length())
    visit(bytes.begin, absl::string_view(*flat_).substr(bytes.begin, bytes.size()));
}

void StringBytes::Write(size_t offset, absl::string_view bytes) const {
  if (flat_ != nullptr) {
    flat_->replace(offset, bytes.size(), bytes.data(), bytes.size());
    return;
  }
  const size_t before = paged_->trees()[0].bytes();
  paged_->Write(offset, bytes);
  keyspace_->Charge(paged_->trees()[0].bytes() - before);
}

}  // namespace ringleader::redis
