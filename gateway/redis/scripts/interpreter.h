// Runs one script in a Lua 5.1 state of its own, so that nothing passes from one script to the
// next. Only script processes use it.
#ifndef RINGLEADER_GATEWAY_REDIS_SCRIPTS_INTERPRETER_H_
#define RINGLEADER_GATEWAY_REDIS_SCRIPTS_INTERPRETER_H_

#include <functional>
#include <optional>
#include <string>

#include "redis/protocol/request_parser.h"

namespace ringleader::redis {

inline constexpr size_t kLuaBytesMax = 64 << 20;

// Takes a "call" message and returns the command's reply.
using CommandSender = std::function<std::string(const Arguments& message)>;

// Executes a "run" or "compile" message (messages.h), and returns the reply for the client. Returns
// nothing if the script ran out of memory or its reply is too large.
std::optional<std::string> Interpret(const Arguments& message, const CommandSender& send);

}  // namespace ringleader::redis

#endif  // RINGLEADER_GATEWAY_REDIS_SCRIPTS_INTERPRETER_H_
