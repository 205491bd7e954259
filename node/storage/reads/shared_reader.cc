#include "node/storage/reads/shared_reader.h"

#include <memory>

#include "common/base/status.h"
#include "node/storage/database/database.h"

namespace ringleader {

void SharedReader::Close() {
  MutexLock lock(mutex_);
  database_ = nullptr;
  while (users_ > 0) idle_.Wait(lock);
}

absl::Status SharedReader::Use(absl::FunctionRef<absl::Status(Database&)> read) {
  MutexLock lock(mutex_);
  Database* const database = database_;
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
  RETURN_IF_ERROR(Use([&](Database& database) {
    return FromLevelDb(database.Get(key, &value, fill_cache), "reading");
  }));
  return value;
}

absl::Status SharedReader::VisitSome(model::KeyRange& keys, size_t bytes_max, Visit visit) {
  return Use([&](Database& database) -> absl::Status {
    const auto iterator = database.NewIterator(/*fill_cache=*/false, keys);
    size_t bytes = 0;
    for (iterator->SeekToFirst(); iterator->Valid() && bytes < bytes_max; iterator->Next()) {
      bytes += iterator->key().size() + iterator->value().size();
      RETURN_IF_ERROR(visit(ViewOf(iterator->key()), ViewOf(iterator->value())));
    }
    keys.start = iterator->Valid() ? iterator->key().ToString() : keys.limit;
    return FromLevelDb(iterator->status(), "scanning");
  });
}

uint64_t SharedReader::LoadPage(const Footprint& footprint) {
  uint64_t bytes = 0;
  const auto load = [&](Database& database) {
    const auto iterator = database.NewIterator(footprint.fills_cache, footprint.page);
    leveldb::Iterator& at = *iterator;
    footprint.backward ? at.SeekToLast() : at.SeekToFirst();
    for (uint32_t records = 1; at.Valid(); ++records) {
      bytes += at.value().size();
      if (footprint.referred_key) {
        const std::string key = footprint.referred_key(ViewOf(at.key()), ViewOf(at.value()));
        bytes += Get(key).value_or("").size();
      }
      if (records == footprint.records_max || bytes >= footprint.bytes_max) break;
      footprint.backward ? at.Prev() : at.Next();
    }
    return absl::OkStatus();
  };
  Use(load).IgnoreError();
  return bytes;
}

}  // namespace ringleader
