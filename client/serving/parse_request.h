// Reads a message that anybody may have sent. What is read here is put into other messages and sent
// on, or kept: it may be nested by half of what Protocol Buffers allow, so that it can be read
// there as well. Unknown fields count, and come along.
#ifndef RINGLEADER_CLIENT_SERVING_PARSE_REQUEST_H_
#define RINGLEADER_CLIENT_SERVING_PARSE_REQUEST_H_

#include <google/protobuf/io/coded_stream.h>
#include <google/protobuf/message_lite.h>

#include <cstdint>
#include <string>

namespace ringleader::serving {

inline constexpr int kRequestLevelsMax = 50;  // ours have 5; the library reads 100

// False: it is malformed, or nested more deeply.
inline bool ParseRequest(const std::string& bytes, google::protobuf::MessageLite* request) {
  google::protobuf::io::CodedInputStream input(reinterpret_cast<const uint8_t*>(bytes.data()),
                                               static_cast<int>(bytes.size()));
  input.SetRecursionLimit(kRequestLevelsMax);
  return request->ParseFromCodedStream(&input) && input.ConsumedEntireMessage();
}

}  // namespace ringleader::serving

#endif  // RINGLEADER_CLIENT_SERVING_PARSE_REQUEST_H_
