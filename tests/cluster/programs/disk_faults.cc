// A disk that fails, for the tests of tests/cluster: a library that is loaded before the C library
// (LD_PRELOAD) and makes reads, writes and syncs of regular files fail with EIO, as a program sees
// it when the device does. Only calls that go by a file descriptor, as all of ours do
// (common/env/posix_file_system.cc).
//
// The file that RING_DISK_FAULTS names is mapped: three bytes, one each for reads, writes, syncs:
// of 255 calls, how many fail. A fourth may delay each sync, in units of 10 ms. A fifth may limit
// the disk to so many MB a second: a sync then waits for its file's bytes, behind earlier syncs.
// Whoever breaks the disk changes them while the process runs.
#include <dlfcn.h>
#include <fcntl.h>
#include <sys/mman.h>
#include <sys/stat.h>
#include <sys/uio.h>
#include <unistd.h>

#include <algorithm>
#include <array>
#include <atomic>
#include <cerrno>
#include <chrono>
#include <cstdint>
#include <cstdlib>
#include <mutex>
#include <thread>

namespace {

enum Kind { kRead, kWrite, kSync, kSyncDelay, kBandwidth, kKinds };

const volatile uint8_t* MapRates() {
  const char* const path = std::getenv("RING_DISK_FAULTS");
  if (path == nullptr) return nullptr;
  const int file = open(path, O_RDONLY | O_CLOEXEC);
  if (file < 0) return nullptr;
  void* const mapped = mmap(nullptr, kKinds, PROT_READ, MAP_SHARED, file, 0);
  close(file);
  return mapped == MAP_FAILED ? nullptr : static_cast<const volatile uint8_t*>(mapped);
}

const volatile uint8_t* Rates() {
  static const volatile uint8_t* const rates = MapRates();
  return rates;
}

std::array<std::atomic<uint64_t>, 1 << 16> unsynced_bytes;  // by descriptor

ssize_t Written(int file, ssize_t bytes) {
  if (bytes > 0) unsynced_bytes[file % unsynced_bytes.size()] += bytes;
  return bytes;
}

void AwaitBandwidth(int file) {
  const uint64_t bytes = unsynced_bytes[file % unsynced_bytes.size()].exchange(0);
  const uint64_t bytes_per_us = Rates() == nullptr ? 0 : Rates()[kBandwidth];
  if (bytes_per_us == 0) return;
  static std::mutex mutex;
  static std::chrono::steady_clock::time_point busy_until;
  std::unique_lock lock(mutex);
  const auto done = busy_until = std::max(busy_until, std::chrono::steady_clock::now()) +
                                 std::chrono::microseconds(bytes / bytes_per_us);
  lock.unlock();
  std::this_thread::sleep_until(done);
}

// Whether this call is one of those that fail.
bool Fails(int file, Kind kind) {
  const volatile uint8_t* const rates = Rates();
  if (kind == kSync) AwaitBandwidth(file);
  if (rates != nullptr && kind == kSync && rates[kSyncDelay] != 0)
    usleep(10'000 * rates[kSyncDelay]);
  if (rates == nullptr || rates[kind] == 0) return false;
  struct stat attributes;
  if (fstat(file, &attributes) != 0 || !S_ISREG(attributes.st_mode)) return false;
  static std::atomic<uint32_t> calls{0};
  // A multiplicative hash: which calls fail is spread, and needs no state beyond a counter.
  const uint32_t draw = (calls.fetch_add(1) * 2654435761u) >> 24;
  if (draw >= rates[kind]) return false;
  errno = EIO;
  return true;
}

template <typename Function>
Function* Real(const char* name) {
  return reinterpret_cast<Function*>(dlsym(RTLD_NEXT, name));
}

}  // namespace

extern "C" {

ssize_t pread(int file, void* to, size_t bytes, off_t offset) {
  static auto* const real = Real<ssize_t(int, void*, size_t, off_t)>("pread");
  return Fails(file, kRead) ? -1 : real(file, to, bytes, offset);
}

ssize_t pread64(int file, void* to, size_t bytes, off64_t offset) {
  static auto* const real = Real<ssize_t(int, void*, size_t, off64_t)>("pread64");
  return Fails(file, kRead) ? -1 : real(file, to, bytes, offset);
}

ssize_t preadv2(int file, const iovec* to, int count, off_t offset, int flags) {
  static auto* const real = Real<ssize_t(int, const iovec*, int, off_t, int)>("preadv2");
  return Fails(file, kRead) ? -1 : real(file, to, count, offset, flags);
}

ssize_t write(int file, const void* from, size_t bytes) {
  static auto* const real = Real<ssize_t(int, const void*, size_t)>("write");
  return Fails(file, kWrite) ? -1 : Written(file, real(file, from, bytes));
}

ssize_t pwrite(int file, const void* from, size_t bytes, off_t offset) {
  static auto* const real = Real<ssize_t(int, const void*, size_t, off_t)>("pwrite");
  return Fails(file, kWrite) ? -1 : Written(file, real(file, from, bytes, offset));
}

ssize_t pwritev(int file, const iovec* from, int count, off_t offset) {
  static auto* const real = Real<ssize_t(int, const iovec*, int, off_t)>("pwritev");
  return Fails(file, kWrite) ? -1 : Written(file, real(file, from, count, offset));
}

ssize_t pwritev64(int file, const iovec* from, int count, off64_t offset) {
  static auto* const real = Real<ssize_t(int, const iovec*, int, off64_t)>("pwritev64");
  return Fails(file, kWrite) ? -1 : Written(file, real(file, from, count, offset));
}

int fsync(int file) {
  static auto* const real = Real<int(int)>("fsync");
  return Fails(file, kSync) ? -1 : real(file);
}

int fdatasync(int file) {
  static auto* const real = Real<int(int)>("fdatasync");
  return Fails(file, kSync) ? -1 : real(file);
}

}  // extern "C"
