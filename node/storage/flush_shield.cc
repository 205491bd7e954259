#include "node/storage/flush_shield.h"

#include <algorithm>
#include <utility>

namespace ringleader {
namespace {

class TableCopy : public leveldb::RandomAccessFile {
 public:
  explicit TableCopy(std::shared_ptr<const std::string> bytes) : bytes_(std::move(bytes)) {}

  leveldb::Status Read(uint64_t offset, size_t size, leveldb::Slice* result,
                       char* scratch) const override {
    const size_t start = std::min<uint64_t>(offset, bytes_->size());
    *result = leveldb::Slice(scratch, bytes_->copy(scratch, size, start));
    return leveldb::Status::OK();
  }

 private:
  const std::shared_ptr<const std::string> bytes_;
};

}  // namespace

void FlushShield::SetRaised(bool is_raised) {
  MutexLock lock(mutex_);
  is_raised_ = is_raised;
}

bool FlushShield::is_raised() const {
  MutexLock lock(mutex_);
  return is_raised_;
}

void FlushShield::NoteConcealed() {
  MutexLock lock(mutex_);
  has_concealed_ = true;
}

bool FlushShield::has_concealed() const {
  MutexLock lock(mutex_);
  return has_concealed_;
}

void FlushShield::KeepCopy(const std::string& path, std::string table) {
  MutexLock lock(mutex_);
  copies_[path] = std::make_shared<const std::string>(std::move(table));
}

void FlushShield::DropCopy(const std::string& path) {
  MutexLock lock(mutex_);
  copies_.erase(path);
}

std::unique_ptr<leveldb::RandomAccessFile> FlushShield::OpenCopy(const std::string& path) const {
  MutexLock lock(mutex_);
  const auto copy = copies_.find(path);
  return copy == copies_.end() ? nullptr : std::make_unique<TableCopy>(copy->second);
}

}  // namespace ringleader
