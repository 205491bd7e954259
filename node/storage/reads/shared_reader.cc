#include "node/storage/reads/shared_reader.h"

#include <memory>

#include "common/base/status.h"
#include "node/storage/leveldb_env.h"
#include "node/storage/leveldb_overrides.h"
#include "node/storage/leveldb_slice.h"

namespace ringleader {

void SharedReader::Close() {
  MutexLock lock(mutex_);
  database_ = nullptr;
  while (users_ > 0) idle_.Wait(lock);
}

absl::Status SharedReader::Use(absl::FunctionRef<absl::Status(leveldb::DB&)> read) {
  MutexLock lock(mutex_);
  leveldb::DB* const database = database_;
  if (database == nullptr) return absl::CancelledError("the store is closed");
  ++users_;
  lock.Unlock();
  absl::Status status = read(*database);
  lock.Lock();
  if (--users_ == 0 && database_ == nullptr) idle_.NotifyAll();
  return status;
}

absl::StatusOr<std::string> SharedReader::Get(absl::string_view key, bool fill_cache) {
  std::string value;
  RETURN_IF_ERROR(Use([&](leveldb::DB& database) {
    leveldb::ReadOptions options;
    options.verify_checksums = true;
    options.fill_cache = fill_cache;
    return FromLevelDb(database.Get(options, SliceOf(key), &value), "reading");
  }));
  return value;
}

absl::Status SharedReader::VisitSome(model::KeyRange& keys, size_t bytes_max, Visit visit) {
  return Use([&](leveldb::DB& database) -> absl::Status {
    leveldb::ReadOptions options;
    options.verify_checksums = true;
    options.fill_cache = false;
    const std::unique_ptr<leveldb::Iterator> iterator(database.NewIterator(options));
    const auto is_inside = [&] {
      return iterator->Valid() && iterator->status().ok() && ViewOf(iterator->key()) < keys.limit;
    };
    size_t bytes = 0;
    for (iterator->Seek(keys.start); is_inside() && bytes < bytes_max; iterator->Next()) {
      bytes += iterator->key().size() + iterator->value().size();
      RETURN_IF_ERROR(visit(ViewOf(iterator->key()), ViewOf(iterator->value())));
    }
    keys.start = is_inside() ? iterator->key().ToString() : keys.limit;
    return FromLevelDb(iterator->status(), "scanning");
  });
}

uint64_t SharedReader::LoadPage(const Footprint& footprint) {
  const model::KeyRange& keys = footprint.page;
  uint64_t bytes = 0;
  const auto load = [&](leveldb::DB& database) {
    const DatabaseIterator opened = OpenIterator(database, footprint.fills_cache);
    if (opened.versions != nullptr) opened.versions->Bound(keys.start, keys.limit, nullptr);
    leveldb::Iterator& at = *opened.live;
    at.Seek(footprint.backward ? keys.limit : keys.start);
    if (footprint.backward) at.Valid() ? at.Prev() : at.SeekToLast();
    for (uint32_t records = 1; at.Valid() && at.status().ok() && keys.Contains(ViewOf(at.key()));
         ++records) {
      bytes += at.value().size();
      if (footprint.referred_key)
        bytes += Get(footprint.referred_key(ViewOf(at.value()))).value_or("").size();
      if (records == footprint.records_max || bytes >= footprint.bytes_max) break;
      footprint.backward ? at.Prev() : at.Next();
    }
    return absl::OkStatus();
  };
  Use(load).IgnoreError();
  return bytes;
}

}  // namespace ringleader
