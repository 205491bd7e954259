// The words with which a node refuses a request while its replicas are unchecked
// (docs/operations/recovery.md). A router repeats them in its error, whichever node it asked last.
#ifndef RINGLEADER_CLIENT_PROTOCOL_UNCHECKED_H_
#define RINGLEADER_CLIENT_PROTOCOL_UNCHECKED_H_

namespace ringleader::client {

inline constexpr const char* kAwaitsCheck =
    "waits for a coordinator to confirm that its data is current";

}  // namespace ringleader::client

#endif  // RINGLEADER_CLIENT_PROTOCOL_UNCHECKED_H_
