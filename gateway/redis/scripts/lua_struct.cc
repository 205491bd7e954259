// The library `struct`, which converts between values and the bytes that a format describes.
#include <algorithm>
#include <array>
#include <bit>
#include <lua.hpp>

#include "absl/strings/ascii.h"
#include "gateway/redis/scripts/lua_packing.h"
#include "gateway/redis/scripts/lua_values.h"

namespace ringleader::redis {
namespace {

// StructFormat steps through the fields of the format in the first argument.
class StructFormat {
 public:
  explicit StructFormat(lua_State* lua) : lua_(lua), rest_(luaL_checkstring(lua, 1)) {}

  // Returns false at the end. `offset` is the number of bytes before the next field.
  bool Next(size_t offset) {
    while ((letter = *rest_) != '\0') {
      ++rest_;
      if (letter == '>' || letter == '<') is_big_endian_ = letter == '>';
      if (letter == '!') alignment_ = TakeNumber(8);
      if (!std::has_single_bit(alignment_)) luaL_error(lua_, "the alignment is not a power of 2");
      if (letter == '>' || letter == '<' || letter == '!' || letter == ' ') continue;
      bytes = TakeSize();
      const size_t unit = letter == 'c' || bytes == 0 ? 1 : std::min(bytes, alignment_);
      padding = (unit - (offset & (unit - 1))) & (unit - 1);
      return true;
    }
    return false;
  }

  // Returns the significance of the field's byte at `at`.
  size_t RankOfByte(size_t at) const { return is_big_endian_ ? bytes - 1 - at : at; }

  char letter = 0;
  size_t bytes = 0;
  size_t padding = 0;

 private:
  size_t TakeNumber(size_t otherwise) {
    if (!absl::ascii_isdigit(*rest_)) return otherwise;
    size_t number = 0;
    for (; absl::ascii_isdigit(*rest_); ++rest_) {
      number = 10 * number + (*rest_ - '0');
      if (number > INT32_MAX) luaL_error(lua_, "integral size overflow");
    }
    return number;
  }

  size_t TakeSize() {
    constexpr size_t kIntegerBytesMax = 32;
    if (letter == 'c') return TakeNumber(1);
    if (letter == 'i' || letter == 'I') {
      const size_t size = TakeNumber(4);
      if (size == 0 || size > kIntegerBytesMax)
        luaL_error(lua_, "the integral size is out of range");
      return size;
    }
    const size_t at = absl::string_view("sxbBhHflLTd").find(letter);
    if (at == absl::string_view::npos) luaL_error(lua_, "invalid format option '%c'", letter);
    return "01112248888"[at] - '0';
  }

