// Replaces four functions of LevelDB's static library when a program is linked
// (node/CMakeLists.txt). None changes the format of its files.
#include "node/storage/leveldb_overrides.h"

#include <dlfcn.h>

#include <cstddef>
#include <cstdint>
#include <utility>

#include "common/base/check.h"
#include "common/base/crc32c.h"

namespace leveldb::crc32c {

// Debian builds LevelDB without the processor's CRC-32C instruction, and it checksums every write
// batch and every block that it reads or writes.
uint32_t Extend(uint32_t crc, const char* data, size_t bytes) {
  return ringleader::crc32c::Extend(crc, absl::string_view(data, bytes));
}

}  // namespace leveldb::crc32c

namespace ringleader {

// Replaces Version::UpdateStats, which compacts a file once about a hundred gets have passed over
// it. That rule assumes a disk seek for each, but a Bloom filter answers them. With reads beside
// writes it rewrites the lower levels for every memtable, and no option turns it off. Iterators
// still cause compactions.
bool CompactsAfterGet(const void* version, const void* statistics) __asm__(
    "__wrap__ZN7leveldb7Version11UpdateStatsERKNS0_8GetStatsE");
bool CompactsAfterGet(const void* /*version*/, const void* /*statistics*/) { return false; }

namespace {

// LevelDB creates a database's table cache before it does any I/O, so no other simulated task can
// run on the thread while this is set.
thread_local leveldb::Cache* next_table_cache = nullptr;
// LevelDB does no I/O between creating this and returning its iterator.
thread_local VersionSkipper* newest_skipper = nullptr;

}  // namespace

#ifdef RINGLEADER_SHARED_LEVELDB
// Of the four functions, the shared library exports only this one. The program's definition hides
// it.
leveldb::Cache* OriginalNewCache(size_t capacity) {
  static void* const original = dlsym(RTLD_NEXT, "_ZN7leveldb11NewLRUCacheEm");
  CHECK(original != nullptr);
  return reinterpret_cast<leveldb::Cache* (*)(size_t)>(original)(capacity);
}
leveldb::Cache* NewCacheOrView(size_t capacity) __asm__("_ZN7leveldb11NewLRUCacheEm");
#else
leveldb::Cache* OriginalNewCache(size_t capacity) __asm__("__real__ZN7leveldb11NewLRUCacheEm");
leveldb::Cache* NewCacheOrView(size_t capacity) __asm__("__wrap__ZN7leveldb11NewLRUCacheEm");

using IteratorFactory = leveldb::Iterator*(void*, const void*, leveldb::Iterator*, uint64_t,
                                           uint32_t);
IteratorFactory OriginalNewIterator __asm__(
    "__real__ZN7leveldb13NewDBIteratorEPNS_6DBImplEPKNS_10ComparatorEPNS_8IteratorEmj");
IteratorFactory NewIteratorWithSkipper __asm__(
    "__wrap__ZN7leveldb13NewDBIteratorEPNS_6DBImplEPKNS_10ComparatorEPNS_8IteratorEmj");
leveldb::Iterator* NewIteratorWithSkipper(void* database, const void* order,
                                          leveldb::Iterator* versions, uint64_t sequence,
                                          uint32_t seed) {
  newest_skipper = new VersionSkipper(std::unique_ptr<leveldb::Iterator>(versions), sequence);
  return OriginalNewIterator(database, order, newest_skipper, sequence, seed);
}
#endif
leveldb::Cache* NewCacheOrView(size_t capacity) {
  // A table cache counts files, of which LevelDB allows 50,000. Its default block cache has 8 MiB.
  const bool is_replaced = next_table_cache != nullptr && capacity <= 50'000;
  return is_replaced ? std::exchange(next_table_cache, nullptr) : OriginalNewCache(capacity);
}

DatabaseIterator OpenIterator(leveldb::DB& database, bool fill_cache) {
  leveldb::ReadOptions options;
  options.verify_checksums = true;
  options.fill_cache = fill_cache;
  std::unique_ptr<leveldb::Iterator> live(database.NewIterator(options));
  return {std::move(live), std::exchange(newest_skipper, nullptr)};
}

leveldb::Status OpenWithTableCache(const leveldb::Options& options, const std::string& directory,
                                   std::unique_ptr<leveldb::Cache> table_cache,
                                   leveldb::DB** database) {
  CHECK(options.info_log != nullptr);
  next_table_cache = table_cache.release();
  leveldb::Status opened = leveldb::DB::Open(options, directory, database);
  CHECK(next_table_cache == nullptr) << "this build of LevelDB did not take the table cache";
  return opened;
}

}  // namespace ringleader
