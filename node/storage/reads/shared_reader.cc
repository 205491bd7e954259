#include "node/storage/reads/shared_reader.h"

#include <memory>

#include "common/base/status.h"
#include "node/storage/leveldb_env.h"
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

}  // namespace ringleader
