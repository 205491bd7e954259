// What a request must be to share a stream with others: a frame that can't be read ends the stream,
// and with it everybody's requests.
#ifndef RINGLEADER_CLIENT_ROUTING_REQUEST_CHECK_H_
#define RINGLEADER_CLIENT_ROUTING_REQUEST_CHECK_H_

#include <cstdint>

#include "absl/status/status.h"
#include "ringleader/data/v1/data.pb.h"

namespace ringleader::client {

// Ten items of the largest size. Well below what a node takes of a frame (DataServerOptions).
inline constexpr uint64_t kRequestBytesMax = 4 << 20;
// A transaction's 4 MB count its items only, and by DynamoDB's rules.
inline constexpr uint64_t kTransactionRequestBytesMax = 14 << 20;

// InvalidArgument: too large, a malformed transaction, or a text that is not UTF-8.
absl::Status CheckSendable(const data::v1::Request& request);

}  // namespace ringleader::client

#endif  // RINGLEADER_CLIENT_ROUTING_REQUEST_CHECK_H_