  lua_State* const lua_;
  const char* rest_;
  bool is_big_endian_ = false;
  size_t alignment_ = 1;
};

uint64_t BitsOfField(char letter, double number) {
  if (letter == 'f') return std::bit_cast<uint32_t>(static_cast<float>(number));
  if (letter == 'd') return std::bit_cast<uint64_t>(number);
  if (number >= 0 && number < 0x1p64) return static_cast<uint64_t>(number);
  return number >= -0x1p63 && number < 0 ? static_cast<int64_t>(number) : 0;
}

double NumberOfField(const StructFormat& field, absl::string_view bytes) {
  uint64_t bits = 0;
  for (size_t at = 0; at < bytes.size(); ++at) {
    if (field.RankOfByte(at) < 8)
      bits |= uint64_t{static_cast<uint8_t>(bytes[at])} << 8 * field.RankOfByte(at);
  }
  if (field.letter == 'f') return std::bit_cast<float>(static_cast<uint32_t>(bits));
  if (field.letter == 'd') return std::bit_cast<double>(bits);
  if (absl::ascii_isupper(field.letter)) return static_cast<double>(bits);
  const size_t unused = 64 - 8 * std::min<size_t>(bytes.size(), 8);
  return static_cast<double>(static_cast<int64_t>(bits << unused) >> unused);
}

int PackStruct(lua_State* lua) {
  StructFormat field(lua);
  lua_pushnil(
      lua);  // keeps a missing argument from being taken from the buffer's part of the stack
  luaL_Buffer buffer;
  luaL_buffinit(lua, &buffer);
  int argument = 2;
  for (size_t offset = 0; field.Next(offset); offset += field.padding + field.bytes) {
    for (size_t left = field.padding + (field.letter == 'x' ? 1 : 0); left > 0; --left)
      luaL_addchar(&buffer, 0);
    if (field.letter == 'c' || field.letter == 's') {
      size_t size = 0;
      const char* const text = luaL_checklstring(lua, argument++, &size);
      if (field.bytes > size) luaL_argerror(lua, argument, "string too short");
      if (field.bytes == 0) field.bytes = size + (field.letter == 's' ? 1 : 0);
      luaL_addlstring(&buffer, text, field.bytes);
    } else if (field.letter != 'x') {
      const uint64_t bits = BitsOfField(field.letter, luaL_checknumber(lua, argument++));
      for (size_t at = 0; at < field.bytes; ++at)
        luaL_addchar(&buffer, field.RankOfByte(at) < 8 ? bits >> 8 * field.RankOfByte(at) : 0);
    }
  }
  luaL_pushresult(&buffer);
  return 1;
}

int UnpackStruct(lua_State* lua) {
  StructFormat field(lua);
  luaL_checkstring(lua, 2);
  const absl::string_view data = TextAt(lua, 2);
  const lua_Integer start = luaL_optinteger(lua, 3, 1);
  luaL_argcheck(lua, start >= 1, 3, "offset must be 1 or greater");
  lua_settop(lua, 2);
  auto offset = static_cast<size_t>(start - 1);
  for (; field.Next(offset); offset += field.bytes) {
    luaL_checkstack(lua, 2, "too many results");
    offset += field.padding;
    if (field.letter == 'c' && field.bytes == 0) {
      if (lua_gettop(lua) == 2 || lua_isnumber(lua, -1) == 0)
        luaL_error(lua, "format 'c0' needs a previous size");
      field.bytes = static_cast<size_t>(lua_tointeger(lua, -1));
      lua_pop(lua, 1);
    } else if (field.letter == 's') {
      const size_t end = data.find('\0', offset);
      if (end == absl::string_view::npos) luaL_error(lua, "unfinished string in data");
      field.bytes = end - offset + 1;
    }
    luaL_argcheck(lua, offset <= data.size() && field.bytes <= data.size() - offset, 2,
                  "data string too short");
    if (field.letter == 'c' || field.letter == 's') {
      lua_pushlstring(lua, data.data() + offset, field.bytes - (field.letter == 's' ? 1 : 0));
    } else if (field.letter != 'x') {
      lua_pushnumber(lua, NumberOfField(field, data.substr(offset, field.bytes)));
    }
  }
  lua_pushinteger(lua, static_cast<lua_Integer>(offset + 1));
  return lua_gettop(lua) - 2;
}

int SizeOfStruct(lua_State* lua) {
  StructFormat field(lua);
  size_t offset = 0;
  for (; field.Next(offset); offset += field.padding + field.bytes)
    luaL_argcheck(lua, field.bytes != 0, 1, "options 'c0' and 's' have undefined sizes");
  lua_pushinteger(lua, static_cast<lua_Integer>(offset));
  return 1;
}

}  // namespace

void OpenStruct(lua_State* lua) {
  static constexpr std::array<luaL_Reg, 4> kFunctions = {
      {{"pack", PackStruct}, {"unpack", UnpackStruct}, {"size", SizeOfStruct}, {}}};
  luaL_register(lua, "struct", kFunctions.data());
  lua_pop(lua, 1);
}

}  // namespace ringleader::redis
