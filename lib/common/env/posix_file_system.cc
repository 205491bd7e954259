// FileSystem over the system calls. Linux: fallocate, flock, pwritev.
#include <dirent.h>
#include <fcntl.h>
#include <sys/file.h>
#include <sys/stat.h>
#include <sys/statvfs.h>
#include <sys/uio.h>
#include <unistd.h>

#include <algorithm>
#include <atomic>
#include <cerrno>
#include <climits>
#include <cstdio>
#include <cstring>
#include <map>
#include <string>
#include <utility>
#include <vector>

#include "absl/strings/match.h"
#include "absl/strings/str_cat.h"
#include "common/base/check.h"
#include "common/base/mutex.h"
#include "common/base/status.h"
#include "common/env/file_system.h"
#include "common/env/system_calls.h"
#include "common/env/temporary_data.h"

namespace ringleader {
namespace {

constexpr size_t kAppendBufferBytes = 64 << 10;  // what LevelDB's own environment uses
constexpr size_t kPiecesPerCall = 512;           // below IOV_MAX, 1024 on Linux
constexpr mode_t kFileMode = 0640;
constexpr mode_t kDirectoryMode = 0750;

absl::StatusCode CodeOf(int error) {
  switch (error) {
    case ENOENT:
    case ENOTDIR:
      return absl::StatusCode::kNotFound;
    case EEXIST:
    case ENOTEMPTY:
      return absl::StatusCode::kAlreadyExists;
    case ENOSPC:
    case EDQUOT:
    case EFBIG:
    case EMFILE:  // passes, as a full disk does
    case ENFILE:
      return absl::StatusCode::kResourceExhausted;
    case EACCES:
    case EPERM:
      return absl::StatusCode::kPermissionDenied;
    // The disk is gone, or was mounted read-only after an error; or memory was short. Says nothing
    // against the data, and may be over at the next start.
    case ENODEV:
    case ENOMEM:
    case ENXIO:
    case EROFS:
    case ESTALE:
      return absl::StatusCode::kInternal;
    case EWOULDBLOCK:
      return absl::StatusCode::kUnavailable;
    // What the device or the file system's own checksums say; which of them depends on the driver.
    case EIO:
    case EBADE:
    case EBADMSG:
    case EILSEQ:
    case ENODATA:
    case ENOLINK:
    case EREMOTEIO:
    case ETIMEDOUT:
    case EUCLEAN:
      return absl::StatusCode::kDataLoss;
    default:
      return absl::StatusCode::kFailedPrecondition;
  }
}

std::string& TemporaryPrefix() {
  static auto* const prefix = new std::string;
  return *prefix;
}

bool IsTemporary(absl::string_view path) {
  return !TemporaryPrefix().empty() && absl::StartsWith(path, TemporaryPrefix());
}

// "sync /var/lib/ring/log/4.segment: Input/output error (EIO)"-like, from errno.
absl::Status ErrnoStatus(absl::string_view call, absl::string_view path, int error = errno) {
  const char* advice =
      error == EMFILE ? " (raise the limit of open files: `ulimit -n` or LimitNOFILE)" : "";
  return absl::Status(CodeOf(error), absl::StrCat(call, " ", path, ": ", strerror(error), advice));
}

absl::StatusOr<Inodes> InodesOf(absl::string_view path) {
  struct statvfs info = {};
  if (::statvfs(std::string(path).c_str(), &info) < 0) return ErrnoStatus("statvfs", path);
  // Some shares of virtual machines invent numbers that contradict each other.
  return info.f_favail > info.f_files ? Inodes{} : Inodes{info.f_favail, info.f_files};
}

// Returns the error of a call that creates the name `path`. The system reports a lack of inodes as
// a lack of space, although `df` then shows free space.
absl::Status CreationStatus(absl::string_view call, absl::string_view path, int error = errno) {
  const Inodes inodes = error == ENOSPC ? InodesOf(ParentPath(path)).value_or(Inodes{}) : Inodes{};
  if (inodes.total == 0 || inodes.free > 0) return ErrnoStatus(call, path, error);
  return absl::ResourceExhaustedError(
      absl::StrCat(call, " ", path, ": the file system has no free inodes (see `df -i`)"));
}

// Calls until a signal no longer interrupts it.
template <typename Call>
auto Retry(Call call) {
  decltype(call()) result;
  do {
    result = call();
  } while (result < 0 && errno == EINTR);
  return result;
}

// Owns a file descriptor.
class Descriptor {
 public:
  explicit Descriptor(int fd) : fd_(fd) {}
  Descriptor(Descriptor&& other) noexcept : fd_(std::exchange(other.fd_, -1)) {}
  Descriptor& operator=(Descriptor&&) = delete;
  ~Descriptor() {
    if (fd_ >= 0) ::close(fd_);
  }
  int get() const { return fd_; }
  // The descriptor is gone whatever close says, EINTR included: that is how Linux does it.
  int Close() { return ::close(std::exchange(fd_, -1)); }

