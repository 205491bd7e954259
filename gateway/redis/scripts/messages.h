// The messages between the gateway and its script processes. Both run the same program, so the
// format has no version. A message is a RESP array of bulk strings whose first names its kind.
#ifndef RINGLEADER_GATEWAY_REDIS_SCRIPTS_MESSAGES_H_
#define RINGLEADER_GATEWAY_REDIS_SCRIPTS_MESSAGES_H_

#include <string>

#include "redis/protocol/reply_writer.h"
#include "redis/protocol/request_parser.h"

namespace ringleader::redis {

// A script process has this as its name, and its socket as its standard input.
inline constexpr const char* kScriptProcessName = "ring-coordinator-lua";

// To the process. "run" is followed by the client's protocol, the script or library, the name of a
// function or nothing, the number of keys, the keys and the other arguments. "compile" is followed
// by a script, and "describe" by a library. "reply" answers a call.
inline constexpr const char* kRunMessage = "run";
inline constexpr const char* kCompileMessage = "compile";
inline constexpr const char* kDescribeMessage = "describe";
inline constexpr const char* kReplyMessage = "reply";
// To the gateway. "call" is followed by the script's protocol and a command. "done" is followed by
// the reply for the client, which is empty if a script has compiled. A library is described by an
// array with the name, the description and the flags of each function.
inline constexpr const char* kCallMessage = "call";
inline constexpr const char* kDoneMessage = "done";
// A script does not wait for a command whose reply it discards, if an error would end the script.
// It sends a "post", which has the script's line and then continues as a call, together with its
// next "call" or "done". If a posted command fails, the gateway ignores the messages up to that
// one, and answers "failed" with the line and the error. The process then sends another "done".
inline constexpr const char* kPostMessage = "post";
inline constexpr const char* kFailedMessage = "failed";
inline constexpr int kPostsMax = 32;  // in a row
// A call with this protocol only asks whether the caller has the rights for the command.
inline constexpr int kCheckOnly = 0;

inline constexpr size_t kScriptMessageBytesMax = 2 * kReplyBytesMax;

inline std::string EncodeMessage(const Arguments& message) {
  std::string bytes;
  ReplyWriter(bytes, 2).Array(message.size());
  for (const std::string& part : message) ReplyWriter(bytes, 2).Bulk(part);
  return bytes;
}

}  // namespace ringleader::redis

#endif  // RINGLEADER_GATEWAY_REDIS_SCRIPTS_MESSAGES_H_
