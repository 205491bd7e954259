// The Lua code that prepares the state of scripts. It builds the table `redis`, and removes the
// functions that reach files or load bytecode. It returns the handler for a script's errors, and a
// function that loads a library and then calls or describes its functions.
#ifndef RINGLEADER_GATEWAY_REDIS_SCRIPTS_PRELUDE_H_
#define RINGLEADER_GATEWAY_REDIS_SCRIPTS_PRELUDE_H_

#include "absl/strings/string_view.h"

namespace ringleader::redis {

inline constexpr absl::string_view kPrelude = R"lua(
local send, sha1hex, setresp, note_line, check, call = ...
local error, type, tostring, loadtext, byte = error, type, tostring, loadstring, string.byte
local function nothing() end
local function refuse() error('Attempt to modify a readonly table', 2) end
local functions = {
  call = call, pcall = send, sha1hex = sha1hex, setresp = setresp,
  log = nothing, set_repl = nothing,
  LOG_DEBUG = 0, LOG_VERBOSE = 1, LOG_NOTICE = 2, LOG_WARNING = 3,
  REPL_NONE = 0, REPL_AOF = 1, REPL_SLAVE = 2, REPL_REPLICA = 2, REPL_ALL = 3,
  REDIS_VERSION = '7.4.0', REDIS_VERSION_NUM = 0x070400,
  debug = nothing, breakpoint = function() return false end,
  acl_check_cmd = function(...)
    local reply = check(...)
    if type(reply) == 'table' then error(reply) end
    return reply == 1
  end,
  replicate_commands = function() return true end,
  status_reply = function(text) return {ok = text} end,
  error_reply = function(text)
    text = text:gsub('^%-', '')
    return {err = text:find(' ') and text or 'ERR ' .. text}
  end,
}
redis = setmetatable({}, {__index = functions, __newindex = refuse, __metatable = false})
server = redis  -- Valkey's name
function loadstring(text, name)
  if byte(text) == 27 then return nil, 'bytecode is not allowed' end
  return loadtext(text, name)
end
function load(read, name)
  local pieces = {}
  for piece in read do
    if piece == '' then break end
    pieces[#pieces + 1] = piece
  end
  return loadstring(table.concat(pieces), name)
end
local proxy, all_pairs = redis, pairs
function pairs(each) return all_pairs(each == proxy and functions or each) end
local protected = pcall
local function unwrap(ok, ...)
  local first = ...
  if not ok and type(first) == 'table' and first.err then return false, first.err end
  return ok, ...
end
function pcall(...) return unwrap(protected(...)) end
loadfile, dofile, print, newproxy, getfenv, setfenv = nil
setmetatable(_G, {
  __index = function(_, name)
    error("Script attempted to access nonexistent global variable '" .. tostring(name) .. "'", 2)
  end,
  __newindex = refuse,
})
local function run_library(library, wanted, keys, arguments)
  local callbacks, described = {}, {}
  local known = {['no-writes'] = 1, ['allow-oom'] = 1, ['allow-stale'] = 1, ['no-cluster'] = 1,
                 ['allow-cross-slot-keys'] = 1}
  local function demand(holds, text) if not holds then error({err = 'ERR ' .. text}) end end
  function functions.register_function(first, callback)
    local given = type(first) == 'table' and first or {function_name = first, callback = callback}
    local name, flags = given.function_name, given.flags or {}
    demand(type(name) == 'string', 'redis.register_function must get a function name argument')
    demand(type(given.callback) == 'function', 'redis.register_function must get a callback')
    demand(not callbacks[name], 'Function already exists in the library')
    for _, flag in ipairs(flags) do demand(known[flag], 'unknown flag given') end
    callbacks[name] = given.callback
    for _, text in ipairs({name, tostring(given.description or ''), table.concat(flags, ',')}) do
      described[#described + 1] = text
    end
  end
  functions.call, functions.pcall = nil
  library()
  functions.call, functions.pcall, functions.register_function = call, send, nil
  demand(#described > 0, 'No functions registered')
  if not wanted then return described end
  return callbacks[wanted](keys, arguments)
end
return function(failure)
  note_line()
  if type(failure) == 'table' and type(failure.err) == 'string' then return failure.err end
  return 'ERR ' .. tostring(failure)
end, run_library
)lua";

}  // namespace ringleader::redis

#endif  // RINGLEADER_GATEWAY_REDIS_SCRIPTS_PRELUDE_H_