 private:
  int fd_;
};

absl::StatusOr<Descriptor> OpenDescriptor(absl::string_view path, int flags,
                                          mode_t mode = kFileMode) {
  const int fd = Retry([&] { return ::open(std::string(path).c_str(), flags | O_CLOEXEC, mode); });
  if (fd < 0) return CreationStatus("open", path);
  return Descriptor(fd);
}

class PosixRandomAccessFile : public RandomAccessFile {
 public:
  PosixRandomAccessFile(std::string path, Descriptor descriptor)
      : path_(std::move(path)), descriptor_(std::move(descriptor)) {}

  absl::StatusOr<size_t> Read(uint64_t offset, absl::Span<char> out) const override {
    size_t done = 0;
    while (done < out.size()) {
      const ssize_t got = Retry([&] {
        return ::pread(descriptor_.get(), out.data() + done, out.size() - done,
                       static_cast<off_t>(offset + done));
      });
      if (got < 0) return ErrnoStatus("read", path_);
      if (got == 0) break;
      done += static_cast<size_t>(got);
    }
    return done;
  }

#ifdef RWF_NOWAIT
  Cached ReadCached(uint64_t offset, absl::Span<char> out) const override {
    if (always_waits_.load(std::memory_order_relaxed)) return Cached::kUnknown;
    const iovec piece{out.data(), out.size()};
    const ssize_t got = Retry([&] {
      return ::preadv2(descriptor_.get(), &piece, 1, static_cast<off_t>(offset), RWF_NOWAIT);
    });
    if (got == static_cast<ssize_t>(out.size())) return Cached::kRead;
    if (got >= 0 || errno == EAGAIN) return Cached::kMissing;
    always_waits_ = true;
    return Cached::kUnknown;
  }
#endif

 private:
  const std::string path_;
  const Descriptor descriptor_;
  mutable std::atomic<bool> always_waits_ = false;
};

// Takes `bytes` off the front of the pieces.
void Advance(std::vector<iovec>& pieces, size_t& first, size_t bytes) {
  while (first < pieces.size() && bytes >= pieces[first].iov_len) {
    bytes -= pieces[first++].iov_len;
  }
  if (bytes > 0) {
    pieces[first].iov_base = static_cast<char*>(pieces[first].iov_base) + bytes;
    pieces[first].iov_len -= bytes;
  }
}

// Writes zeros where fallocate isn't offered (some network and overlay file systems).
absl::Status FillWithZeros(int fd, absl::string_view path, uint64_t from, uint64_t to) {
  const std::string zeros(std::min<uint64_t>(to - from, 1 << 20), '\0');
  while (from < to) {
    const size_t size = std::min<uint64_t>(zeros.size(), to - from);
    const ssize_t put =
        Retry([&] { return ::pwrite(fd, zeros.data(), size, static_cast<off_t>(from)); });
    if (put < 0) return ErrnoStatus("preallocate", path);
    from += static_cast<uint64_t>(put);
  }
  return absl::OkStatus();
}

// Returns true for the errors of a sync on a pipe, a terminal or a read-only file system.
bool CannotSync(int error) {
  return error == EINVAL || error == EROFS || error == ENOTSUP || error == ENOSYS;
}

class PosixWritableFile : public WritableFile {
 public:
  // A stream has no positions, so it supports only appending.
  PosixWritableFile(std::string path, Descriptor descriptor, uint64_t size_bytes,
                    bool is_stream = false)
      : path_(std::move(path)),
        descriptor_(std::move(descriptor)),
        is_stream_(is_stream),
        size_bytes_(size_bytes) {}

