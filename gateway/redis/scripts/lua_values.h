// Converts between Redis replies and Lua values by the rules of Redis 7.0. Lua leaves these
// functions by longjmp when it runs out of memory, so they own nothing that has a destructor.
#ifndef RINGLEADER_GATEWAY_REDIS_SCRIPTS_LUA_VALUES_H_
#define RINGLEADER_GATEWAY_REDIS_SCRIPTS_LUA_VALUES_H_

#include "absl/strings/string_view.h"
#include "redis/protocol/reply_writer.h"

struct lua_State;

namespace ringleader::redis {

// Returns the string or number at `index`, which stays valid while the value is on the stack.
absl::string_view TextAt(lua_State* lua, int index);

// Consumes one well-formed reply and pushes its value.
void PushReply(lua_State* lua, absl::string_view& reply);

// Pops a value and writes it. `has_booleans` is true if the script has chosen RESP3.
void PopReply(lua_State* lua, bool has_booleans, ReplyWriter& reply, int depth = 0);

}  // namespace ringleader::redis

#endif  // RINGLEADER_GATEWAY_REDIS_SCRIPTS_LUA_VALUES_H_
