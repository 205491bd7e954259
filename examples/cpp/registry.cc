// A list of live services. `registry NAME ADDRESS` registers one for as long as it runs, and prints
// the list whenever that changes. A service that is killed drops out when its term ends.
#include <absl/strings/str_join.h>
#include <absl/strings/str_split.h>
#include <absl/time/clock.h>
#include <ringleader/bucket.h>

#include <cstdlib>
#include <iostream>

namespace {

constexpr std::chrono::seconds kTerm{6};

std::string Variable(const char* name, const char* fallback) {
  const char* const value = std::getenv(name);
  return value == nullptr ? fallback : value;
}

void Say(const std::string& line) { std::cout << line + "\n" << std::flush; }

void ShowServices(const absl::StatusOr<ringleader::BucketEntries>& live) {
  if (!live.ok()) return Say("the list is unknown: " + std::string(live.status().message()));
  Say("live: " + absl::StrJoin(live->values, " ", absl::PairFormatter("=")));
}

absl::Status Serve(const std::string& name, const std::string& address) {
  auto client = ringleader::Client::Connect({
      .coordinators = absl::StrSplit(Variable("RING_COORDINATORS", "127.0.0.1:7000"), ','),
      .certificates = Variable("RING_CERTIFICATES", ""),
  });
  if (!client.ok()) return client.status();
  auto registry = (*client)->OpenBucket("registry", {.ordered = true});
  if (!registry.ok()) return registry.status();

  const auto on_lost = [](const absl::Status& cause) {
    Say("the registration has ended: " + std::string(cause.message()));
  };
  auto kept = registry->Keep("services/" + name, address, {.term = kTerm, .on_lost = on_lost});
  if (!kept.ok()) return kept.status();
  // The renewals change no value, so they do not wake this callback.
  auto watch = registry->WatchPrefix("services/", ShowServices);
  while (true) absl::SleepFor(absl::Seconds(1));  // The service works here.
}

}  // namespace

int main(int argc, char** argv) {
  const absl::Status failure = argc == 3 ? Serve(argv[1], argv[2])
                                         : absl::InvalidArgumentError("give a name and an address");
  std::cerr << "registry: " << failure.message() << "\n";
  return 1;
}