  // As for a stdio stream: what was appended reaches the system. Close() is for whoever needs to
  // know whether it did.
  ~PosixWritableFile() override {
    if (descriptor_.get() >= 0) Flush().IgnoreError();
  }

  absl::Status Append(absl::string_view data) override {
    if (buffer_.size() + data.size() <= kAppendBufferBytes) {
      buffer_.append(data.data(), data.size());
      return absl::OkStatus();
    }
    RETURN_IF_ERROR(Flush());
    if (data.size() < kAppendBufferBytes) {
      buffer_.assign(data.data(), data.size());
      return absl::OkStatus();
    }
    return WriteThrough(size_bytes_, {&data, 1});
  }

  absl::Status WriteAt(uint64_t offset, absl::Span<const absl::string_view> pieces) override {
    RETURN_IF_ERROR(Flush());
    return WriteThrough(offset, pieces);
  }

  absl::Status Flush() override {
    if (buffer_.empty()) return absl::OkStatus();
    const absl::string_view data = buffer_;
    const absl::Status status = WriteThrough(size_bytes_, {&data, 1});
    buffer_.clear();  // after a failure too: nobody knows how much of it was written
    return status;
  }

  absl::Status Sync() override {
    RETURN_IF_ERROR(Flush());
    if (IsTemporary(path_)) return absl::OkStatus();
    if (Retry([&] { return SyncFileData(descriptor_.get()); }) < 0) {
      if (is_stream_ && CannotSync(errno)) return absl::OkStatus();
      return ErrnoStatus("sync", path_);
    }
    return absl::OkStatus();
  }

  absl::Status Preallocate(uint64_t size_bytes) override {
    RETURN_IF_ERROR(Flush());
    if (size_bytes <= size_bytes_) return absl::OkStatus();
    const int result = Retry([&] {
      return ReserveFileSpace(descriptor_.get(), static_cast<off_t>(size_bytes_),
                              static_cast<off_t>(size_bytes - size_bytes_));
    });
    if (result < 0 && errno != EOPNOTSUPP) return ErrnoStatus("preallocate", path_);
    if (result < 0) {
      RETURN_IF_ERROR(FillWithZeros(descriptor_.get(), path_, size_bytes_, size_bytes));
    }
    size_bytes_ = size_bytes;
    return absl::OkStatus();
  }

  absl::Status Truncate(uint64_t size_bytes) override {
    RETURN_IF_ERROR(Flush());
    if (Retry([&] { return ::ftruncate(descriptor_.get(), static_cast<off_t>(size_bytes)); }) < 0) {
      return ErrnoStatus("truncate", path_);
    }
    size_bytes_ = size_bytes;
    return absl::OkStatus();
  }

  absl::Status Close() override {
    RETURN_IF_ERROR(Flush());
    if (descriptor_.Close() < 0 && errno != EINTR) return ErrnoStatus("close", path_);
    return absl::OkStatus();
  }

 private:
  absl::Status WriteThrough(uint64_t offset, absl::Span<const absl::string_view> pieces) {
    std::vector<iovec> vectors;
    vectors.reserve(pieces.size());
    for (const absl::string_view piece : pieces) {
      if (!piece.empty()) vectors.push_back({const_cast<char*>(piece.data()), piece.size()});
    }
    size_t first = 0;
    while (first < vectors.size()) {
      const int count = static_cast<int>(std::min(vectors.size() - first, kPiecesPerCall));
      const ssize_t put = Retry([&] {
        if (is_stream_) return ::writev(descriptor_.get(), &vectors[first], count);
        return ::pwritev(descriptor_.get(), &vectors[first], count, static_cast<off_t>(offset));
      });
      if (put < 0) return ErrnoStatus("write", path_);
      offset += static_cast<uint64_t>(put);
      Advance(vectors, first, static_cast<size_t>(put));
      size_bytes_ = std::max(size_bytes_, offset);
    }
    return absl::OkStatus();
  }

  const std::string path_;
  Descriptor descriptor_;
  const bool is_stream_;
  uint64_t size_bytes_;  // without what is in buffer_
  std::string buffer_;   // appended and not yet written
};

class PosixFileLock : public FileLock {
 public:
  explicit PosixFileLock(Descriptor descriptor) : descriptor_(std::move(descriptor)) {}

