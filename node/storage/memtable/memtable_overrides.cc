// Redirects the six functions of LevelDB's private class MemTable to Memtable when a program is
// linked (node/CMakeLists.txt). A memtable is never stored, so no format changes.
//
// LevelDB still allocates its own object and counts its references. The first word of that object
// belongs to its comparator, which only the replaced functions use, so it holds our table instead.
// Every database here has the bytewise order.
#include <cstdint>
#include <memory>
#include <string>

#include "leveldb/db.h"
#include "node/storage/memtable/memtable.h"

namespace ringleader::memtable_overrides {

static_assert(leveldb::kMajorVersion == 1 && leveldb::kMinorVersion == 23,
              "compare Shell and LookupKey with db/memtable.h and db/dbformat.h of this version");

struct Replacement {
  void* first_word = nullptr;
  Memtable table;
};

struct Shell {
  Replacement* replacement;
};

struct LookupKey {
  const char* start;
  const char* internal_key;
  const char* end;
};

constexpr uint64_t kTypeBits = 8;
constexpr uint8_t kTypeDeletion = 0;

void OriginalConstruct(Shell* shell, const void* order) __asm__(
    "__real__ZN7leveldb8MemTableC1ERKNS_21InternalKeyComparatorE");
void Construct(Shell* shell, const void* order) __asm__(
    "__wrap__ZN7leveldb8MemTableC1ERKNS_21InternalKeyComparatorE");
void Construct(Shell* shell, const void* order) {
  OriginalConstruct(shell, order);
  shell->replacement = new Replacement{.first_word = shell->replacement, .table = {}};
}

void OriginalDestroy(Shell* shell) __asm__("__real__ZN7leveldb8MemTableD1Ev");
void Destroy(Shell* shell) __asm__("__wrap__ZN7leveldb8MemTableD1Ev");
void Destroy(Shell* shell) {
  const std::unique_ptr<Replacement> replacement(shell->replacement);
  shell->replacement = static_cast<Replacement*>(replacement->first_word);
  OriginalDestroy(shell);
}

void Add(Shell* shell, uint64_t sequence, uint32_t type, const leveldb::Slice& key,
         const leveldb::Slice&
             value) __asm__("__wrap__ZN7leveldb8MemTable3AddEmNS_9ValueTypeERKNS_5SliceES4_");
void Add(Shell* shell, uint64_t sequence, uint32_t type, const leveldb::Slice& key,
         const leveldb::Slice& value) {
  shell->replacement->table.Add({key.data(), key.size()}, sequence << kTypeBits | type,
                                {value.data(), value.size()});
}

bool Get(Shell* shell, const LookupKey& key, std::string* value, leveldb::Status* status) __asm__(
    "__wrap__ZN7leveldb8MemTable3GetERKNS_9LookupKeyEPNSt7__cxx1112basic_stringIcSt11char_traitsIc"
    "ESaIcEEEPNS_6StatusE");
bool Get(Shell* shell, const LookupKey& key, std::string* value, leveldb::Status* status) {
  const auto version = shell->replacement->table.Find({key.internal_key, key.end});
  if (!version.has_value()) return false;
  if (static_cast<uint8_t>(version->tag) == kTypeDeletion) {
    *status = leveldb::Status::NotFound(leveldb::Slice());
  } else {
    value->assign(version->value);
  }
  return true;
}

leveldb::Iterator* NewIterator(Shell* shell) __asm__("__wrap__ZN7leveldb8MemTable11NewIteratorEv");
leveldb::Iterator* NewIterator(Shell* shell) {
  return shell->replacement->table.NewIterator().release();
}

size_t MemoryUsage(Shell* shell) __asm__("__wrap__ZN7leveldb8MemTable22ApproximateMemoryUsageEv");
size_t MemoryUsage(Shell* shell) { return shell->replacement->table.memory_bytes(); }

// LevelDB flushes every version of a key, for the sake of snapshots. We take none, and a read that
// began before the flush keeps the memtable, so only the newest version is written.
using FlushFunction = leveldb::Status(const std::string&, leveldb::Env*, const leveldb::Options&,
                                      void*, leveldb::Iterator*, void*);
FlushFunction OriginalFlush __asm__(
    "__real__ZN7leveldb10BuildTableERKNSt7__cxx1112basic_stringIcSt11char_traitsIcESaIcEEEPNS_3Env"
    "ERKNS_7OptionsEPNS_10TableCacheEPNS_8IteratorEPNS_12FileMetaDataE");
FlushFunction Flush __asm__(
    "__wrap__ZN7leveldb10BuildTableERKNSt7__cxx1112basic_stringIcSt11char_traitsIcESaIcEEEPNS_3Env"
    "ERKNS_7OptionsEPNS_10TableCacheEPNS_8IteratorEPNS_12FileMetaDataE");
leveldb::Status Flush(const std::string& directory, leveldb::Env* env,
                      const leveldb::Options& options, void* tables, leveldb::Iterator* memtable,
                      void* file) {
  Memtable::SkipOlderVersions(*memtable);
  return OriginalFlush(directory, env, options, tables, memtable, file);
}

}  // namespace ringleader::memtable_overrides
