// The Lua libraries `cmsgpack` and `struct`, with the functions that Redis 7.0 offers. Lua leaves
// them by longjmp, so they own nothing that has a destructor. Only script processes use them.
#ifndef RINGLEADER_GATEWAY_REDIS_SCRIPTS_LUA_PACKING_H_
#define RINGLEADER_GATEWAY_REDIS_SCRIPTS_LUA_PACKING_H_

struct lua_State;

namespace ringleader::redis {

// Each sets its global table.
void OpenMessagePack(lua_State* lua);
void OpenStruct(lua_State* lua);

}  // namespace ringleader::redis

#endif  // RINGLEADER_GATEWAY_REDIS_SCRIPTS_LUA_PACKING_H_
