// LevelDB's simple kinds of file over ours, for LevelDbEnv.
#ifndef RINGLEADER_NODE_STORAGE_LEVELDB_FILES_H_
#define RINGLEADER_NODE_STORAGE_LEVELDB_FILES_H_

#include <leveldb/env.h>

#include <algorithm>
#include <memory>
#include <utility>

#include "common/env/file_system.h"
#include "node/storage/leveldb_env.h"

namespace ringleader {

class EnvSequentialFile : public leveldb::SequentialFile {
 public:
  // The file ends for its reader after `bytes_max`.
  EnvSequentialFile(std::unique_ptr<ringleader::RandomAccessFile> file, uint64_t bytes_max)
      : file_(std::move(file)), bytes_max_(bytes_max) {}

  leveldb::Status Read(size_t size, leveldb::Slice* result, char* scratch) override {
    size = std::min<uint64_t>(size, bytes_max_ - std::min(offset_, bytes_max_));
    const auto read = file_->Read(offset_, absl::MakeSpan(scratch, size));
    if (!read.ok()) return ToLevelDb(read.status());
    offset_ += *read;
    *result = leveldb::Slice(scratch, *read);
    return leveldb::Status::OK();
  }
  leveldb::Status Skip(uint64_t size) override {
    offset_ += size;
    return leveldb::Status::OK();
  }

 private:
  const std::unique_ptr<ringleader::RandomAccessFile> file_;
  const uint64_t bytes_max_;
  uint64_t offset_ = 0;
};

class DiscardingFile : public leveldb::WritableFile {
 public:
  leveldb::Status Append(const leveldb::Slice&) override { return leveldb::Status::OK(); }
  leveldb::Status Close() override { return leveldb::Status::OK(); }
  leveldb::Status Flush() override { return leveldb::Status::OK(); }
  leveldb::Status Sync() override { return leveldb::Status::OK(); }
};

class EnvFileLock : public leveldb::FileLock {
 public:
  explicit EnvFileLock(std::unique_ptr<ringleader::FileLock> lock) : lock_(std::move(lock)) {}

 private:
  const std::unique_ptr<ringleader::FileLock> lock_;
};

}  // namespace ringleader

#endif  // RINGLEADER_NODE_STORAGE_LEVELDB_FILES_H_
