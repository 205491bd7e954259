// Workers that elect a leader and follow a setting. Start several, each with a name of its own.
#include <absl/strings/str_split.h>
#include <absl/time/clock.h>
#include <ringleader/bucket.h>
#include <ringleader/lock.h>

#include <cstdlib>
#include <iostream>

namespace {

std::string Variable(const char* name, const char* fallback) {
  const char* const value = std::getenv(name);
  return value == nullptr ? fallback : value;
}

void Say(const std::string& line) { std::cout << line + "\n" << std::flush; }

// Returns a callback that prints each value of a watch.
auto Show(const std::string& label) {
  return [label](const auto& found) {
    if (!found.ok()) return Say(label + " is unknown: " + std::string(found.status().message()));
    Say(label + " is " + (found->has_value() ? (*found)->value : "not set"));
  };
}

absl::Status Work(const std::string& name) {
  auto client = ringleader::Client::Connect({
      .coordinators = absl::StrSplit(Variable("RING_COORDINATORS", "127.0.0.1:7000"), ','),
      .certificates = Variable("RING_CERTIFICATES", ""),
  });
  if (!client.ok()) return client.status();
  auto settings = (*client)->OpenBucket("settings");
  if (!settings.ok()) return settings.status();
  auto locks = (*client)->OpenLocks();
  if (!locks.ok()) return locks.status();

  auto theme = settings->Watch("theme", Show("the theme"));
  auto leader = locks->Watch("leader", Show("the leader"));
  while (true) {
    auto lock = locks->Lock("leader", {.term = std::chrono::seconds(5), .value = name});
    if (!lock.ok()) return lock.status();
    Say("leading with token " + std::to_string(lock->token()));
    while (lock->IsHeld()) absl::SleepFor(absl::Milliseconds(100));  // The leader works here.
    Say("no longer leading");
  }
}

}  // namespace

int main(int argc, char** argv) {
  const absl::Status failure =
      argc == 2 ? Work(argv[1]) : absl::InvalidArgumentError("give the worker's name");
  std::cerr << "worker: " << failure.message() << "\n";
  return 1;
}