 private:
  const Descriptor descriptor_;  // closing it releases the lock
};

int FlagsOf(WriteMode mode) {
  switch (mode) {
    case WriteMode::kCreate:
      return O_WRONLY | O_CREAT | O_EXCL;
    case WriteMode::kTruncate:
      return O_WRONLY | O_CREAT | O_TRUNC;
    case WriteMode::kAppend:
      return O_WRONLY | O_CREAT;
  }
  CHECK(false) << "no such mode";
}

// Returns `path`, followed by the target of each symbolic link in turn.
absl::StatusOr<std::vector<std::string>> LinkChain(absl::string_view path) {
  constexpr size_t kLinksMax = 40;
  std::vector<std::string> chain = {std::string(path)};
  while (chain.size() <= kLinksMax) {
    std::string target(PATH_MAX, '\0');
    const ssize_t size = ::readlink(chain.back().c_str(), target.data(), target.size());
    if (size <= 0) return chain;
    target.resize(static_cast<size_t>(size));
    chain.push_back(target[0] == '/' ? target : JoinPath(ParentPath(chain.back()), target));
  }
  return ErrnoStatus("open", path, ELOOP);
}

// Locks an open file, and checks that `path` still names it. Where the file system has no locks,
// two writers of one file are not kept apart.
bool LockAt(const Descriptor& file, const std::string& path) {
  if (::flock(file.get(), LOCK_EX | LOCK_NB) < 0 && errno == EWOULDBLOCK) return false;
  struct stat opened = {};
  struct stat named = {};
  return ::fstat(file.get(), &opened) == 0 && ::lstat(path.c_str(), &named) == 0 &&
         opened.st_ino == named.st_ino;
}

// Creates and locks a temporary file. One that exists and is not locked was left by a process that
// has ended. It is not reused, because somebody else may own it or have it open.
absl::StatusOr<Descriptor> CreateLocked(const std::string& path, mode_t mode) {
  const absl::Status busy = absl::UnavailableError(
      absl::StrCat(path, " is being written by another process; wait until that has ended"));
  if (const auto left = OpenDescriptor(path, O_WRONLY | O_NOFOLLOW | O_NONBLOCK); left.ok()) {
    if (!LockAt(*left, path)) return busy;
    ::unlink(path.c_str());
  } else if (!absl::IsNotFound(left.status())) {
    ::unlink(path.c_str());
  }
  absl::StatusOr<Descriptor> file = OpenDescriptor(path, O_WRONLY | O_CREAT | O_EXCL, mode);
  if (file.ok() && !LockAt(*file, path)) return busy;
  return file;
}

// Syncs a file or a directory through a descriptor that can only read.
absl::Status SyncReadable(absl::string_view path) {
  ASSIGN_OR_RETURN(const Descriptor file, OpenDescriptor(path, O_RDONLY | O_NONBLOCK));
  if (IsTemporary(path) || Retry([&] { return ::fsync(file.get()); }) == 0 || CannotSync(errno))
    return absl::OkStatus();
  return ErrnoStatus("sync", path);
}

// A folder that was copied as a whole is new as well, so the ancestors of each name are synced too.
absl::Status SyncNames(absl::string_view path) {
  ASSIGN_OR_RETURN(const std::vector<std::string> chain, LinkChain(path));
  for (const std::string& name : chain) {
    for (absl::string_view folder = name; folder != ParentPath(folder);) {
      folder = ParentPath(folder);
      const absl::Status synced = SyncReadable(folder);
      if (!absl::IsPermissionDenied(synced)) RETURN_IF_ERROR(synced);
    }
  }
  return absl::OkStatus();
}

class Posix : public FileSystem {
 public:
#ifdef POSIX_FADV_DONTNEED
  void DropCached(absl::string_view path) override {
    if (const auto file = OpenDescriptor(path, O_RDONLY); file.ok())
      ::posix_fadvise(file->get(), 0, 0, POSIX_FADV_DONTNEED);
  }
#endif

  absl::StatusOr<std::unique_ptr<RandomAccessFile>> OpenForRead(absl::string_view path) override {
    ASSIGN_OR_RETURN(Descriptor descriptor, OpenDescriptor(path, O_RDONLY));
    return std::make_unique<PosixRandomAccessFile>(std::string(path), std::move(descriptor));
  }

