#include "gateway/redis/execution/script_call.h"

#include <algorithm>
#include <memory>
#include <utility>

#include "absl/strings/str_cat.h"
#include "absl/strings/str_split.h"
#include "absl/strings/strip.h"
#include "gateway/redis/execution/function_libraries.h"
#include "gateway/redis/execution/script_listing.h"
#include "gateway/redis/scripts/messages.h"

namespace ringleader::redis {
namespace {

// A script that needs more reads than this continues as a dry run.
constexpr int kSingleReadsMax = 24;
constexpr uint32_t kRunsExpectedToList = 63;  // after a run of the same script that has listed keys
constexpr const char* kWritingScriptIsReadOnly =
    "Can not execute a script with write flag using *_ro command.";

std::string ErrorReply(const absl::Status& status) {
  std::string output;
  ReplyWriter(output, 2).Error(status.message());
  return output;
}

// Executes the commands of one script.
class ScriptCommands : public std::enable_shared_from_this<ScriptCommands> {
 public:
  ScriptCommands(Engine& engine, WorkingSet& keys, const Job& job, const Request& run,
                 bool is_read_only, bool ignores_room)
      : engine_(engine),
        keys_(keys),
        job_(job),
        run_(run),
        script_(KeyForecast::ScriptOf(job.principal, run)),
        guard_(job.guard),
        database_(job.final_database),
        is_read_only_(is_read_only),
        ignores_room_(ignores_room) {
    for (const size_t at : run.KeyArguments()) declared_.insert(run.arguments[at]);
  }

  void Ended() {
    if (!keys_.is_dry()) engine_.forecast.Learn(script_, run_.arguments, undeclared_);
  }

  void Execute(Arguments arguments, int protocol, ScriptRun::Reply reply) {
    const absl::StatusOr<const Command*> command = ResolveCommand(arguments);
    if (!command.ok()) return reply(ErrorReply(command.status()));
    request_ = {*command, std::move(arguments)};
    if (protocol == kCheckOnly) return reply(std::string(IsPermitted() ? ":1\r\n" : ":0\r\n"));
    if (request_.command->name == "scan" || request_.command->name == "keys")
      return List(protocol, std::move(reply));
    if (const absl::Status allowed = CheckAllowed(); !allowed.ok())
      return reply(ErrorReply(allowed));
    ignores_room_ |= request_.command->Has(kWrites);
    std::vector<Key> keys;
    if (!request_.IsBlind()) {
      for (const size_t at : request_.KeyArguments())
        keys.push_back({database_, request_.arguments[at]});
    }
    NoteKeys(keys);
    keys_.Load(std::move(keys), /*sets_time=*/false, ThenRun(protocol, std::move(reply)));
  }

 private:
  void NoteKeys(const std::vector<Key>& keys) {
    const Key* unread = nullptr;
    for (const Key& key : keys) {
      if (!keys_.HasRead(key)) unread = &key;
      if (undeclared_.size() < KeyForecast::kKeysMax &&
          key.name.size() <= KeyForecast::kNameBytesMax && !declared_.contains(key.name) &&
          std::ranges::count(undeclared_, key.name) == 0) {
        undeclared_.push_back(key.name);
      }
    }
    if (unread == nullptr || listing_.ReadAhead(*unread)) return;
    if (++reads_ > kSingleReadsMax) return keys_.BeginDryRun();
    ExpectReadable(keys_, job_, database_, engine_.forecast.Successors(script_, unread->name));
  }

  bool IsPermitted() const {
    const Command& command = *request_.command;
    if (absl::EndsWith(command.name, "publish"))
      return Check(job_.filter, Action::kPublish, 0, &request_.arguments[1]).ok();
    if (command.Has(kServer))
      return Check(job_.filter, command.Has(kWrites) ? Action::kWrite : Action::kRead, database_,
                   nullptr)
          .ok();
    return AuthorizeKeys(request_, database_, job_.filter).ok();
  }

  void List(int protocol, ScriptRun::Reply reply) {
    const absl::Status allowed = Check(guard_, Action::kRead, database_, nullptr);
    if (!allowed.ok()) return reply(ErrorReply(allowed));
    engine_.listing.Note(script_, kRunsExpectedToList);
    listing_.List(database_, request_.arguments, protocol,
                  [self = shared_from_this(),
                   then = std::move(reply)](absl::StatusOr<std::string> listed) mutable {
                    then(absl::IsInvalidArgument(listed.status()) ? ErrorReply(listed.status())
                                                                  : std::move(listed));
                  });
  }

