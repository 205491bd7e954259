// Lua's private headers are not installed. These are the leading fields of its structures in the
// final release of 5.1. CheckLuaLayout (string_hash.h) compares them with the library.
#ifndef RINGLEADER_GATEWAY_REDIS_SCRIPTS_LUA_LAYOUT_H_
#define RINGLEADER_GATEWAY_REDIS_SCRIPTS_LUA_LAYOUT_H_

#include <cstddef>
#include <cstdint>
#include <lua.hpp>
#include <string_view>

namespace ringleader::redis {

static_assert(std::string_view(LUA_RELEASE) == "Lua 5.1.5");

struct InternedString {
  InternedString* next;
  uint8_t type;
  uint8_t color;
  uint8_t keyword;
  uint32_t hash;
  size_t size;

  char* bytes() { return reinterpret_cast<char*>(this + 1); }
};

struct LuaGlobals {
  InternedString** chains;
  uint32_t strings;
  int chain_count;  // a power of two
  lua_Alloc allocate;
  void* allocator_state;
  uint8_t current_white;

  InternedString*& ChainOf(uint32_t hash) const { return chains[hash & (chain_count - 1)]; }
};

struct LuaFrame {
  void* base;
  void* function;
  void* top;
  const void* instruction;
  int wanted_results;
};

struct LuaThread {
  void* next;
  uint8_t type;
  uint8_t color;
  uint8_t status;
  void* top;
  void* base;
  LuaGlobals* globals;
  LuaFrame* frame;
};

// Returns how many results the caller of the running C function takes, or LUA_MULTRET.
inline int WantedResults(lua_State* lua) {
  return reinterpret_cast<LuaThread*>(lua)->frame->wanted_results;
}

}  // namespace ringleader::redis

#endif  // RINGLEADER_GATEWAY_REDIS_SCRIPTS_LUA_LAYOUT_H_
