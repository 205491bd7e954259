// Lua 5.1 hashes at most 32 bytes of a string, so long strings that differ in a few bytes share one
// chain of its string table, and a script that reads many takes quadratic time. The linker
// therefore sends Lua's calls of luaS_newlstr to string_hash.cc, which hashes all bytes of such
// strings.
#ifndef RINGLEADER_GATEWAY_REDIS_SCRIPTS_STRING_HASH_H_
#define RINGLEADER_GATEWAY_REDIS_SCRIPTS_STRING_HASH_H_

namespace ringleader::redis {

// Ends the process unless the library has the memory layout of lua_layout.h.
void CheckLuaLayout();

}  // namespace ringleader::redis

#endif  // RINGLEADER_GATEWAY_REDIS_SCRIPTS_STRING_HASH_H_
