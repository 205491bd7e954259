#include "common/aws/temporary_keys.h"

#include <fcntl.h>
#include <poll.h>
#include <simdjson.h>
#include <spawn.h>
#include <sys/wait.h>
#include <unistd.h>

#include <array>
#include <csignal>
#include <utility>

#include "absl/strings/str_cat.h"
#include "absl/time/time.h"
#include "common/aws/xml.h"
#include "common/base/environment.h"
#include "common/base/status.h"
#include "common/env/file_system.h"
#include "common/env/text_file.h"
#include "common/http/url_prefixes.h"

namespace ringleader {
namespace {

constexpr uint64_t kCredentialsBytesMax = 1 << 20;
constexpr uint64_t kIssuedKeysBytesMax = 32 << 10;
constexpr Duration kCredentialProcessTimeMax = std::chrono::seconds(30);
constexpr Duration kCredentialPromptTimeMax = std::chrono::minutes(5);
constexpr Duration kKeyServiceTimeout = std::chrono::seconds(10);

bool IsInForegroundOfTerminal() {
  const int terminal = open("/dev/tty", O_RDONLY | O_CLOEXEC);
  if (terminal < 0) return false;
  const bool is_in_foreground = tcgetpgrp(terminal) == getpgrp();
  close(terminal);
  return is_in_foreground;
}

// A child that may prompt stays in the foreground process group, because only that can read the
// terminal. Any other leads a group, so that its own children can be killed with it. Returns 0 if
// it cannot be started.
pid_t SpawnShell(std::string command, int output, bool may_prompt) {
  posix_spawn_file_actions_t files;
  posix_spawn_file_actions_init(&files);
  posix_spawn_file_actions_adddup2(&files, output, STDOUT_FILENO);
  posix_spawn_file_actions_addopen(&files, STDIN_FILENO, may_prompt ? "/dev/tty" : "/dev/null",
                                   O_RDONLY, 0);
  posix_spawn_file_actions_addclosefrom_np(&files, STDERR_FILENO + 1);
  posix_spawnattr_t attributes;
  posix_spawnattr_init(&attributes);
  sigset_t no_signals;
  sigemptyset(&no_signals);
  posix_spawnattr_setsigmask(&attributes, &no_signals);
  posix_spawnattr_setflags(&attributes,
                           (may_prompt ? 0 : POSIX_SPAWN_SETPGROUP) | POSIX_SPAWN_SETSIGMASK);
  std::string shell = "/bin/sh";
  std::string flag = "-c";
  const std::array<char*, 4> arguments = {shell.data(), flag.data(), command.data(), nullptr};
  pid_t pid = 0;
  if (posix_spawn(&pid, shell.c_str(), &files, &attributes, arguments.data(), environ) != 0)
    pid = 0;
  posix_spawnattr_destroy(&attributes);
  posix_spawn_file_actions_destroy(&files);
  return pid;
}

absl::StatusOr<std::string> OutputOfCommand(const std::string& command) {
  std::array<int, 2> ends{};
  if (pipe2(ends.data(), O_CLOEXEC) != 0) return absl::UnavailableError("no pipe can be opened");
  const bool may_prompt = IsInForegroundOfTerminal();
  const Duration time_max = may_prompt ? kCredentialPromptTimeMax : kCredentialProcessTimeMax;
  const pid_t pid = SpawnShell(command, ends[1], may_prompt);
  close(ends[1]);
  const Instant began = SystemClock().Now();
  std::string output;
  std::optional<int> exit_status;
  while (pid != 0 && !exit_status.has_value() && output.size() <= kCredentialsBytesMax &&
         WaiterElapsed(began, SystemClock().Now()) < time_max) {
    pollfd readable = {.fd = ends[0], .events = POLLIN, .revents = 0};
    if (poll(&readable, 1, /*timeout=*/100) <= 0) continue;
    std::array<char, 4096> buffer{};
    if (const ssize_t count = read(ends[0], buffer.data(), buffer.size()); count > 0) {
      output.append(buffer.data(), static_cast<size_t>(count));
    } else if (int status = 0; waitpid(pid, &status, WNOHANG) != 0) {
      exit_status = status;
    } else {
      BlockFor(std::chrono::milliseconds(2));
    }
  }
  close(ends[0]);
  if (pid == 0) return absl::UnavailableError("it cannot be started");
  if (!exit_status.has_value()) {
    kill(may_prompt ? pid : -pid, SIGKILL);
    waitpid(pid, nullptr, 0);
    return absl::UnavailableError(absl::StrCat("it exceeded its limit of ",
                                               time_max / std::chrono::seconds(1),
                                               " seconds or 1 MiB of output"));
  }
  if (*exit_status != 0) return absl::UnavailableError("it has failed");
  return output;
}

absl::StatusOr<AwsKeys> KeysInTree(const XmlTree& tree, const char* token_name) {
  const auto member = [&tree](const char* name) {
    return std::string(absl::StripAsciiWhitespace(tree.get(name, "")));
  };
  AwsKeys keys{member("AccessKeyId"), member("SecretAccessKey"), member(token_name)};
  if (keys.id.empty() || keys.secret.empty())
    return absl::UnavailableError("its output lacks AccessKeyId or SecretAccessKey");
  absl::Time expiry = absl::InfiniteFuture();
  if (!member("Expiration").empty() &&
      !absl::ParseTime(absl::RFC3339_full, member("Expiration"), &expiry, nullptr)) {
    return absl::UnavailableError("its Expiration is not an ISO 8601 time");
  }
  keys.expires_us = absl::ToUnixMicros(expiry);
  return keys;
}

absl::StatusOr<AwsKeys> KeysInJson(const std::string& text, const char* token_name) {
  simdjson::dom::parser parser;
  simdjson::dom::object json;
  if (parser.parse(text).get(json) != simdjson::SUCCESS)
    return absl::UnavailableError("its output is not JSON");
  XmlTree members;
  for (const char* name : {"AccessKeyId", "SecretAccessKey", token_name, "Expiration"}) {
    simdjson::dom::element value;
    if (json[name].get(value) != simdjson::SUCCESS || value.is_null()) continue;
    members.put(name, value.is_string() ? std::string(value.get_string().value())
                                        : simdjson::minify(value));
  }
  return KeysInTree(members, token_name);
}

// The file is read each time, because its owner replaces the token before it expires.
absl::StatusOr<std::string> ReadTokenFile(const std::string& path) {
  ASSIGN_OR_RETURN(std::string token, ReadTextFile(PosixFileSystem(), path, kCredentialsBytesMax));
  absl::StripAsciiWhitespace(&token);
  return token;
}

// A proxy would see the keys, and would reach its own machine's service.
absl::StatusOr<std::string> AskLocalService(HttpCall call) {
  call.uses_proxy = false;
  call.timeout = kKeyServiceTimeout;
  call.response_bytes_max = kIssuedKeysBytesMax;
  HttpReply reply = HttpClient().Send(std::move(call));
  RETURN_IF_ERROR(reply.Check());
  return std::move(reply.body);
}

}  // namespace

absl::StatusOr<AwsKeys> KeysOfProcess(const std::string& command) {
  ASSIGN_OR_RETURN(const std::string output, OutputOfCommand(command));
  return KeysInJson(output, "SessionToken");
}

absl::StatusOr<AwsKeys> KeysOfRole(const AwsEnvironment& environment, IniSection profile,
                                   const AwsKeys* caller) {
  // The other prefix may name the STS of a cluster, which must not get this identity's token.
  std::string endpoint = AwsEndpoint("sts", environment.Region(""));
  for (const std::string& prefix : {environment.IdentityPrefix(), environment.prefix})
    endpoint = EnvironmentValue(prefix + "ENDPOINT_URL_STS",
                                EnvironmentValue(prefix + "ENDPOINT_URL", endpoint));
  const std::string action = caller != nullptr ? "AssumeRole" : "AssumeRoleWithWebIdentity";
  HttpCall call{.method = "POST",
                .url = absl::StrCat(absl::StripSuffix(endpoint, "/"), "/"),
                .headers = {{"content-type", "application/x-www-form-urlencoded"}},
                .body = "Version=2011-06-15&Action=" + action,
                .response_bytes_max = kIssuedKeysBytesMax,
                .timeout = kKeyServiceTimeout,
                .authority_file = environment.AuthorityFile()};
  const auto add = [&call](absl::string_view name, absl::string_view value) {
    if (!value.empty()) absl::StrAppend(&call.body, "&", name, "=", UriEscape(value, false));
  };
  add("RoleArn", profile["role_arn"]);
  add("RoleSessionName",
      profile["role_session_name"].empty() ? "ringleader" : profile["role_session_name"]);
  add("DurationSeconds", profile["duration_seconds"]);
  if (caller != nullptr) {
    add("ExternalId", profile["external_id"]);
    SignCall(*caller, environment.Region(endpoint), "sts", call);
  } else {
    ASSIGN_OR_RETURN(const std::string token, ReadTokenFile(profile["web_identity_token_file"]));
    add("WebIdentityToken", token);
  }
  const HttpReply reply = HttpClient().Send(std::move(call));
  if (const XmlTree error = ParseXml(reply.body, "ErrorResponse.Error"); !error.empty()) {
    return absl::UnavailableError(absl::StrCat("STS refused ", action, ": ",
                                               error.get("Code", "").substr(0, 100), " ",
                                               error.get("Message", "").substr(0, 300)));
  }
  RETURN_IF_ERROR(Annotate(reply.Check(), endpoint));
  const std::string path = absl::StrCat(action, "Response.", action, "Result.Credentials");
  return KeysInTree(ParseXml(reply.body, path.c_str()), "SessionToken");
}

std::string ContainerKeysUrl(const AwsEnvironment& environment) {
  const std::string path = environment.Variable("CONTAINER_CREDENTIALS_RELATIVE_URI");
  return path.empty() ? environment.Variable("CONTAINER_CREDENTIALS_FULL_URI")
                      : "http://169.254.170.2" + path;
}

absl::StatusOr<AwsKeys> KeysOfContainer(const AwsEnvironment& environment) {
  HttpCall call{.url = ContainerKeysUrl(environment),
                .authority_file = environment.AuthorityFile()};
  const std::string host = HostOfUrl(call.url);
  const bool is_agent =
      host == "169.254.170.2" || host == "169.254.170.23" || host == "[fd00:ec2::23]";
  if (!call.url.starts_with("https://") && !is_agent && !IsLoopbackUrl(call.url)) {
    return absl::InvalidArgumentError(
        "AWS_CONTAINER_CREDENTIALS_FULL_URI must use https, loopback, or the agent of ECS or EKS");
  }
  call.headers["authorization"] = environment.Variable("CONTAINER_AUTHORIZATION_TOKEN");
  if (const std::string path = environment.Variable("CONTAINER_AUTHORIZATION_TOKEN_FILE");
      !path.empty()) {
    ASSIGN_OR_RETURN(call.headers["authorization"], ReadTokenFile(path));
  }
  ASSIGN_OR_RETURN(const std::string json, AskLocalService(std::move(call)));
  return KeysInJson(json, "Token");
}

absl::StatusOr<AwsKeys> KeysOfInstance(const AwsEnvironment& environment) {
  const std::string given = environment.Variable("EC2_METADATA_SERVICE_ENDPOINT");
  const std::string root = absl::StrCat(
      given.empty() ? "http://169.254.169.254" : absl::StripSuffix(given, "/"), "/latest/");
  HttpCall call{.method = "PUT",
                .url = root + "api/token",
                .headers = {{"x-aws-ec2-metadata-token-ttl-seconds", "60"}}};
  ASSIGN_OR_RETURN(const std::string token, AskLocalService(call));
  call = {.url = root + "meta-data/iam/security-credentials/",
          .headers = {{"x-aws-ec2-metadata-token", token}}};
  ASSIGN_OR_RETURN(const std::string role, AskLocalService(call));
  absl::StrAppend(&call.url, absl::StripAsciiWhitespace(role));
  ASSIGN_OR_RETURN(const std::string json, AskLocalService(call));
  return KeysInJson(json, "Token");
}

}  // namespace ringleader
