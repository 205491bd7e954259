// key-value-worker runs a KeyValueWorker against a real cluster, for nemesis_key_value.py.
//
//   key-value-worker run COORDINATORS ID    prints its events; stops writing when its input ends
//   key-value-worker check COUNTER ID...    checks the events on its input
#include <iostream>

#include "absl/strings/str_cat.h"
#include "absl/strings/str_split.h"
#include "common/net/grpc_network.h"
#include "tests/simulation/key_value/key_value_worker.h"

namespace ringleader::simulation {
namespace {

// SteppingClock steps every four seconds. The time of day moves to within an hour of the truth, and
// the other clocks gain 2 ms, which is within the drift bound of a lease.
class SteppingClock : public Clock {
 public:
  explicit SteppingClock(uint64_t seed) : seed_(seed) {}

  Instant Now() const override {
    const Instant now = SystemClock().Now();
    const Duration gained = Steps(now) * std::chrono::milliseconds(2);
    return {now.raw + gained, now.boot + gained};
  }
  int64_t WallMicros() const override {
    return SystemClock().WallMicros() +
           Random(seed_ << 32 | Steps(SystemClock().Now())).Between(-3600, 3600) * 1'000'000;
  }

 private:
  int64_t Steps(const Instant& now) const {
    return (now.raw - began_.raw) / std::chrono::seconds(4);
  }

  const uint64_t seed_;
  const Instant began_ = SystemClock().Now();
};

[[noreturn]] void RunWorker(const std::string& coordinators, uint64_t id) {
  SteppingClock clock(id);
  const ClientOptions options{
      .coordinators = absl::StrSplit(coordinators, ','),
      .route = id % 3 == 0 ? RoutePolicy::kCoordinators : RoutePolicy::kAuto};
  client::Connection connection(client::RouterOptionsOf(options), NewGrpcNetwork({}),
                                SystemThreads(), clock, Random(SystemEntropy()),
                                {.bytes_max = id % 2 << 20});
  KeyValueWorker worker(connection, id,
                        {[] { return SystemClock().Now().raw.count(); },
                         [](const KeyValueEvent& event) {
                           std::cout << static_cast<char>(event.kind) +
                                            absl::StrCat(" ", event.worker, " ", event.number, " ",
                                                         event.time_ns, "\n")
                                     << std::flush;
                           // Slow callbacks make the watches skip values.
                           if (event.kind == KeyValueEvent::Kind::kSawKey)
                             BlockFor(std::chrono::milliseconds(300));
                         }});
  while (!worker.Start().ok()) BlockFor(std::chrono::milliseconds(200));
  std::cin.get();
  worker.Stop();
  while (!worker.IsIdle()) BlockFor(std::chrono::milliseconds(50));
  std::cout << "idle\n" << std::flush;
  while (true) BlockFor(std::chrono::hours(1));
}

int CheckInput(uint64_t counter, const std::vector<uint64_t>& running) {
  std::vector<KeyValueEvent> events;
  KeyValueEvent event;
  for (char kind = 0; std::cin >> kind >> event.worker >> event.number >> event.time_ns;) {
    event.kind = static_cast<KeyValueEvent::Kind>(kind);
    events.push_back(event);
  }
  const std::string violation =
      std::cin.eof() ? CheckKeyValueHistory(events, counter, running) : "an event is malformed";
  std::cout << violation;
  return violation.empty() ? 0 : 1;
}

}  // namespace
}  // namespace ringleader::simulation

int main(int argc, char** argv) {
  if (argc < 4) return 2;
  std::vector<uint64_t> ids;
  for (int i = 3; i < argc; ++i) ids.push_back(std::stoull(argv[i]));
  if (std::string(argv[1]) == "run") ringleader::simulation::RunWorker(argv[2], ids[0]);
  return ringleader::simulation::CheckInput(std::stoull(argv[2]), ids);
}