  absl::StatusOr<std::unique_ptr<WritableFile>> OpenForWrite(absl::string_view path,
                                                             WriteMode mode) override {
    ASSIGN_OR_RETURN(Descriptor descriptor, OpenDescriptor(path, FlagsOf(mode)));
    struct stat info;
    if (::fstat(descriptor.get(), &info) < 0) return ErrnoStatus("stat", path);
    return std::make_unique<PosixWritableFile>(std::string(path), std::move(descriptor),
                                               static_cast<uint64_t>(info.st_size));
  }

  absl::StatusOr<std::unique_ptr<WritableFile>> OpenIfStream(absl::string_view path) override {
    struct stat info = {};
    if (::stat(std::string(path).c_str(), &info) < 0) return nullptr;
    // With `> file`, /dev/stdout leads to a regular file, which the shell still has open.
    ASSIGN_OR_RETURN(const std::vector<std::string> chain, LinkChain(path));
    const bool is_inherited = std::ranges::any_of(chain, [](absl::string_view name) {
      return absl::StartsWith(name, "/dev/fd/") ||
             (absl::StartsWith(name, "/proc/") && absl::EndsWith(ParentPath(name), "/fd"));
    });
    if (S_ISREG(info.st_mode) && !is_inherited) return nullptr;
    ASSIGN_OR_RETURN(Descriptor descriptor, OpenDescriptor(path, O_WRONLY | O_APPEND));
    return std::make_unique<PosixWritableFile>(std::string(path), std::move(descriptor), 0,
                                               /*is_stream=*/true);
  }

  absl::StatusOr<std::string> FollowLinks(absl::string_view path) override {
    ASSIGN_OR_RETURN(const std::vector<std::string> chain, LinkChain(path));
    return chain.back();
  }

  absl::StatusOr<std::unique_ptr<WritableFile>> CreateReplacement(absl::string_view path,
                                                                  absl::string_view replaced,
                                                                  Readers readers) override {
    const std::string old_path(replaced);
    struct stat old = {};
    const bool exists = ::stat(old_path.c_str(), &old) == 0;
    // A rename would ignore that the user has write-protected the file.
    if (exists && readers == Readers::kAnyone && ::access(old_path.c_str(), W_OK) < 0)
      return ErrnoStatus("open", replaced);
    mode_t mode = readers == Readers::kGroup ? kFileMode : 0666;
    if (exists || readers == Readers::kOwner) mode = 0600;
    ASSIGN_OR_RETURN(Descriptor file, CreateLocked(std::string(path), mode));
    if (exists) {
      // Only root can give a file away. A server must still be able to read its secret.
      const bool has_owner = ::fchown(file.get(), old.st_uid, old.st_gid) == 0;
      // The old mode and access control list must not open the file to another group.
      const bool has_group =
          has_owner || ::fchown(file.get(), static_cast<uid_t>(-1), old.st_gid) == 0;
      if ((!has_owner && readers == Readers::kOwner) ||
          CopyAccessList(has_group ? old_path.c_str() : nullptr, file.get()) < 0) {
        const absl::Status refused =
            ErrnoStatus(has_owner ? "keep the access of" : "keep the owner of", replaced);
        ::unlink(std::string(path).c_str());
        return refused;
      }
      ::fchmod(file.get(), old.st_mode & (has_group ? 0777 : 0707));
    }
    return std::make_unique<PosixWritableFile>(std::string(path), std::move(file), 0);
  }

  // Key files are read again and again, so an unchanged file is synced only once.
  absl::Status SyncExisting(absl::string_view path) override {
    struct stat info = {};
    if (::stat(std::string(path).c_str(), &info) < 0) return ErrnoStatus("stat", path);
    const std::string version = absl::StrCat(info.st_dev, " ", info.st_ino, " ", info.st_size, " ",
                                             info.st_ctim.tv_sec, " ", info.st_ctim.tv_nsec);
    {
      MutexLock lock(mutex_);
      if (synced_versions_[std::string(path)] == version) return absl::OkStatus();
    }
    RETURN_IF_ERROR(SyncReadable(path));
    RETURN_IF_ERROR(SyncNames(path));
    MutexLock lock(mutex_);
    synced_versions_[std::string(path)] = version;
    return absl::OkStatus();
  }

  absl::StatusOr<bool> Exists(absl::string_view path) override {
    struct stat info;
    if (::stat(std::string(path).c_str(), &info) == 0) return true;
    if (errno == ENOENT || errno == ENOTDIR) return false;
    return ErrnoStatus("stat", path);
  }

