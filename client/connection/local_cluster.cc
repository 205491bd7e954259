#include "ringleader/local_cluster.h"

#include <spawn.h>
#include <sys/socket.h>
#include <sys/wait.h>
#include <unistd.h>

#include <array>
#include <cerrno>
#include <cstdlib>
#include <cstring>
#include <optional>

#include "absl/strings/ascii.h"
#include "absl/strings/match.h"
#include "absl/strings/str_cat.h"
#include "absl/strings/strip.h"
#include "ringleader/error.h"

namespace ringleader {
namespace {

// Returns an errno value, or 0.
int SpawnOnSocket(std::vector<std::string> words, int socket, pid_t& process) {
  std::vector<char*> arguments(words.size() + 1);
  for (size_t i = 0; i < words.size(); ++i) arguments[i] = words[i].data();
  std::string free_port = "RING_DYNAMODB_LISTEN=127.0.0.1:0";
  std::vector<char*> variables = {free_port.data()};
  // A variable such as RING_DATA must not direct a test to real data.
  for (char** variable = environ; *variable != nullptr; ++variable) {
    if (!absl::StartsWith(*variable, "RING_")) variables.push_back(*variable);
  }
  variables.push_back(nullptr);
  posix_spawn_file_actions_t files;
  posix_spawn_file_actions_init(&files);
  posix_spawn_file_actions_adddup2(&files, socket, STDIN_FILENO);
  posix_spawn_file_actions_adddup2(&files, socket, STDOUT_FILENO);
  const int error =
      posix_spawnp(&process, arguments[0], &files, nullptr, arguments.data(), variables.data());
  posix_spawn_file_actions_destroy(&files);
  return error;
}

std::optional<std::string> ReadOutputLine(int socket) {
  std::string line;
  while (true) {
    char letter = 0;
    const ssize_t count = read(socket, &letter, 1);
    if (count < 0 && errno == EINTR) continue;
    if (count <= 0) return std::nullopt;
    if (letter == '\n') return line;
    line += letter;
  }
}

}  // namespace

absl::StatusOr<std::unique_ptr<LocalCluster>> LocalCluster::Start(
    const std::vector<std::string>& arguments) {
  const absl::string_view folder = absl::NullSafeStringView(std::getenv("RINGLEADER_BIN"));
  std::vector<std::string> words = {absl::StrCat(folder, folder.empty() ? "" : "/", "ringleader"),
                                    "start", "--stop-with-stdin"};
  words.insert(words.end(), arguments.begin(), arguments.end());
  std::array<int, 2> ends{};
  if (socketpair(AF_UNIX, SOCK_STREAM | SOCK_CLOEXEC, 0, ends.data()) != 0)
    return MakeError(ErrorKind::kUnavailable,
                     absl::StrCat("cannot create a socket: ", std::strerror(errno)));
  std::unique_ptr<LocalCluster> cluster(new LocalCluster());
  cluster->socket_ = ends[0];
  pid_t process = 0;
  const int error = SpawnOnSocket(words, ends[1], process);
  close(ends[1]);
  if (error != 0) {
    return MakeError(
        ErrorKind::kUnavailable,
        absl::StrCat(
            "cannot run ", words[0], ": ", std::strerror(error),
            "; put Ringleader's programs on the PATH, or set RINGLEADER_BIN to their folder"));
  }
  cluster->process_ = process;
  while (const std::optional<std::string> line = ReadOutputLine(cluster->socket_)) {
    if (*line == "Ringleader is ready.") return cluster;
    if (absl::string_view rest = *line; absl::ConsumePrefix(&rest, "gRPC "))
      cluster->address_ = std::string(absl::StripAsciiWhitespace(rest));
  }
  return MakeError(ErrorKind::kUnavailable,
                   "`ringleader start` ended before it was ready; standard error has the cause");
}

LocalCluster::~LocalCluster() {
  shutdown(socket_, SHUT_WR);
  while (process_ != 0 && waitpid(process_, nullptr, 0) < 0 && errno == EINTR) {
  }
  close(socket_);
}

}  // namespace ringleader
