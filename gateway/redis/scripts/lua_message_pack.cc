// The library `cmsgpack`. The format is that of https://msgpack.org, without extension types.
#include <array>
#include <bit>
#include <cmath>
#include <lua.hpp>
#include <string>

#include "gateway/redis/scripts/interpreter.h"
#include "gateway/redis/scripts/lua_packing.h"
#include "gateway/redis/scripts/lua_values.h"
#include "redis/collections/page.h"

namespace ringleader::redis {
namespace {

constexpr int kPackedDepthMax = 16;  // deeper tables become nil, which also ends cycles
constexpr int kUnpackedDepthMax = 200;

void PackTagged(int tag, uint64_t number, size_t bytes, std::string& packed) {
  packed.push_back(static_cast<char>(tag));
  PutBigEndian(number, bytes, packed);
}

// `wide_tag` is that of the form with two bytes. The next tag has four.
void PackLength(size_t length, int short_tag, size_t short_limit, int wide_tag,
                std::string& packed) {
  if (length < short_limit) return PackTagged(short_tag + static_cast<int>(length), 0, 0, packed);
  PackTagged(wide_tag + (length > UINT16_MAX ? 1 : 0), length, length > UINT16_MAX ? 4 : 2, packed);
}

void PackNumber(double number, std::string& packed) {
  if (number != std::trunc(number) || number < -0x1p63 || number >= 0x1p63) {
    const auto narrow = static_cast<float>(number);
    return narrow == number ? PackTagged(0xca, std::bit_cast<uint32_t>(narrow), 4, packed)
                            : PackTagged(0xcb, std::bit_cast<uint64_t>(number), 8, packed);
  }
  const auto integer = static_cast<int64_t>(number);
  if (integer >= -32 && integer < 128) return packed.push_back(static_cast<char>(integer));
  const uint64_t magnitude = integer < 0 ? ~static_cast<uint64_t>(integer) << 1 : integer;
  const int power = magnitude > UINT32_MAX   ? 3
                    : magnitude > UINT16_MAX ? 2
                    : magnitude > UINT8_MAX  ? 1
                                             : 0;
  PackTagged((integer < 0 ? 0xd0 : 0xcc) + power, integer, size_t{1} << power, packed);
}

void PackTop(lua_State* lua, int depth, std::string& packed);

// A table whose keys are exactly 1 to n is an array.
void PackTable(lua_State* lua, int depth, std::string& packed) {
  size_t count = 0;
  double highest = 0;
  for (lua_pushnil(lua); lua_next(lua, -2) != 0; lua_pop(lua, 1), ++count) {
    const double key = lua_type(lua, -2) == LUA_TNUMBER ? lua_tonumber(lua, -2) : 0;
    highest = key >= 1 && key == std::trunc(key) ? std::max(highest, key) : INFINITY;
  }
  if (highest == static_cast<double>(count)) {
    PackLength(count, 0x90, 16, 0xdc, packed);
    for (size_t number = 1; number <= count; ++number) {
      lua_rawgeti(lua, -1, static_cast<int>(number));
      PackTop(lua, depth + 1, packed);
    }
    return;
  }
  PackLength(count, 0x80, 16, 0xde, packed);
  for (lua_pushnil(lua); lua_next(lua, -2) != 0;) {
    lua_pushvalue(lua, -2);
    PackTop(lua, depth + 1, packed);
    PackTop(lua, depth + 1, packed);
  }
}

// Pops the value.
void PackTop(lua_State* lua, int depth, std::string& packed) {
  luaL_checkstack(lua, 4, "the value is nested too deeply");
  if (packed.size() > kLuaBytesMax) luaL_error(lua, "the packed value is too large");
  const int type = lua_type(lua, -1);
  if (type == LUA_TSTRING) {
    const absl::string_view text = TextAt(lua, -1);
    text.size() >= 32 && text.size() <= UINT8_MAX ? PackTagged(0xd9, text.size(), 1, packed)
                                                  : PackLength(text.size(), 0xa0, 32, 0xda, packed);
    packed.append(text.data(), text.size());
  } else if (type == LUA_TNUMBER) {
    PackNumber(lua_tonumber(lua, -1), packed);
  } else if (type == LUA_TTABLE && depth < kPackedDepthMax) {
    PackTable(lua, depth, packed);
  } else {
    PackTagged(type == LUA_TBOOLEAN ? 0xc2 + lua_toboolean(lua, -1) : 0xc0, 0, 0, packed);
  }
  lua_pop(lua, 1);
}

int PackMessages(lua_State* lua) {
  static auto* const kPacked = new std::string;  // no Lua code runs while it is in use
  kPacked->clear();
  const int count = lua_gettop(lua);
  if (count == 0) return luaL_argerror(lua, 0, "MessagePack pack needs input.");
  for (int index = 1; index <= count; ++index) {
    lua_pushvalue(lua, index);
    PackTop(lua, 0, *kPacked);
  }
  lua_pushlstring(lua, kPacked->data(), kPacked->size());
  std::string().swap(*kPacked);
  return 1;
}

absl::string_view TakePacked(lua_State* lua, Decoder& input, uint64_t bytes) {
  const absl::string_view taken = input.Bytes(bytes);
  if (!input.ok()) luaL_error(lua, "Missing bytes in input.");
  return taken;
}

void PushUnpacked(lua_State* lua, Decoder& input, int depth);

void PushUnpackedTable(lua_State* lua, Decoder& input, uint64_t count, bool is_map, int depth) {
  lua_newtable(lua);
  for (uint64_t number = 1; number <= count; ++number) {
    is_map ? PushUnpacked(lua, input, depth + 1) : lua_pushnumber(lua, static_cast<double>(number));
    PushUnpacked(lua, input, depth + 1);
    lua_rawset(lua, -3);
  }
}

void PushUnpacked(lua_State* lua, Decoder& input, int depth) {
  luaL_checkstack(lua, 4,
                  "too many return values at once; use unpack_one or unpack_limit instead.");
  if (depth > kUnpackedDepthMax) luaL_error(lua, "the input is nested too deeply");
  const auto number = [&](int bytes) { return LoadBigEndian(TakePacked(lua, input, bytes)); };
  const auto tag = static_cast<int>(number(1));
  if (tag < 0x80 || tag >= 0xe0) return lua_pushnumber(lua, static_cast<int8_t>(tag));
  if (tag < 0xa0) return PushUnpackedTable(lua, input, tag & 0xf, tag < 0x90, depth);
  if (tag >= 0xdc) return PushUnpackedTable(lua, input, number(2 << (tag & 1)), tag >= 0xde, depth);
  if (tag < 0xc0 || tag >= 0xd9 || (tag >= 0xc4 && tag <= 0xc6)) {
    const absl::string_view text = TakePacked(
        lua, input, tag < 0xc0 ? tag & 0x1f : number(1 << (tag - (tag >= 0xd9 ? 0xd9 : 0xc4))));
    return lua_pushlstring(lua, text.data(), text.size());
  }
  if (tag == 0xc0) return lua_pushnil(lua);
  if (tag == 0xc2 || tag == 0xc3) return lua_pushboolean(lua, tag & 1);
  if (tag == 0xca)
    return lua_pushnumber(lua, std::bit_cast<float>(static_cast<uint32_t>(number(4))));
  if (tag == 0xcb) return lua_pushnumber(lua, std::bit_cast<double>(number(8)));
  if (tag < 0xcc || tag > 0xd3) luaL_error(lua, "Bad data format in input.");
  const int bytes = 1 << (tag & 3);
  const uint64_t bits = number(bytes);
  const int unused = 64 - 8 * bytes;
  lua_pushnumber(lua, tag < 0xd0
                          ? static_cast<double>(bits)
                          : static_cast<double>(static_cast<int64_t>(bits << unused) >> unused));
}

// With `reports_offset`, the first result is where the next value begins, or -1 at the end.
int UnpackUpTo(lua_State* lua, lua_Integer count_max, lua_Integer offset, bool reports_offset) {
  luaL_checkstring(lua, 1);
  const absl::string_view text = TextAt(lua, 1);
  if (count_max < 0 || offset < 0 || static_cast<size_t>(offset) > text.size())
    return luaL_error(lua, "Invalid request to unpack: the offset or the limit is out of range.");
  lua_settop(lua, 1);
  Decoder input(text.substr(offset));
  int count = 0;
  for (; input.remaining() > 0 && count < count_max; ++count) PushUnpacked(lua, input, 0);
  if (!reports_offset) return count;
  lua_pushinteger(
      lua, input.remaining() == 0 ? -1 : static_cast<lua_Integer>(text.size() - input.remaining()));
  lua_insert(lua, 2);
  return count + 1;
}

int UnpackAll(lua_State* lua) { return UnpackUpTo(lua, INT32_MAX, 0, false); }
int UnpackOne(lua_State* lua) { return UnpackUpTo(lua, 1, luaL_optinteger(lua, 2, 0), true); }

int UnpackSome(lua_State* lua) {
  return UnpackUpTo(lua, luaL_checkinteger(lua, 2), luaL_optinteger(lua, 3, 0), true);
}

}  // namespace

void OpenMessagePack(lua_State* lua) {
  static constexpr std::array<luaL_Reg, 5> kFunctions = {{{"pack", PackMessages},
                                                          {"unpack", UnpackAll},
                                                          {"unpack_one", UnpackOne},
                                                          {"unpack_limit", UnpackSome},
                                                          {}}};
  luaL_register(lua, "cmsgpack", kFunctions.data());
  lua_pop(lua, 1);
}

}  // namespace ringleader::redis
