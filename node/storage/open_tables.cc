#include "node/storage/open_tables.h"

#include <algorithm>
#include <utility>

#include "common/base/status.h"
#include "node/storage/leveldb_env.h"
#include "node/storage/reads/disk_reads.h"

namespace ringleader {
namespace {

// An index and a filter take about a hundredth of their table.
constexpr uint64_t kTableBytesPerMemoryByte = 100;
constexpr uint64_t kTablesOfDatabaseMax = 50'000;
// The cache rounds the capacity of each of its 16 shards up. A finer unit keeps the total exact.
constexpr size_t kDescriptorCharge = 16;

class ReopeningFile : public leveldb::RandomAccessFile {
 public:
  ReopeningFile(leveldb::Cache& descriptors, FileSystem& files, std::string path, DiskReads* disk)
      : descriptors_(descriptors), files_(files), path_(std::move(path)), disk_(disk) {}
  ~ReopeningFile() override { descriptors_.Erase(key()); }

  // Returns the descriptor's entry, which the caller must release.
  absl::StatusOr<leveldb::Cache::Handle*> Acquire() const {
    if (leveldb::Cache::Handle* const entry = descriptors_.Lookup(key())) return entry;
    if (!DiskReads::MayWait()) return absl::UnavailableError("the table is not open");
    ASSIGN_OR_RETURN(std::unique_ptr<Descriptor> file, files_.OpenForRead(path_));
    return descriptors_.Insert(
        key(), file.release(), kDescriptorCharge,
        [](const leveldb::Slice&, void* evicted) { delete static_cast<Descriptor*>(evicted); });
  }

  leveldb::Status Read(uint64_t offset, size_t size, leveldb::Slice* result,
                       char* scratch) const override {
    const absl::StatusOr<leveldb::Cache::Handle*> entry = Acquire();
    if (!entry.ok()) return ToLevelDb(entry.status());
    const Descriptor& file = *static_cast<Descriptor*>(descriptors_.Value(*entry));
    const absl::Span<char> out(scratch, size);
    const auto read = disk_ == nullptr ? file.Read(offset, out) : disk_->Read(file, offset, out);
    descriptors_.Release(*entry);
    *result = leveldb::Slice(scratch, read.value_or(0));
    return ToLevelDb(read.status());
  }

 private:
  using Descriptor = ringleader::RandomAccessFile;

  leveldb::Slice key() const { return {reinterpret_cast<const char*>(&id_), sizeof(id_)}; }

  leveldb::Cache& descriptors_;
  const uint64_t id_ = descriptors_.NewId();
  FileSystem& files_;
  const std::string path_;
  DiskReads* const disk_;
};

}  // namespace

OpenTables::OpenTables(uint64_t bytes_max, uint64_t descriptors_max)
    : bytes_max_(bytes_max),
      descriptors_(leveldb::NewLRUCache(descriptors_max * kDescriptorCharge)) {}

int OpenTables::TablesMax(size_t databases, uint64_t table_bytes) const {
  const uint64_t tables = bytes_max_ / databases * kTableBytesPerMemoryByte / table_bytes;
  return static_cast<int>(std::min(tables, kTablesOfDatabaseMax));
}

absl::StatusOr<std::unique_ptr<leveldb::RandomAccessFile>> OpenTables::Open(FileSystem& files,
                                                                            const std::string& path,
                                                                            DiskReads* disk) {
  auto file = std::make_unique<ReopeningFile>(*descriptors_, files, path, disk);
  ASSIGN_OR_RETURN(leveldb::Cache::Handle* const entry, file->Acquire());
  descriptors_->Release(entry);
  return file;
}

size_t OpenTables::descriptors() const { return descriptors_->TotalCharge() / kDescriptorCharge; }

}  // namespace ringleader
