#include "gateway/redis/scripts/interpreter.h"

#include <cstdlib>
#include <lua.hpp>

#include "absl/strings/match.h"
#include "absl/strings/str_cat.h"
#include "common/base/check.h"
#include "gateway/redis/scripts/lua_packing.h"
#include "gateway/redis/scripts/lua_values.h"
#include "gateway/redis/scripts/messages.h"
#include "gateway/redis/scripts/script_name.h"
#include "redis/protocol/numbers.h"

extern "C" {
int luaopen_cjson(lua_State* lua);
int luaopen_bit(lua_State* lua);
}

namespace ringleader::redis {
namespace {

// Builds the table `redis`, removes the functions that reach files or load bytecode, and returns
// the handler for the script's errors.
constexpr absl::string_view kPrelude = R"lua(
local send, sha1hex, setresp, note_line = ...
local error, type, tostring, loadtext, byte = error, type, tostring, loadstring, string.byte
local function nothing() end
local function refuse() error('Attempt to modify a readonly table', 2) end
local functions = {
  pcall = send, sha1hex = sha1hex, setresp = setresp, log = nothing, set_repl = nothing,
  LOG_DEBUG = 0, LOG_VERBOSE = 1, LOG_NOTICE = 2, LOG_WARNING = 3,
  REPL_NONE = 0, REPL_AOF = 1, REPL_SLAVE = 2, REPL_REPLICA = 2, REPL_ALL = 3,
  REDIS_VERSION = '7.0.0', REDIS_VERSION_NUM = 0x070000,
  replicate_commands = function() return true end,
  status_reply = function(text) return {ok = text} end,
  error_reply = function(text)
    text = text:gsub('^%-', '')
    return {err = text:find(' ') and text or 'ERR ' .. text}
  end,
  call = function(...)
    local reply = send(...)
    if type(reply) == 'table' and reply.err then error(reply) end
    return reply
  end,
}
redis = setmetatable({}, {__index = functions, __newindex = refuse, __metatable = false})
function loadstring(text, name)
  if byte(text) == 27 then return nil, 'bytecode is not allowed' end
  return loadtext(text, name)
end
local protected = pcall
local function unwrap(ok, ...)
  local first = ...
  if not ok and type(first) == 'table' and first.err then return false, first.err end
  return ok, ...
end
function pcall(...) return unwrap(protected(...)) end
load, loadfile, dofile, print, newproxy, getfenv, setfenv = nil
setmetatable(_G, {
  __index = function(_, name)
    error("Script attempted to access nonexistent global variable '" .. tostring(name) .. "'", 2)
  end,
  __newindex = refuse,
})
return function(failure)
  note_line()
  if type(failure) == 'table' and type(failure.err) == 'string' then return failure.err end
  return 'ERR ' .. tostring(failure)
end
)lua";

// Owns every C++ object of one script, because Lua's errors skip destructors on the stack.
struct ScriptState {
  const Arguments& message;
  const CommandSender& send;
  std::string source;
  size_t lua_bytes = 0;
  int protocol = 2;
  int failed_line = 1;
  Arguments call = {};
  std::string scratch = {};
  std::string output = {};
  ReplyWriter reply{output, message[1] == "3" ? 3 : 2};
};

ScriptState& StateOf(lua_State* lua) {
  void* state = nullptr;
  lua_getallocf(lua, &state);
  return *static_cast<ScriptState*>(state);
}

void* AllocateForLua(void* state, void* block, size_t old_bytes, size_t new_bytes) {
  size_t& total = static_cast<ScriptState*>(state)->lua_bytes;
  if (new_bytes > old_bytes && new_bytes - old_bytes > kLuaBytesMax - total) return nullptr;
  total = total - old_bytes + new_bytes;
  if (new_bytes > 0) return std::realloc(block, new_bytes);
  std::free(block);
  return nullptr;
}

std::string ReplyToCall(lua_State* lua, ScriptState& state) {
  if (lua_gettop(lua) == 0)
    return "-ERR Please specify at least one argument for this redis lib call\r\n";
  state.call = {kCallMessage, absl::StrCat(state.protocol)};
  size_t bytes = 0;
  for (int index = 1; index <= lua_gettop(lua); ++index) {
    if (lua_isstring(lua, index) == 0)
      return "-ERR Lua redis lib command arguments must be strings or integers\r\n";
    state.call.push_back(lua_type(lua, index) == LUA_TNUMBER
                             ? FormatDouble(lua_tonumber(lua, index))
                             : std::string(TextAt(lua, index)));
    bytes += state.call.back().size();
    if (bytes > kReplyBytesMax) return "-ERR the command's arguments are too large\r\n";
  }
  return state.send(state.call);
}

int SendCommand(lua_State* lua) {
  ScriptState& state = StateOf(lua);
  state.scratch = ReplyToCall(lua, state);
  lua_settop(lua, 0);  // the arguments may have filled the stack
  absl::string_view reply = state.scratch;
  PushReply(lua, reply);
  return 1;
}

int Sha1OfText(lua_State* lua) {
  luaL_checkstring(lua, 1);
  StateOf(lua).scratch = ScriptName(TextAt(lua, 1));
  lua_pushstring(lua, StateOf(lua).scratch.c_str());
  return 1;
}

int SetProtocol(lua_State* lua) {
  const lua_Integer protocol = luaL_checkinteger(lua, 1);
  if (protocol != 2 && protocol != 3) return luaL_error(lua, "RESP version must be 2 or 3.");
  StateOf(lua).protocol = static_cast<int>(protocol);
  return 0;
}

int NoteFailedLine(lua_State* lua) {
  lua_Debug frame;
  for (int level = 0; lua_getstack(lua, level, &frame) != 0; ++level) {
    lua_getinfo(lua, "Sl", &frame);
    if (absl::string_view(frame.source) != "@user_script") continue;
    StateOf(lua).failed_line = frame.currentline;
    break;
  }
  return 0;
}

// Returns the prelude as bytecode, which loads faster than its text.
const std::string& CompiledPrelude() {
  static const auto* const kCompiled = [] {
    auto* const compiled = new std::string;
    lua_State* const lua = luaL_newstate();
    CHECK_EQ(luaL_loadbuffer(lua, kPrelude.data(), kPrelude.size(), "=redis"), 0);
    const lua_Writer append = [](lua_State*, const void* bytes, size_t size, void* to) {
      static_cast<std::string*>(to)->append(static_cast<const char*>(bytes), size);
      return 0;
    };
    lua_dump(lua, append, compiled);
    lua_close(lua);
    return compiled;
  }();
  return *kCompiled;
}

void SetGlobalList(lua_State* lua, const char* name, const Arguments& texts, size_t begin,
                   size_t end) {
  lua_newtable(lua);
  for (size_t at = begin; at < end; ++at) {
    lua_pushlstring(lua, texts[at].data(), texts[at].size());
    lua_rawseti(lua, -2, static_cast<int>(at - begin + 1));
  }
  lua_setglobal(lua, name);
}

// Pushes the error handler.
void PrepareGlobals(lua_State* lua, const Arguments& message) {
  for (const lua_CFunction open :
       {luaopen_base, luaopen_table, luaopen_string, luaopen_math, luaopen_bit, luaopen_cjson}) {
    lua_pushcfunction(lua, open);
    lua_call(lua, 0, 1);
    open == luaopen_cjson ? lua_setglobal(lua, "cjson") : lua_pop(lua, 1);
  }
  OpenMessagePack(lua);
  OpenStruct(lua);
  const size_t keys_end = 4 + static_cast<size_t>(ParseInteger(message[3]).value_or(0));
  SetGlobalList(lua, "KEYS", message, 4, keys_end);
  SetGlobalList(lua, "ARGV", message, keys_end, message.size());
  if (luaL_loadbuffer(lua, CompiledPrelude().data(), CompiledPrelude().size(), "=redis") != 0)
    lua_error(lua);
  for (const lua_CFunction function : {SendCommand, Sha1OfText, SetProtocol, NoteFailedLine})
    lua_pushcfunction(lua, function);
  lua_call(lua, 4, 1);
}

int RunProtected(lua_State* lua) {
  ScriptState& state = StateOf(lua);
  if (luaL_loadbuffer(lua, state.source.data(), state.source.size(), "@user_script") != 0) {
    state.reply.Error(absl::StrCat("ERR Error compiling script (new function): ", TextAt(lua, -1)));
    return 0;
  }
  if (state.message[0] == kCompileMessage) return 0;
  PrepareGlobals(lua, state.message);
  lua_insert(lua, -2);
  const int result = lua_pcall(lua, 0, 1, -2);
  if (result == LUA_ERRRUN) {
    state.reply.Error(absl::StrCat(TextAt(lua, -1), " script: ", ScriptName(state.message[2]),
                                   ", on @user_script:", state.failed_line, "."));
    return 0;
  }
  if (result != 0) return lua_error(lua);
  PopReply(lua, state.protocol == 3, state.reply);
  return 0;
}

}  // namespace

std::optional<std::string> Interpret(const Arguments& message, const CommandSender& send) {
  ScriptState state{message, send, message[message[0] == kCompileMessage ? 1 : 2]};
  if (absl::StartsWith(state.source, "\x1b")) return "-ERR bytecode is not allowed\r\n";
  if (absl::StartsWith(state.source, "#!")) state.source.insert(0, "--");
  lua_State* const lua = lua_newstate(AllocateForLua, &state);
  CHECK(lua != nullptr);
  const bool has_ended = lua_cpcall(lua, RunProtected, nullptr) == 0;
  lua_close(lua);
  if (!has_ended || state.reply.has_overflowed()) return std::nullopt;
  return std::move(state.output);
}

}  // namespace ringleader::redis
