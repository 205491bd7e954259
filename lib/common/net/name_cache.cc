#include "common/net/name_cache.h"

#include <netdb.h>

#include <algorithm>
#include <array>
#include <map>
#include <thread>
#include <utility>

#include "absl/strings/str_join.h"
#include "common/base/logging.h"
#include "common/base/mutex.h"

namespace ringleader {
namespace {

// A lookup can hang for half a minute although a new one would succeed: Docker forwards the name of
// a stopped container to the host's name server. Lookups of one name therefore overlap, while fewer
// than this many are under way in all.
constexpr int kOverlappingLookupsMax = 32;

}  // namespace

HostAddresses ResolveHost(const std::string& host) {
  const addrinfo hints{.ai_socktype = SOCK_STREAM};
  addrinfo* found = nullptr;
  if (const int error = getaddrinfo(host.c_str(), nullptr, &hints, &found); error != 0)
    return absl::UnavailableError(gai_strerror(error));
  std::vector<std::string> addresses;
  for (const addrinfo* each = found; each != nullptr; each = each->ai_next) {
    std::array<char, NI_MAXHOST> text = {};
    if (getnameinfo(each->ai_addr, each->ai_addrlen, text.data(), NI_MAXHOST, nullptr, 0,
                    NI_NUMERICHOST) == 0)
      addresses.emplace_back(text.data());
  }
  freeaddrinfo(found);
  if (addresses.empty()) return absl::UnavailableError("it has no address");
  return addresses;
}

struct NameCache::Entry {
  HostAddresses addresses = absl::UnavailableError("no name server has answered yet");
  absl::Status last_result;
  bool has_logged_failure = false;
  bool is_doubted = false;  // since the last lookup began
  Instant asked;
  uint64_t started = 0;  // counts the lookups
  uint64_t newest_success = 0;
  uint64_t ended = 0;
  std::vector<std::function<void()>> waiters;
};

struct NameCache::Shared {
  void Take(const std::string& host, uint64_t lookup, HostAddresses result) {
    const MutexLock lock(mutex);
    Entry& entry = entries[host];
    --under_way;
    ++entry.ended;
    if (lookup < entry.newest_success) return;
    entry.last_result = result.status();
    if (result.ok()) entry.newest_success = lookup;
    // A name server may rotate its answers, which must not replace a connection.
    if (!entry.addresses.ok() ||
        (result.ok() && !std::ranges::is_permutation(*result, *entry.addresses)))
      entry.addresses = std::move(result);
    for (const auto& done : std::exchange(entry.waiters, {})) done();
  }

  Mutex mutex;
  std::map<std::string, Entry> entries ABSL_GUARDED_BY(mutex);
  int under_way ABSL_GUARDED_BY(mutex) = 0;
};

NameCache::NameCache(NameCacheOptions options)
    : options_(std::move(options)), shared_(std::make_shared<Shared>()) {}

NameCache::~NameCache() {
  const MutexLock lock(shared_->mutex);
  for (auto& [host, entry] : shared_->entries) entry.waiters.clear();
}

HostAddresses NameCache::Find(const std::string& host, bool is_doubted, const Instant& now) {
  const MutexLock lock(shared_->mutex);
  Entry& entry = shared_->entries[host];
  const bool has_failed = !entry.last_result.ok();
  if (!std::exchange(entry.has_logged_failure, has_failed) && has_failed && options_.logs &&
      entry.addresses.ok()) {
    LogWarning("cannot resolve the host name ", host, ": ", entry.last_result.message(),
               ". This process keeps using ", absl::StrJoin(*entry.addresses, ", "),
               ". If that host runs, check DNS");
  }
  entry.is_doubted |= is_doubted || has_failed;
  const bool is_due =
      entry.started == 0 ||
      WaiterElapsed(entry.asked, now) >= (entry.is_doubted ? options_.retry : options_.refresh);
  if (is_due && (entry.started == entry.ended || shared_->under_way < kOverlappingLookupsMax)) {
    entry.asked = now;
    entry.is_doubted = false;
    ++shared_->under_way;
    std::thread([shared = shared_, resolve = options_.resolve, host, lookup = ++entry.started] {
      shared->Take(host, lookup, resolve(host));
    }).detach();
  }
  return entry.addresses;
}

void NameCache::AfterFirstLookup(const std::string& host, std::function<void()> done) {
  const MutexLock lock(shared_->mutex);
  Entry& entry = shared_->entries[host];
  if (entry.ended > 0) return done();
  entry.waiters.push_back(std::move(done));
}

}  // namespace ringleader