  absl::Status CheckAllowed() const {
    const Command& command = *request_.command;
    if (command.run == nullptr || command.name == "unwatch")
      return Refusal("This Redis command is not allowed from script");
    if (is_read_only_ && command.Has(kWrites))
      return Refusal("Write commands are not allowed from read-only scripts.");
    // As in Redis, only a script's first write can get OOM. A later one would leave it half done.
    if (ignores_room_) return AuthorizeKeys(request_, database_, guard_);
    return Admit(request_, database_, guard_, engine_.databases);
  }

  Done ThenRun(int protocol, ScriptRun::Reply reply) {
    return [self = shared_from_this(), protocol,
            then = std::move(reply)](const absl::Status& status) mutable {
      status.ok() ? self->Run(protocol, std::move(then)) : then(status);
    };
  }

  void Run(int protocol, ScriptRun::Reply reply) {
    if (listing_.HasVanishedKey(database_, request_) && keys_.NoteVanishedKey())
      return reply(Conflict());
    std::string output;
    ReplyWriter writer(output, protocol);
    Keyspace& keyspace = keys_.keyspace();
    if (!RunCommand(*request_.command,
                    {request_.arguments, keyspace, writer, database_, engine_.random, guard_,
                     /*counts_lookups=*/false, /*is_in_script=*/true})) {
      return keys_.LoadMissing(ThenRun(protocol, std::move(reply)));
    }
    if (writer.has_overflowed()) return reply(ReplyTooLarge());
    if (const absl::Status fits = keys_.CheckSize(); !fits.ok()) return reply(fits);
    reply(std::move(output));
  }

