// Runs each script in a fresh Lua 5.1 state, so that nothing passes from one script to the next.
// The state is restored from an image (lua_heap.h) that was saved before any script's code ran in
// it. Only script processes use it.
#ifndef RINGLEADER_GATEWAY_REDIS_SCRIPTS_INTERPRETER_H_
#define RINGLEADER_GATEWAY_REDIS_SCRIPTS_INTERPRETER_H_

#include <functional>
#include <memory>
#include <optional>
#include <string>

#include "redis/protocol/request_parser.h"

namespace ringleader::redis {

// Bounds the data that a script can still reach. With garbage it may have twice as much.
inline constexpr size_t kLuaBytesMax = 64 << 20;

// Sends messages to the gateway, of which the last is a "call", and returns the answer.
using Exchange = std::function<Arguments(const std::string& messages)>;

struct ScriptState;

// Interpreter executes the messages of messages.h, one at a time.
class Interpreter {
 public:
  explicit Interpreter(Exchange exchange);
  ~Interpreter();

  // Executes a "run", "compile", "describe" or "failed" message, and returns the messages to send,
  // of which the last is "done". Returns nothing if the script ran out of memory or its reply is
  // too large.
  std::optional<std::string> Interpret(Arguments message);
  // Frees the state of the last script. It must follow each Interpret.
  void Clear();

 private:
  const std::unique_ptr<ScriptState> state_;
};

}  // namespace ringleader::redis

#endif  // RINGLEADER_GATEWAY_REDIS_SCRIPTS_INTERPRETER_H_
