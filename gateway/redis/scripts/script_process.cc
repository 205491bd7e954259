#include "gateway/redis/scripts/script_process.h"

#ifndef RINGLEADER_WITHOUT_LUA
#include <seccomp.h>
#endif
#include <sys/prctl.h>
#include <sys/resource.h>
#include <sys/time.h>
#include <unistd.h>

#include <array>
#include <cerrno>
#include <csignal>
#include <cstdlib>

#include "absl/base/config.h"
#include "common/env/random.h"
#include "gateway/redis/scripts/interpreter.h"
#include "gateway/redis/scripts/messages.h"
#include "gateway/redis/scripts/script_name.h"
#include "gateway/redis/scripts/string_hash.h"

namespace ringleader::redis {
namespace {

// Covers Lua's memory, the messages, and the buffers that cjson allocates by itself.
constexpr rlim_t kScriptProcessBytesMax = 6 * kLuaBytesMax;
constexpr time_t kScriptProcessorSecondsMax = 1;

// The socket to the gateway. The process ends when the socket fails.
class GatewaySocket {
 public:
  static void Send(const std::string& bytes) {
    for (size_t sent = 0; sent < bytes.size();) {
      const ssize_t count = write(STDIN_FILENO, bytes.data() + sent, bytes.size() - sent);
      if (count <= 0) std::_Exit(0);
      sent += static_cast<size_t>(count);
    }
  }

  Arguments Receive() {
    while (true) {
      const ssize_t count = read(STDIN_FILENO, buffer_.data(), buffer_.size());
      if (count <= 0) std::_Exit(0);
      // The two sides take turns, so no bytes follow a message.
      absl::string_view input(buffer_.data(), static_cast<size_t>(count));
      absl::StatusOr<Arguments> message = parser_.Next(input);
      if (!message.ok()) std::_Exit(1);
      if (!message->empty()) return *std::move(message);
    }
  }

 private:
  RequestParser parser_{kScriptMessageBytesMax};
  std::array<char, 64 << 10> buffer_{};
};

#ifndef RINGLEADER_WITHOUT_LUA
bool Confine() {
#if defined(ABSL_HAVE_ADDRESS_SANITIZER) || defined(ABSL_HAVE_THREAD_SANITIZER)
  const rlimit memory = {RLIM_INFINITY, RLIM_INFINITY};  // the shadow memory counts as data
#else
  const rlimit memory = {kScriptProcessBytesMax, kScriptProcessBytesMax};
#endif
  const rlimit no_core = {0, 0};
  if (prctl(PR_SET_PDEATHSIG, SIGKILL) != 0 || prctl(PR_SET_NAME, "ring-lua") != 0 ||
      setrlimit(RLIMIT_DATA, &memory) != 0 || setrlimit(RLIMIT_CORE, &no_core) != 0) {
    return false;
  }
  scmp_filter_ctx filter = seccomp_init(SCMP_ACT_ERRNO(EPERM));
  if (filter == nullptr) return false;
  bool is_confined = true;
  for (const int call : {SCMP_SYS(read), SCMP_SYS(write), SCMP_SYS(brk), SCMP_SYS(mmap),
                         SCMP_SYS(munmap), SCMP_SYS(mremap), SCMP_SYS(madvise), SCMP_SYS(futex),
                         SCMP_SYS(setitimer), SCMP_SYS(rt_sigreturn), SCMP_SYS(exit_group)}) {
    is_confined &= seccomp_rule_add(filter, SCMP_ACT_ALLOW, call, 0) == 0;
  }
#ifdef ABSL_HAVE_ADDRESS_SANITIZER
  // The sanitizer calls this at each longjmp, by which Lua raises its errors.
  is_confined &= seccomp_rule_add(filter, SCMP_ACT_ALLOW, SCMP_SYS(sigaltstack), 0) == 0;
#endif
  is_confined &= seccomp_load(filter) == 0;
  seccomp_release(filter);
  return is_confined;
}

// The timer counts the process's own instructions, so neither a busy machine nor the system calls
// for its commands end a script early. SIGVTALRM kills.
bool RestartScriptTimer() {
  const itimerval timer = {.it_interval = {}, .it_value = {kScriptProcessorSecondsMax, 0}};
  return setitimer(ITIMER_VIRTUAL, &timer, nullptr) == 0;
}
#endif

}  // namespace

bool IsScriptProcess(int argc, char** argv) {
  return argc == 1 && absl::string_view(argv[0]) == kScriptProcessName;
}

#ifdef RINGLEADER_WITHOUT_LUA
int RunScriptProcess() {
  for (GatewaySocket gateway;;) {
    gateway.Receive();
    GatewaySocket::Send(
        EncodeMessage({kDoneMessage, "-ERR scripts need a build with -DRINGLEADER_LUA=ON\r\n"}));
  }
}
#else
int RunScriptProcess() {
  Random seeds(SystemEntropy());
  ScriptName("");  // OpenSSL opens files at its first use
  CheckLuaLayout();
  const bool is_confined = Confine();
  GatewaySocket gateway;
  Interpreter interpreter([&gateway](const std::string& messages) {
    GatewaySocket::Send(messages);
    return gateway.Receive();
  });
  while (true) {
    std::srand(static_cast<unsigned>(seeds.Next()));  // for math.random
    Arguments message = gateway.Receive();
    const std::optional<std::string> messages =
        is_confined && RestartScriptTimer()
            ? interpreter.Interpret(std::move(message))
            : EncodeMessage(
                  {kDoneMessage, "-ERR scripts need seccomp, which this system refuses\r\n"});
    if (!messages.has_value()) return 1;
    RestartScriptTimer();  // freeing the state is not part of the script
    GatewaySocket::Send(*messages);
    interpreter.Clear();
  }
}
#endif

}  // namespace ringleader::redis