  Engine& engine_;
  WorkingSet& keys_;
  const Job& job_;
  const Request& run_;
  const uint32_t script_;
  const Guard& guard_;
  int database_;  // a script's SELECT ends with the script
  const bool is_read_only_;
  bool ignores_room_;
  int reads_ = 0;
  std::set<absl::string_view> declared_;
  std::vector<std::string> undeclared_;
  Request request_;
  ScriptListing listing_{engine_.store, keys_};
};

absl::Status CheckKeyCount(const Arguments& arguments) {
  ASSIGN_OR_RETURN(const int64_t count, IntegerOf(arguments[2]));
  if (count < 0) return Refusal("Number of keys can't be negative");
  if (static_cast<size_t>(count) > arguments.size() - 3)
    return Refusal("Number of keys can't be greater than number of args");
  return absl::OkStatus();
}

// Returns the line "#!lua flags=...", or nothing.
absl::string_view HeaderOfScript(absl::string_view text) {
  return absl::StartsWith(text, "#!") ? text.substr(0, text.find('\n')) : "";
}

absl::Status CheckHeaderOption(absl::string_view option) {
  constexpr absl::string_view kFlags[] = {"no-writes", "allow-oom", "allow-stale", "no-cluster",
                                          "allow-cross-slot-keys"};
  if (!absl::ConsumePrefix(&option, "flags="))
    return Refusal(absl::StrCat("Unknown lua shebang option: ", option.substr(0, 128)));
  if (option.empty()) return absl::OkStatus();
  for (const absl::string_view flag : absl::StrSplit(option, ',')) {
    if (std::ranges::count(kFlags, flag) == 0)
      return Refusal(absl::StrCat("Unexpected flag in script shebang: ", flag.substr(0, 128)));
  }
  return absl::OkStatus();
}

// `function` is empty for a script, and otherwise names a function of the library in `text`.
void RunLua(Engine& engine, WorkingSet& keys, const Job& job, const Request& request,
            const std::string& text, const std::string& function, absl::string_view flags,
            Callback<std::string> done) {
  const bool is_read_only = !request.command->Has(kWrites) || absl::StrContains(flags, "no-writes");
  Arguments message = {kRunMessage, absl::StrCat(job.protocol), text, function};
  message.insert(message.end(), request.arguments.begin() + 2, request.arguments.end());
  const auto commands = std::make_shared<ScriptCommands>(engine, keys, job, request, is_read_only,
                                                         absl::StrContains(flags, "allow-oom"));
  engine.scripts.Run(
      {job.principal, std::move(message),
       [commands](Arguments command, int protocol, ScriptRun::Reply reply) {
         commands->Execute(std::move(command), protocol, std::move(reply));
       },
       [commands, then = std::move(done)](absl::StatusOr<std::string> reply) mutable {
         if (reply.ok()) commands->Ended();
         then(std::move(reply));
       },
       function, &request.arguments});
}

void RunScriptText(Engine& engine, WorkingSet& keys, const Job& job, const Request& request,
                   const std::string& text, Callback<std::string> done) {
  const absl::string_view header = HeaderOfScript(text);
  if (!header.empty() && !request.command->Has(kWrites) && !absl::StrContains(header, "no-writes"))
    return done(ErrorReply(Refusal(kWritingScriptIsReadOnly)));
  RunLua(engine, keys, job, request, text, "", header, std::move(done));
}

void CallFunction(Engine& engine, WorkingSet& keys, const Job& job, const Request& request,
                  Callback<std::string> done) {
  auto run = [&, then = std::move(done)](const absl::StatusOr<Libraries>& libraries) mutable {
    if (!libraries.ok()) return then(libraries.status());
    for (const auto& [library_name, library] : *libraries) {
      for (const auto& [name, function] : library.functions) {
        if (!IsWord(name, request.arguments[1])) continue;
        if (request.command->Has(kWrites) || absl::StrContains(function.flags, "no-writes"))
          return RunLua(engine, keys, job, request, library.code, name, function.flags,
                        std::move(then));
        return then(ErrorReply(Refusal(kWritingScriptIsReadOnly)));
      }
    }
    then(ErrorReply(Refusal("Function not found")));
  };
  ReadLibraries(engine.store, job.principal, std::move(run));
}

}  // namespace

void ExpectReadable(WorkingSet& keys, const Job& job, int database,
                    std::vector<std::string> names) {
  for (std::string& name : names) {
    if (Check(job.filter, Action::kRead, database, &name).ok())
      keys.Expect({database, std::move(name)});
  }
}

absl::Status CheckScriptText(absl::string_view text) {
  if (text.size() > kScriptBytesMax)
    return Refusal(absl::StrCat("a script may have at most ", kScriptBytesMax, " bytes"));
  const absl::string_view header = HeaderOfScript(text);
  if (header.empty()) return absl::OkStatus();
  if (header.size() == text.size()) return Refusal("Invalid script shebang");
  const std::vector<absl::string_view> words =
      absl::StrSplit(header, absl::ByAnyChar(" \t\r"), absl::SkipEmpty());
  if (words[0] != "#!lua")
    return Refusal(absl::StrCat("Unexpected engine in script shebang: ", words[0].substr(0, 128)));
  for (size_t at = 1; at < words.size(); ++at) RETURN_IF_ERROR(CheckHeaderOption(words[at]));
  return absl::OkStatus();
}

void CallScript(Engine& engine, WorkingSet& keys, const Job& job, const Request& request,
                Callback<std::string> done) {
  const std::string& script = request.arguments[1];
  const bool is_named = absl::StartsWith(request.command->name, "evalsha");
  absl::Status valid = CheckKeyCount(request.arguments);
  if (!is_named) valid.Update(CheckScriptText(script));
  if (!valid.ok()) return done(ErrorReply(valid));
  if (absl::StartsWith(request.command->name, "fcall"))
    return CallFunction(engine, keys, job, request, std::move(done));
  if (!is_named) {
    // Clients send EVALSHA after their first EVAL.
    return engine.library.Add(job.principal, script, /*permanent=*/false,
                              [&, done = std::move(done)](const absl::Status& status) mutable {
                                if (!status.ok()) return done(status);
                                RunScriptText(engine, keys, job, request, script, std::move(done));
                              });
  }
  engine.library.Find(
      job.principal, script,
      [&, done = std::move(done)](const absl::StatusOr<std::optional<std::string>>& text) mutable {
        if (!text.ok()) return done(text.status());
        if (!text->has_value())
          return done(std::string("-NOSCRIPT No matching script. Please use EVAL.\r\n"));
        RunScriptText(engine, keys, job, request, **text, std::move(done));
      });
}

}  // namespace ringleader::redis