  absl::StatusOr<uint64_t> FileSize(absl::string_view path) override {
    struct stat info;
    if (::stat(std::string(path).c_str(), &info) < 0) return ErrnoStatus("stat", path);
    return static_cast<uint64_t>(info.st_size);
  }

  absl::StatusOr<bool> IsDirectory(absl::string_view path) override {
    struct stat info;
    if (::stat(std::string(path).c_str(), &info) < 0) return ErrnoStatus("stat", path);
    return S_ISDIR(info.st_mode);
  }

  absl::Status Rename(absl::string_view from, absl::string_view to) override {
    if (::rename(std::string(from).c_str(), std::string(to).c_str()) == 0) return absl::OkStatus();
    return ErrnoStatus("rename", absl::StrCat(from, " to ", to));
  }

  absl::Status Link(absl::string_view existing, absl::string_view to) override {
    if (::link(std::string(existing).c_str(), std::string(to).c_str()) == 0) {
      return absl::OkStatus();
    }
    return ErrnoStatus("link", absl::StrCat(existing, " to ", to));
  }

  absl::Status RemoveFile(absl::string_view path) override {
    if (::unlink(std::string(path).c_str()) == 0) return absl::OkStatus();
    return ErrnoStatus("remove", path);
  }

  absl::Status CreateDirectory(absl::string_view path) override {
    if (::mkdir(std::string(path).c_str(), kDirectoryMode) == 0) return absl::OkStatus();
    return CreationStatus("create directory", path);
  }

  absl::Status RemoveDirectory(absl::string_view path) override {
    if (::rmdir(std::string(path).c_str()) == 0) return absl::OkStatus();
    return ErrnoStatus("remove directory", path);
  }

  absl::StatusOr<std::vector<std::string>> List(absl::string_view path) override {
    DIR* const directory = ::opendir(std::string(path).c_str());
    if (directory == nullptr) return ErrnoStatus("list", path);
    std::vector<std::string> names;
    errno = 0;
    while (const dirent* entry = ::readdir(directory)) {
      const absl::string_view name = entry->d_name;
      if (name != "." && name != "..") names.emplace_back(name);
      errno = 0;
    }
    const int error = errno;
    ::closedir(directory);
    if (error != 0) return ErrnoStatus("list", path, error);
    std::sort(names.begin(), names.end());
    return names;
  }

  absl::Status SyncDirectory(absl::string_view path) override {
    ASSIGN_OR_RETURN(const Descriptor descriptor, OpenDescriptor(path, O_RDONLY | O_DIRECTORY));
    if (IsTemporary(path)) return absl::OkStatus();
    if (Retry([&] { return ::fsync(descriptor.get()); }) < 0) {
      if (errno == EINVAL) {
        return absl::UnimplementedError(
            absl::StrCat("the file system of ", path, " can't sync a directory"));
      }
      return ErrnoStatus("sync directory", path);
    }
    return absl::OkStatus();
  }

  absl::StatusOr<uint64_t> FreeBytes(absl::string_view path) override {
    struct statvfs info;
    if (::statvfs(std::string(path).c_str(), &info) < 0) return ErrnoStatus("statvfs", path);
    return static_cast<uint64_t>(info.f_bavail) * info.f_frsize;
  }

  absl::StatusOr<Inodes> CountInodes(absl::string_view path) override { return InodesOf(path); }

  absl::StatusOr<std::unique_ptr<FileLock>> Lock(absl::string_view path) override {
    ASSIGN_OR_RETURN(Descriptor descriptor, OpenDescriptor(path, O_RDWR | O_CREAT));
    if (Retry([&] { return ::flock(descriptor.get(), LOCK_EX | LOCK_NB); }) < 0) {
      return ErrnoStatus("lock", path);
    }
    return std::make_unique<PosixFileLock>(std::move(descriptor));
  }

 private:
  Mutex mutex_;
  std::map<std::string, std::string> synced_versions_ ABSL_GUARDED_BY(mutex_);  // by path
};

}  // namespace

void SkipSyncsUnder(const std::string& directory) { TemporaryPrefix() = directory + "/"; }

FileSystem& PosixFileSystem() {
  static Posix* const posix = new Posix;
  return *posix;
}

}  // namespace ringleader
