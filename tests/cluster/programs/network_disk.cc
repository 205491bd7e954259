// A preloaded library that gives a process a small page cache in front of a network disk.
//
// The cache has DISK_CACHE_MIB (64). A read that misses it takes DISK_READ_US (1000), and any
// number of reads may wait at once. A sequential read brings 128 KiB more. With RWF_NOWAIT a miss
// fails, and if DISK_LACKS_NOWAIT is 1, every such read does, as on overlayfs. Writes and limits of
// IOPS or bandwidth are not modelled.
#include <sys/mman.h>
#include <sys/stat.h>
#include <sys/syscall.h>
#include <sys/uio.h>
#include <unistd.h>

#include <array>
#include <atomic>
#include <cerrno>
#include <cstdint>
#include <cstdlib>

namespace {

constexpr uint64_t kPageBytes = 4096;
constexpr uint64_t kReadAheadBytes = 128 << 10;

uint64_t Setting(const char* name, uint64_t usual) {
  const char* const text = std::getenv(name);
  return text == nullptr ? usual : std::strtoull(text, nullptr, 10);
}

const uint64_t read_us = Setting("DISK_READ_US", 1000);
const bool lacks_nowait = Setting("DISK_LACKS_NOWAIT", 0) == 1;
const uint64_t slot_count = (Setting("DISK_CACHE_MIB", 64) << 20) / kPageBytes;
auto* const slots = static_cast<std::atomic<uint64_t>*>(mmap(nullptr, slot_count * sizeof(uint64_t),
                                                             PROT_READ | PROT_WRITE,
                                                             MAP_PRIVATE | MAP_ANONYMOUS, -1, 0));
std::array<std::atomic<uint64_t>, 1 << 16> last_ends;  // by descriptor

// Returns whether all pages of the range were cached, and caches them if `fills`.
bool Touch(uint64_t inode, uint64_t from, uint64_t to, bool fills) {
  bool is_cached = true;
  for (uint64_t page = from / kPageBytes; page * kPageBytes < to; ++page) {
    std::atomic<uint64_t>& slot = slots[((inode * 0x9E3779B97F4A7C15 >> 20) + page) % slot_count];
    const uint64_t tag = inode << 28 | page;
    is_cached &= slot == tag;
    if (fills) slot = tag;
  }
  return is_cached;
}

// Returns false if the read would have to wait and may not.
bool Fetch(int file, uint64_t at, uint64_t bytes, bool may_wait) {
  struct stat status = {};
  if (slots == nullptr || fstat(file, &status) != 0 || !S_ISREG(status.st_mode)) return true;
  std::atomic<uint64_t>& last_end = last_ends[file % last_ends.size()];
  if (!Touch(status.st_ino, at, at + bytes, /*fills=*/false)) {
    if (!may_wait) return false;
    const uint64_t ahead = last_end == at ? kReadAheadBytes : 0;
    usleep(read_us);
    Touch(status.st_ino, at, at + bytes + ahead, /*fills=*/true);
  }
  last_end = at + bytes;
  return true;
}

}  // namespace

extern "C" ssize_t pread(int file, void* out, size_t bytes, off_t at) {
  Fetch(file, at, bytes, /*may_wait=*/true);
  return syscall(SYS_pread64, file, out, bytes, at);
}

extern "C" ssize_t preadv2(int file, const iovec* parts, int count, off_t at, int flags) {
  uint64_t bytes = 0;
  for (int i = 0; i < count; ++i) bytes += parts[i].iov_len;
  const bool may_wait = (flags & RWF_NOWAIT) == 0;
  if ((may_wait || !lacks_nowait) && Fetch(file, at, bytes, may_wait))
    return syscall(SYS_preadv2, file, parts, count, at, 0, flags & ~RWF_NOWAIT);
  errno = lacks_nowait ? EOPNOTSUPP : EAGAIN;
  return -1;
}
