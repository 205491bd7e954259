// The values of a bucket as messages of kv.proto, for the gateways and the agent. Pure.
#ifndef RINGLEADER_CLIENT_KEY_VALUE_VALUE_MESSAGES_H_
#define RINGLEADER_CLIENT_KEY_VALUE_VALUE_MESSAGES_H_

#include <cstdint>
#include <optional>
#include <utility>

#include "ringleader/bucket.h"
#include "ringleader/kv/v1/kv.pb.h"

namespace ringleader::key_value {

inline int64_t MillisOfExpiry(const std::optional<ExpiryTime>& expires_at) {
  return expires_at.value_or(ExpiryTime()).time_since_epoch().count();
}

// `Message` is Value or Entry.
template <typename Message>
void SetEntry(BucketEntry entry, Message& message) {
  message.set_value(std::move(entry.value));
  message.set_version(entry.version.number());
  message.set_expires_at_ms(MillisOfExpiry(entry.expires_at));
}

inline void SetValue(std::optional<BucketEntry> entry, kv::v1::Value& value) {
  value.set_found(entry.has_value());
  if (entry.has_value()) SetEntry(*std::move(entry), value);
}

}  // namespace ringleader::key_value

#endif  // RINGLEADER_CLIENT_KEY_VALUE_VALUE_MESSAGES_H_
