#include "gateway/redis/server/client_commands.h"

#include <algorithm>

#include "absl/strings/ascii.h"
#include "absl/strings/str_cat.h"

namespace ringleader::redis {
namespace {

constexpr size_t kClientLabelBytesMax = 1024;

absl::Status SetLabel(const std::string& text, std::string& label) {
  if (text.size() > kClientLabelBytesMax)
    return Refusal(absl::StrCat("a client name may have at most ", kClientLabelBytesMax, " bytes"));
  if (!std::all_of(text.begin(), text.end(), absl::ascii_isgraph))
    return Refusal("Client names cannot contain spaces, newlines or special characters.");
  label = text;
  return absl::OkStatus();
}

std::string ClientFlagsOf(const ClientState& client) {
  const std::pair<bool, char> letters[] = {
      {client.is_subscribed(), 'P'}, {client.details.queued_commands >= 0, 'x'},
      {client.is_blocked, 'b'},      {client.details.redirect >= 0, 't'},
      {client.is_spared, 'e'},       {!client.touches_keys, 'T'}};
  std::string flags;
  for (const auto& [is_set, letter] : letters) flags.append(is_set ? 1 : 0, letter);
  return flags.empty() ? "N" : flags;
}

absl::StatusOr<bool> SwitchOf(const std::string& word) {
  if (!IsWord(word, "on") && !IsWord(word, "off")) return SyntaxError();
  return IsWord(word, "on");
}

void WriteGreeting(const Server& server, const ClientState& client, ReplyWriter reply) {
  reply.Map(7);
  for (const char* const text : {"server", "redis", "version", kRedisVersion, "proto"})
    reply.Bulk(text);
  reply.Integer(client.protocol);
  reply.Bulk("id");
  reply.Count(client.id);
  for (const char* const text : {"mode", server.mode(), "role", "master", "modules"})
    reply.Bulk(text);
  reply.Array(0);
}

}  // namespace

std::string DescribeClient(const ClientState& client, const Instant& now) {
  const auto seconds_since = [&now](const Instant& then) {
    return std::max<int64_t>(0, WaiterElapsed(then, now) / std::chrono::seconds(1));
  };
  const ClientDetails& details = client.details;
  // Input is parsed as it arrives, and replies are one string, so there is no free or listed part.
  return absl::StrCat(
      "id=", client.id, " addr=", client.address, " laddr=", client.local_address,
      " fd=", client.descriptor, " name=", client.name, " age=", seconds_since(client.connected),
      " idle=", seconds_since(client.active), " flags=", ClientFlagsOf(client),
      " db=", client.database, " sub=", client.channels, " psub=", client.patterns,
      " ssub=", client.sharded_channels, " multi=", details.queued_commands,
      " watch=", details.watched_keys, " qbuf=", details.pending_bytes,
      " qbuf-free=0 argv-mem=", details.running_bytes, " multi-mem=", details.multi_bytes,
      " rbs=", details.output_bytes, " rbp=", details.output_bytes, " obl=", details.output_bytes,
      " oll=0 omem=0 tot-mem=", details.held_bytes,
      " events=", details.output_bytes > 0 ? "rw" : "r", " cmd=", client.last_command,
      " user=", UserNameOf(client.login.principal()), " redir=", details.redirect,
      " resp=", client.protocol, " lib-name=", client.library_name,
      " lib-ver=", client.library_version, "\n");
}

absl::Status RunAuth(const Arguments& arguments, ClientState& client, std::string& output) {
  if (arguments.size() > 3) return SyntaxError();
  if (arguments.size() == 2 && client.login.is_open()) {
    return Refusal(
        "AUTH <password> called without any password configured for the default user. Are you "
        "sure your configuration is correct?");
  }
  RETURN_IF_ERROR(client.login.Authenticate(arguments.size() == 3 ? arguments[1] : "default",
                                            arguments.back()));
  ReplyWriter(output, client.protocol).Ok();
  return absl::OkStatus();
}

absl::Status RunHello(const Server& server, const Arguments& arguments, ClientState& client,
                      std::string& output) {
  int64_t protocol = client.protocol;
  if (arguments.size() > 1) {
    ASSIGN_OR_RETURN(protocol, IntegerFrom(INT64_MIN, arguments[1],
                                           "Protocol version is not an integer or out of range"));
  }
  if (protocol != 2 && protocol != 3)
    return absl::InvalidArgumentError("NOPROTO unsupported protocol version");
  std::string name = client.name;
  for (size_t at = 2; at < arguments.size(); ++at) {
    if (IsWord(arguments[at], "auth") && at + 2 < arguments.size()) {
      RETURN_IF_ERROR(client.login.Authenticate(arguments[at + 1], arguments[at + 2]));
      at += 2;
    } else if (IsWord(arguments[at], "setname") && at + 1 < arguments.size()) {
      RETURN_IF_ERROR(SetLabel(arguments[++at], name));
    } else {
      return Refusal(absl::StrCat("Syntax error in HELLO option '", arguments[at], "'"));
    }
  }
  RETURN_IF_ERROR(client.login.Refresh());
  client.name = name;
  client.protocol = static_cast<int>(protocol);
  WriteGreeting(server, client, ReplyWriter(output, client.protocol));
  return absl::OkStatus();
}

absl::Status RunClient(const Arguments& arguments, ClientState& client, std::string& output) {
  ReplyWriter reply(output, client.protocol);
  const auto is = [&arguments](const char* subcommand, size_t size) {
    return IsWord(arguments[1], subcommand) && arguments.size() == size;
  };
  if (is("id", 2)) {
    reply.Count(client.id);
  } else if (is("getname", 2)) {
    reply.BulkOrNull(client.name.empty() ? nullptr : &client.name);
  } else if (is("setname", 3)) {
    RETURN_IF_ERROR(SetLabel(arguments[2], client.name));
    reply.Ok();
  } else if (is("setinfo", 4)) {
    const bool is_name = IsWord(arguments[2], "lib-name");
    if (!is_name && !IsWord(arguments[2], "lib-ver")) return SyntaxError();
    RETURN_IF_ERROR(SetLabel(arguments[3], is_name ? client.library_name : client.library_version));
    reply.Ok();
  } else if (is("reply", 3) && IsWord(arguments[2], "on")) {
    client.reply_mode = ReplyMode::kOn;
    reply.Ok();
  } else if (is("reply", 3)) {
    const bool skips = IsWord(arguments[2], "skip");
    if (!skips && !IsWord(arguments[2], "off")) return SyntaxError();
    client.reply_mode =
        skips && client.reply_mode != ReplyMode::kOff ? ReplyMode::kSkipsNext : ReplyMode::kOff;
  } else if (is("no-touch", 3)) {
    ASSIGN_OR_RETURN(const bool is_on, SwitchOf(arguments[2]));
    client.touches_keys = !is_on;
    reply.Ok();
  } else if (is("no-evict", 3)) {
    // Other connections are closed in its place.
    RETURN_IF_ERROR(Check(client.login.guard(), Action::kConfigure, client.database, nullptr));
    ASSIGN_OR_RETURN(client.is_spared, SwitchOf(arguments[2]));
    reply.Ok();
  } else if (is("info", 2)) {
    reply.Verbatim(DescribeClient(client, client.active));
  } else {
    return UnknownSubcommand(arguments);
  }
  return absl::OkStatus();
}

}  // namespace ringleader::redis
