#include "gateway/redis/scripts/interpreter.h"

#include <algorithm>
#include <csetjmp>
#include <lua.hpp>
#include <utility>

#include "absl/container/flat_hash_map.h"
#include "absl/strings/match.h"
#include "absl/strings/str_cat.h"
#include "common/base/check.h"
#include "gateway/redis/scripts/lua_heap.h"
#include "gateway/redis/scripts/lua_layout.h"
#include "gateway/redis/scripts/lua_packing.h"
#include "gateway/redis/scripts/lua_values.h"
#include "gateway/redis/scripts/messages.h"
#include "gateway/redis/scripts/prelude.h"
#include "gateway/redis/scripts/script_name.h"
#include "redis/protocol/numbers.h"

extern "C" {
int luaopen_cjson(lua_State* lua);
int luaopen_bit(lua_State* lua);
}

namespace ringleader::redis {

// The bytecode of a text, which loads several times faster, and which no script can reach.
struct CompiledScript {
  absl::string_view chunk_name;
  std::string bytecode;
  std::optional<LuaHeap::Image> image = {};  // of a state that has loaded it, and has not run it
};

// Owns every C++ object of one run, because Lua's errors skip destructors on the stack.
struct RunState {
  size_t collection_bytes = kLuaBytesMax;  // above this, all garbage is collected
  bool is_over_limit = false;
  Arguments message = {};
  std::string source = {};
  const char* chunk_name = "@user_script";
  CompiledScript* compiled = nullptr;
  int protocol = 2;
  int failed_line = 1;
  std::string unsent = {};  // messages
  int posts = 0;            // among them
  Arguments answer = {};
  std::string scratch = {};
  std::string output = {};
  std::optional<ReplyWriter> reply = {};
};

struct ScriptState {
  const Exchange exchange;
  LuaHeap heap = {};
  lua_State* lua = nullptr;  // has the same address in all images
  LuaHeap::Image prepared = {};
  absl::flat_hash_map<std::string, CompiledScript> compiled = {};  // by text
  size_t compiled_bytes = 0;
  std::optional<RunState> run = RunState();  // never empty
  std::jmp_buf after_failed_post = {};
};

namespace {

constexpr size_t kCompiledBytesMax = 8 << 20;
constexpr size_t kPostedBytesMax = 64 << 10;
constexpr int kPostingDepthMax = 32;  // of the Lua stack
// The places of a "run" message.
constexpr size_t kRunTextAt = 2;
constexpr size_t kRunFunctionAt = 3;
constexpr size_t kRunKeysAt = 5;
// The registry holds the two results of the prelude, and the loaded script, under these names.
constexpr const char* kHandlerName = "error handler";
constexpr const char* kLibraryRunnerName = "library runner";
constexpr const char* kScriptFunctionName = "script";

ScriptState& StateOf(lua_State* lua) {
  void* state = nullptr;
  lua_getallocf(lua, &state);
  return *static_cast<ScriptState*>(state);
}

RunState& RunOf(lua_State* lua) { return *StateOf(lua).run; }

// Lua 5.1 cannot collect inside an allocation, so this hook does it before the next instruction.
void CollectGarbage(lua_State* lua, lua_Debug*) {
  RunState& run = RunOf(lua);
  lua_gc(lua, LUA_GCCOLLECT, 0);
  lua_sethook(lua, nullptr, 0, 0);
  const size_t bytes = StateOf(lua).heap.live_bytes();
  run.collection_bytes = std::max(kLuaBytesMax, bytes + kLuaBytesMax / 4);
  run.is_over_limit |= bytes > kLuaBytesMax;
  if (run.is_over_limit) luaL_error(lua, "not enough memory");
}

void* AllocateForLua(void* owner, void* block, size_t old_bytes, size_t new_bytes) {
  ScriptState& state = *static_cast<ScriptState*>(owner);
  if (new_bytes > old_bytes) {
    const size_t total = state.heap.live_bytes();
    if (new_bytes - old_bytes > 2 * kLuaBytesMax - total) return nullptr;
    if (total + new_bytes - old_bytes > state.run->collection_bytes)
      lua_sethook(state.lua, CollectGarbage, LUA_MASKCOUNT, 1);
  }
  return state.heap.Reallocate(block, old_bytes, new_bytes);
}

// Returns the script's current line if the running command may be posted (messages.h). Only a C
// function, such as pcall, or the end of a coroutine can catch an error. The script's own caller is
// one C function.
std::optional<int> LineOfPost(lua_State* lua, const RunState& run) {
  if (WantedResults(lua) != 0 || lua != StateOf(lua).lua || run.posts == kPostsMax ||
      run.unsent.size() > kPostedBytesMax) {
    return std::nullopt;
  }
  std::optional<int> line;
  int c_functions = 0;
  lua_Debug frame;
  for (int level = 1; lua_getstack(lua, level, &frame) != 0; ++level) {
    lua_getinfo(lua, "Sl", &frame);
    if (level > kPostingDepthMax || (frame.what[0] == 'C' && ++c_functions > 1))
      return std::nullopt;
    if (!line.has_value() && absl::string_view(frame.source) == run.chunk_name)
      line = frame.currentline;
  }
  return line;
}

// Returns the error reply for the arguments on the stack, or null if they can be sent.
const char* RefusalOfArguments(lua_State* lua) {
  if (lua_gettop(lua) == 0)
    return "-ERR Please specify at least one argument for this redis lib call\r\n";
  size_t bytes = 0;
  for (int index = 1; index <= lua_gettop(lua); ++index) {
    if (lua_isstring(lua, index) == 0)
      return "-ERR Lua redis lib command arguments must be strings or integers\r\n";
    if (lua_type(lua, index) == LUA_TSTRING) bytes += lua_objlen(lua, index);
    if (bytes > kReplyBytesMax) return "-ERR the command's arguments are too large\r\n";
  }
  return nullptr;
}

// Appends the arguments on the stack to the unsent messages, as a post if it has a line.
void QueueCommand(lua_State* lua, RunState& run, int protocol, std::optional<int> line) {
  const auto write = [&run](absl::string_view part) { ReplyWriter(run.unsent, 2).Bulk(part); };
  ReplyWriter(run.unsent, 2).Array(lua_gettop(lua) + (line.has_value() ? 3 : 2));
  write(line.has_value() ? kPostMessage : kCallMessage);
  if (line.has_value()) write(absl::StrCat(*line));
  write(absl::StrCat(protocol));
  for (int index = 1; index <= lua_gettop(lua); ++index) {
    lua_type(lua, index) == LUA_TNUMBER ? write(FormatDouble(lua_tonumber(lua, index)))
                                        : write(TextAt(lua, index));
  }
  run.posts = line.has_value() ? run.posts + 1 : 0;
}

enum class Sending { kRaisesErrors, kReturnsErrors, kOnlyChecks };

template <Sending sending>
int SendCommand(lua_State* lua) {
  ScriptState& state = StateOf(lua);
  RunState& run = *state.run;
  absl::string_view reply = absl::NullSafeStringView(RefusalOfArguments(lua));
  if (reply.empty()) {
    const std::optional<int> line =
        sending == Sending::kRaisesErrors ? LineOfPost(lua, run) : std::nullopt;
    QueueCommand(lua, run, sending == Sending::kOnlyChecks ? kCheckOnly : run.protocol, line);
    if (line.has_value()) return 0;
    run.answer = state.exchange(run.unsent);
    run.unsent.clear();
    // A Lua error would not do, because the script may have entered pcall since the post.
    if (run.answer[0] == kFailedMessage) std::longjmp(state.after_failed_post, 1);
    reply = run.answer.back();
  }
  lua_settop(lua, 0);  // the arguments may have filled the stack
  const bool raises = sending == Sending::kRaisesErrors && reply[0] == '-';
  PushReply(lua, reply);
  return raises ? lua_error(lua) : 1;
}

int Sha1OfText(lua_State* lua) {
  luaL_checkstring(lua, 1);
  RunOf(lua).scratch = ScriptName(TextAt(lua, 1));
  lua_pushstring(lua, RunOf(lua).scratch.c_str());
  return 1;
}

int SetProtocol(lua_State* lua) {
  const lua_Integer protocol = luaL_checkinteger(lua, 1);
  if (protocol != 2 && protocol != 3) return luaL_error(lua, "RESP version must be 2 or 3.");
  RunOf(lua).protocol = static_cast<int>(protocol);
  return 0;
}

int NoteFailedLine(lua_State* lua) {
  lua_Debug frame;
  for (int level = 0; lua_getstack(lua, level, &frame) != 0; ++level) {
    lua_getinfo(lua, "Sl", &frame);
    if (absl::string_view(frame.source) != RunOf(lua).chunk_name) continue;
    RunOf(lua).failed_line = frame.currentline;
    break;
  }
  return 0;
}

// Returns the bytecode of the function on top of the stack.
std::string BytecodeOf(lua_State* lua) {
  const lua_Writer append = [](lua_State*, const void* bytes, size_t size, void* to) {
    static_cast<std::string*>(to)->append(static_cast<const char*>(bytes), size);
    return 0;
  };
  std::string bytecode;
  lua_dump(lua, append, &bytecode);
  return bytecode;
}

void KeepBytecode(ScriptState& state) {
  const RunState& run = *state.run;
  const CompiledScript& compiled =
      state.compiled[run.source] = {run.chunk_name, BytecodeOf(state.lua)};
  state.compiled_bytes += run.source.size() + compiled.bytecode.capacity();
}

// Puts the script's function, or the text of its syntax error, into the registry.
int LoadScript(lua_State* lua) {
  const RunState& run = RunOf(lua);
  const std::string& code = run.compiled == nullptr ? run.source : run.compiled->bytecode;
  if (luaL_loadbuffer(lua, code.data(), code.size(), run.chunk_name) == 0 &&
      run.compiled == nullptr) {
    KeepBytecode(StateOf(lua));
  }
  lua_setfield(lua, LUA_REGISTRYINDEX, kScriptFunctionName);
  // Otherwise each run from the image would finish the same cycle of the collector.
  if (run.compiled != nullptr) lua_gc(lua, LUA_GCCOLLECT, 0);
  return 0;
}

// Restores a state that has loaded the script. A script gets an image at its second use, because
// many are used only once. Returns false if there is not enough memory.
bool RestoreWithScript(ScriptState& state) {
  RunState& run = *state.run;
  if (state.compiled_bytes > kCompiledBytesMax) {
    state.compiled.clear();
    state.compiled_bytes = 0;
  }
  const auto found = state.compiled.find(run.source);
  if (found != state.compiled.end() && found->second.chunk_name == run.chunk_name)
    run.compiled = &found->second;
  if (run.compiled != nullptr && run.compiled->image.has_value()) {
    state.heap.Restore(*run.compiled->image);
    return true;
  }
  state.heap.Restore(state.prepared);
  if (lua_cpcall(state.lua, LoadScript, nullptr) != 0) return false;
  if (run.compiled == nullptr) return true;
  std::optional<LuaHeap::Image>& image = run.compiled->image = state.heap.Save();
  if (image.has_value()) state.compiled_bytes += image->arena.size();
  return true;
}

// cjson takes its buffer from malloc, so an image must not have one.
void SetJsonBuffer(lua_State* lua, bool exists) {
  lua_getglobal(lua, "cjson");
  lua_getfield(lua, -1, "encode_keep_buffer");
  lua_pushboolean(lua, exists ? 1 : 0);
  lua_call(lua, 1, 0);
  lua_pop(lua, 1);
}

void PushList(lua_State* lua, const Arguments& texts, size_t begin, size_t end) {
  lua_newtable(lua);
  for (size_t at = begin; at < end; ++at) {
    lua_pushlstring(lua, texts[at].data(), texts[at].size());
    lua_rawseti(lua, -2, static_cast<int>(at - begin + 1));
  }
}

// The parser's garbage would otherwise be a part of every image.
std::string CompilePrelude() {
  lua_State* const lua = luaL_newstate();
  CHECK_EQ(luaL_loadbuffer(lua, kPrelude.data(), kPrelude.size(), "=redis"), 0);
  std::string bytecode = BytecodeOf(lua);
  lua_close(lua);
  return bytecode;
}

// Takes the bytecode of the prelude in `scratch`.
int PrepareGlobals(lua_State* lua) {
  for (const lua_CFunction open :
       {luaopen_base, luaopen_table, luaopen_string, luaopen_math, luaopen_bit, luaopen_cjson}) {
    lua_pushcfunction(lua, open);
    lua_call(lua, 0, 1);
    open == luaopen_cjson ? lua_setglobal(lua, "cjson") : lua_pop(lua, 1);
  }
  OpenMessagePack(lua);
  OpenStruct(lua);
  SetJsonBuffer(lua, /*exists=*/false);
  const std::string& prelude = RunOf(lua).scratch;
  if (luaL_loadbuffer(lua, prelude.data(), prelude.size(), "=redis") != 0) return lua_error(lua);
  for (const lua_CFunction function :
       {SendCommand<Sending::kReturnsErrors>, Sha1OfText, SetProtocol, NoteFailedLine,
        SendCommand<Sending::kOnlyChecks>, SendCommand<Sending::kRaisesErrors>}) {
    lua_pushcfunction(lua, function);
  }
  lua_call(lua, 6, 2);
  lua_setfield(lua, LUA_REGISTRYINDEX, kLibraryRunnerName);
  lua_setfield(lua, LUA_REGISTRYINDEX, kHandlerName);
  lua_gc(lua, LUA_GCCOLLECT, 0);
  return 0;
}

bool IsOfLibrary(const Arguments& message) {
  return message[0] == kRunMessage ? !message[kRunFunctionAt].empty()
                                   : message[0] == kDescribeMessage;
}

// A function gets its name, keys and arguments on the stack, and a script gets globals.
void PassArguments(lua_State* lua, const Arguments& message) {
  const size_t keys_end =
      kRunKeysAt + static_cast<size_t>(ParseInteger(message[kRunKeysAt - 1]).value_or(0));
  if (IsOfLibrary(message)) lua_pushstring(lua, message[kRunFunctionAt].c_str());
  PushList(lua, message, kRunKeysAt, keys_end);
  PushList(lua, message, keys_end, message.size());
  if (IsOfLibrary(message)) return;
  for (const char* const name : {"ARGV", "KEYS"}) {
    lua_pushstring(lua, name);
    lua_insert(lua, -2);
    lua_rawset(lua, LUA_GLOBALSINDEX);
  }
}

std::string DescribeFailure(const RunState& run, absl::string_view error) {
  const Arguments& message = run.message;
  if (message[0] != kRunMessage) return std::string(error);
  return absl::StrCat(
      error,
      " script: ", IsOfLibrary(message) ? message[kRunFunctionAt] : ScriptName(message[kRunTextAt]),
      ", on ", run.chunk_name, ":", run.failed_line, ".");
}

int RunProtected(lua_State* lua) {
  RunState& run = RunOf(lua);
  const bool is_library = IsOfLibrary(run.message);
  lua_settop(lua, 0);
  SetJsonBuffer(lua, /*exists=*/true);
  lua_getfield(lua, LUA_REGISTRYINDEX, kHandlerName);
  if (is_library) lua_getfield(lua, LUA_REGISTRYINDEX, kLibraryRunnerName);
  lua_getfield(lua, LUA_REGISTRYINDEX, kScriptFunctionName);
  if (!lua_isfunction(lua, -1)) {
    run.reply->Error(
        absl::StrCat("ERR Error compiling ",
                     is_library ? "function: " : "script (new function): ", TextAt(lua, -1)));
    return 0;
  }
  if (run.message[0] == kCompileMessage) return 0;
  if (run.message[0] == kRunMessage) PassArguments(lua, run.message);
  const int result = lua_pcall(lua, lua_gettop(lua) - 2, 1, 1);
  if (result == LUA_ERRRUN) {
    run.reply->Error(DescribeFailure(run, TextAt(lua, -1)));
    return 0;
  }
  if (result != 0) return lua_error(lua);
  PopReply(lua, run.protocol == 3, *run.reply);
  return 0;
}

// Returns the "done" for a "failed" message.
std::string EndAtFailedPost(RunState& run, const Arguments& failed) {
  run.failed_line = static_cast<int>(ParseInteger(failed[1]).value_or(1));
  const absl::string_view reply = failed[2];
  std::string output;
  ReplyWriter(output, 2).Error(DescribeFailure(run, reply.substr(1, reply.find('\r') - 1)));
  return EncodeMessage({kDoneMessage, std::move(output)});
}

std::optional<std::string> RunToEnd(ScriptState& state) {
  if (setjmp(state.after_failed_post) != 0) return EndAtFailedPost(*state.run, state.run->answer);
  const bool has_ended = lua_cpcall(state.lua, RunProtected, nullptr) == 0;
  RunState& run = *state.run;
  if (!has_ended || run.is_over_limit || run.reply->has_overflowed()) return std::nullopt;
  return std::move(run.unsent) + EncodeMessage({kDoneMessage, std::move(run.output)});
}

}  // namespace

Interpreter::Interpreter(Exchange exchange) : state_(new ScriptState{std::move(exchange)}) {
  state_->run->scratch = CompilePrelude();
  state_->lua = lua_newstate(AllocateForLua, state_.get());
  CHECK(state_->lua != nullptr);
  CHECK_EQ(lua_cpcall(state_->lua, PrepareGlobals, nullptr), 0);
  std::optional<LuaHeap::Image> image = state_->heap.Save();
  CHECK(image.has_value());
  state_->prepared = *std::move(image);
  Clear();
}

Interpreter::~Interpreter() = default;

std::optional<std::string> Interpreter::Interpret(Arguments message) {
  if (message[0] == kFailedMessage) return EndAtFailedPost(*state_->run, message);
  RunState& run = state_->run.emplace();
  run.source = message[message[0] == kRunMessage ? kRunTextAt : 1];
  run.reply.emplace(run.output, message[1] == "3" ? 3 : 2);
  if (IsOfLibrary(message)) run.chunk_name = "@user_function";
  run.message = std::move(message);
  if (absl::StartsWith(run.source, "\x1b"))
    return EncodeMessage({kDoneMessage, "-ERR bytecode is not allowed\r\n"});
  if (absl::StartsWith(run.source, "#!")) run.source.insert(0, "--");
  if (!RestoreWithScript(*state_)) return std::nullopt;
  return RunToEnd(*state_);
}

void Interpreter::Clear() {
  if (state_->heap.live_bytes() > 0) lua_close(state_->lua);
  // A "failed" message may still follow, which needs only the script and its name.
  RunState& run = *state_->run;
  RunState kept{.message = std::move(run.message), .chunk_name = run.chunk_name};
  kept.message.resize(std::min(kept.message.size(), kRunKeysAt));
  state_->run.emplace(std::move(kept));
}

}  // namespace ringleader::redis
