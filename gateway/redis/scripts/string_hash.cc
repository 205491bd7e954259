#include "gateway/redis/scripts/string_hash.h"

#include <cstddef>
#include <cstring>
#include <lua.hpp>
#include <new>

#include "common/base/check.h"
#include "gateway/redis/scripts/lua_layout.h"
#include "model/token.h"

namespace ringleader::redis {
namespace {

// The collector alternates between two whites. An object of the other one is about to be freed.
constexpr uint8_t kLuaWhites = 3;
constexpr size_t kFullyHashedBytesMax = 31;

LuaGlobals& GlobalsOf(lua_State* lua) { return *reinterpret_cast<LuaThread*>(lua)->globals; }

}  // namespace

extern "C" {
void* __real_luaS_newlstr(lua_State* lua, const char* bytes, size_t size);
void luaS_resize(lua_State* lua, int chain_count);
void* luaM_realloc_(lua_State* lua, void* block, size_t old_bytes, size_t new_bytes);

void* __wrap_luaS_newlstr(lua_State* lua, const char* bytes, size_t size) {
  if (size <= kFullyHashedBytesMax) return __real_luaS_newlstr(lua, bytes, size);
  LuaGlobals& globals = GlobalsOf(lua);
  const absl::string_view text(bytes, size);
  const auto hash = static_cast<uint32_t>(model::Xxh64(text, 0));
  const auto white = static_cast<uint8_t>(globals.current_white & kLuaWhites);
  for (InternedString* known = globals.ChainOf(hash); known != nullptr; known = known->next) {
    if (known->hash != hash || absl::string_view(known->bytes(), known->size) != text) continue;
    if ((known->color & (white ^ kLuaWhites)) != 0) known->color ^= kLuaWhites;
    return known;
  }
  void* const block = luaM_realloc_(lua, nullptr, 0, sizeof(InternedString) + size + 1);
  auto* const added =
      new (block) InternedString{globals.ChainOf(hash), LUA_TSTRING, white, 0, hash, size};
  std::memcpy(added->bytes(), bytes, size);
  added->bytes()[size] = '\0';
  globals.ChainOf(hash) = added;
  // The limit on Lua's memory keeps the count far from an overflow.
  if (++globals.strings > static_cast<uint32_t>(globals.chain_count))
    luaS_resize(lua, 2 * globals.chain_count);
  return added;
}
}

void CheckLuaLayout() {
  lua_State* const lua = luaL_newstate();
  const LuaGlobals& globals = GlobalsOf(lua);
  CHECK(globals.allocate == lua_getallocf(lua, nullptr));
  lua_pushstring(lua, "sample");
  const auto* const sample = reinterpret_cast<const InternedString*>(lua_tostring(lua, -1)) - 1;
  CHECK(sample->type == LUA_TSTRING && sample->size == lua_objlen(lua, -1));
  CHECK(sample->color == (globals.current_white & kLuaWhites));
  lua_pushcfunction(lua, [](lua_State* called) {
    CHECK_EQ(WantedResults(called), 3);
    return 0;
  });
  lua_call(lua, 0, 3);
  lua_close(lua);
}

}  // namespace ringleader::redis
