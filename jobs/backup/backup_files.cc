#include "jobs/backup/backup_files.h"

#include <algorithm>
#include <utility>

#include "absl/algorithm/container.h"
#include "absl/strings/ascii.h"
#include "absl/strings/numbers.h"
#include "absl/strings/str_cat.h"
#include "common/base/checksummed.h"
#include "common/base/coding.h"
#include "common/base/crc32c.h"
#include "common/base/status.h"
#include "common/probes/mutants.h"

namespace ringleader::backup {
namespace {

constexpr absl::string_view kPlainMagic = "RLB1";
constexpr absl::string_view kEncryptedMagic = "RLE1";
constexpr uint64_t kFileBytesMax = 256 << 20;
constexpr size_t kIdTimeDigits = 14;
constexpr size_t kIdRandomDigits = 8;
// The only manifest of a backup below cluster version 7.
constexpr const char* kSoleManifest = "manifest";
constexpr const char* kManifestFolder = "manifests";
constexpr const char* kDeletedFolder = "deleted";
// The writer deletes a manifest soon after it has committed the next one.
constexpr int kManifestReadsMax = 3;

absl::Status DamagedFile(const std::string& name) {
  return absl::DataLossError(absl::StrCat("the backup file ", name, " is damaged"));
}

absl::Status MissingFile(const std::string& name) {
  return absl::DataLossError(absl::StrCat("the backup file ", name, " is missing"));
}

void NoteKey(uint32_t number, v1::Manifest& manifest) {
  if (number != 0 && !absl::c_linear_search(manifest.backup().keys(), number))
    manifest.mutable_backup()->add_keys(number);
}

uint32_t WritingKey(const BackupKeys& keys) {
  return keys.master.has_value() ? keys.master->newest_number() : 0;
}

std::string MarkName(const std::string& id, int64_t time_us) {
  return absl::StrCat(kDeletedFolder, "/", id, ".", time_us);
}

}  // namespace

bool IsBackupId(absl::string_view id) {
  return id.size() == kIdTimeDigits + 1 + kIdRandomDigits && id[kIdTimeDigits] == '-' &&
         std::ranges::count_if(id, absl::ascii_isxdigit) == kIdTimeDigits + kIdRandomDigits;
}

std::string BackupId(int64_t time_us, uint64_t request_id) {
  return absl::StrCat(absl::Dec(time_us / 1000, absl::kZeroPad14), "-",
                      absl::Hex(static_cast<uint32_t>(request_id), absl::kZeroPad8));
}

absl::Status MissingKey(absl::string_view what, uint32_t number) {
  return absl::DataLossError(absl::StrCat(
      what, " is encrypted with master key ", number,
      " of the cluster that wrote it; give the coordinators that key with --master-keys or "
      "--backup-keys"));
}

bool BackupKeys::Has(uint32_t number) const {
  const auto has = [number](const crypto::KeyList& keys) { return keys.Find(number) != nullptr; };
  return (master.has_value() && has(*master)) || std::ranges::any_of(others, has);
}

// A key file that cannot be read now says nothing about the backups.
absl::StatusOr<BackupKeys> BackupFiles::Keys() const {
  if (!read_keys_) return BackupKeys();
  absl::StatusOr<BackupKeys> keys = read_keys_();
  return keys.ok() ? std::move(keys) : absl::UnavailableError(keys.status().message());
}

absl::Status BackupFiles::Write(const std::string& name, absl::string_view content,
                                const BackupKeys& keys) {
  std::string bytes = keys.master.has_value()
                          ? absl::StrCat(kEncryptedMagic, keys.master->Seal(name, content))
                          : absl::StrCat(kPlainMagic, content);
  return store_.Put(name, AddChecksum(std::move(bytes)));
}

// The checksum covers the ciphertext, so a wrong key is never taken for damage.
absl::StatusOr<std::string> BackupFiles::Read(const std::string& name, uint32_t* key) {
  const absl::StatusOr<std::string> read = store_.Get(name, kFileBytesMax);
  if (!read.ok()) return absl::IsOutOfRange(read.status()) ? DamagedFile(name) : read.status();
  const absl::string_view covered = StripChecksum(*read, kPlainMagic.size()).value_or("");
  if (covered.empty()) return DamagedFile(name);
  const absl::string_view magic = covered.substr(0, kPlainMagic.size());
  const absl::string_view content = covered.substr(kPlainMagic.size());
  if (magic == kPlainMagic) return std::string(content);
  if (magic != kEncryptedMagic)
    return absl::DataLossError(absl::StrCat("the backup file ", name, " has a newer format"));
  if (key != nullptr) *key = crypto::KeyList::NumberOf(content);
  // Every cluster numbers its keys from 1, so only decrypting shows which list is the right one.
  ASSIGN_OR_RETURN(BackupKeys keys, Keys());
  if (keys.master.has_value()) keys.others.insert(keys.others.begin(), *std::move(keys.master));
  for (const crypto::KeyList& list : keys.others) {
    if (absl::StatusOr<std::string> opened = list.Open(name, content); opened.ok()) return opened;
  }
  return MissingKey("the backup file " + name, crypto::KeyList::NumberOf(content));
}

std::string BackupFiles::NextName() {
  return absl::StrCat(absl::Hex(fence_.term, absl::kZeroPad12), "-",
                      absl::Hex(++last_name_, absl::kZeroPad10));
}

absl::StatusOr<std::vector<std::string>> BackupFiles::ListIds() {
  ASSIGN_OR_RETURN(std::vector<std::string> ids, store_.List(""));
  std::erase_if(ids, [](const std::string& id) { return !IsBackupId(id); });
  return ids;
}

absl::StatusOr<std::map<std::string, int64_t>> BackupFiles::ListDeleted() {
  ASSIGN_OR_RETURN(const std::vector<std::string> names, store_.List(kDeletedFolder));
  std::map<std::string, int64_t> deleted;
  for (const std::string& name : names) {
    const size_t dot = name.find('.');
    int64_t time_us = 0;
    if (IsBackupId(name.substr(0, dot)) && absl::SimpleAtoi(name.substr(dot + 1), &time_us))
      deleted[name.substr(0, dot)] = time_us;
  }
  return deleted;
}

absl::StatusOr<v1::Manifest> BackupFiles::ReadNamedManifest(const std::string& id,
                                                            const std::string& name) {
  const std::string path = absl::StrCat(id, "/", name);
  uint32_t key = 0;
  ASSIGN_OR_RETURN(const std::string bytes, Read(path, &key));
  v1::Manifest manifest;
  if (!manifest.ParseFromString(bytes) || manifest.backup().id() != id) return DamagedFile(path);
  NoteKey(key, manifest);
  return manifest;
}

absl::StatusOr<v1::Manifest> BackupFiles::ReadManifest(const std::string& id, std::string& name) {
  for (int reads = 0; IsBackupId(id) && reads < kManifestReadsMax; ++reads) {
    std::string chosen = name;
    if (chosen.empty()) {
      ASSIGN_OR_RETURN(std::vector<std::string> names,
                       store_.List(absl::StrCat(id, "/", kManifestFolder)));
      // A directory also lists the temporary file of a write that has not ended.
      std::erase_if(names,
                    [](const std::string& each) { return each.find('.') != std::string::npos; });
      chosen = names.empty() ? kSoleManifest : absl::StrCat(kManifestFolder, "/", names.back());
    }
    absl::StatusOr<v1::Manifest> manifest = ReadNamedManifest(id, chosen);
    if (manifest.ok()) name = chosen;
    if (!absl::IsNotFound(manifest.status())) return manifest;
    if (!name.empty()) break;
  }
  return absl::NotFoundError(absl::StrCat("Backup not found: ", id.substr(0, 64)));
}

absl::StatusOr<std::string> BackupFiles::WriteManifest(v1::Manifest& manifest,
                                                       const std::string& previous) {
  const std::string& id = manifest.backup().id();
  if (!previous.empty()) {
    const std::string path = absl::StrCat(id, "/", previous);
    const absl::Status read = store_.Get(path, 1).status();
    if (absl::IsNotFound(read)) return MissingFile(path);
    if (!absl::IsOutOfRange(read)) RETURN_IF_ERROR(read);
  }
  const std::string name =
      !MUTANT("manifest-unfenced") ? absl::StrCat(kManifestFolder, "/", NextName()) : kSoleManifest;
  ASSIGN_OR_RETURN(const BackupKeys keys, Keys());
  NoteKey(WritingKey(keys), manifest);
  RETURN_IF_ERROR(Write(absl::StrCat(id, "/", name), manifest.SerializeAsString(), keys));
  return name;
}

// A manifest that stays is harmless, and goes with its folder.
void BackupFiles::DropManifest(const std::string& id, const std::string& name,
                               const std::string& current) {
  if (!name.empty() && name != current) store_.Delete(absl::StrCat(id, "/", name)).IgnoreError();
}

absl::StatusOr<v1::DataFile> BackupFiles::ReadData(const v1::Manifest& manifest,
                                                   const v1::Manifest::File& file) {
  const std::string name = absl::StrCat(manifest.backup().id(), "/", file.name());
  if (file.name().find('/') != std::string::npos)
    return DamagedFile(absl::StrCat(manifest.backup().id(), "/", kSoleManifest));
  const absl::StatusOr<std::string> bytes = Read(name);
  if (absl::IsNotFound(bytes.status())) return MissingFile(name);
  RETURN_IF_ERROR(bytes.status());
  v1::DataFile data;
  if (crc32c::Value(*bytes) != file.crc32c() || !data.ParseFromString(*bytes))
    return DamagedFile(name);
  return data;
}

absl::Status BackupFiles::AddData(const v1::DataFile& data, v1::Manifest& manifest) {
  v1::Manifest::File file;
  file.set_has_changes(!data.changes().empty());
  file.set_name(absl::StrCat(file.has_changes() ? "changes-" : "items-",
                             absl::Dec(manifest.files_size(), absl::kZeroPad6), "-", NextName()));
  for (const v1::DataFile::Change& change : data.changes()) {
    const int64_t time_us = change.record().time_us();
    file.set_first_us(file.first_us() == 0 ? time_us : std::min(file.first_us(), time_us));
    file.set_last_us(std::max(file.last_us(), time_us));
    file.set_overlaps_scan(file.overlaps_scan() || change.overlaps_scan());
  }
  const std::string bytes = data.SerializeAsString();
  file.set_crc32c(crc32c::Value(bytes));
  ASSIGN_OR_RETURN(const BackupKeys keys, Keys());
  RETURN_IF_ERROR(Write(absl::StrCat(manifest.backup().id(), "/", file.name()), bytes, keys));
  NoteKey(WritingKey(keys), manifest);
  *manifest.add_files() = std::move(file);
  manifest.mutable_backup()->set_bytes(manifest.backup().bytes() + bytes.size());
  return absl::OkStatus();
}

absl::StatusOr<coordinator::v1::Transfer> BackupFiles::ReadTransfer(const std::string& id) {
  const absl::Status missing = absl::NotFoundError(absl::StrCat("Not found: ", id.substr(0, 64)));
  const absl::StatusOr<std::string> bytes = IsBackupId(id) ? Read("transfers/" + id) : missing;
  if (!bytes.ok()) return absl::IsNotFound(bytes.status()) ? missing : bytes.status();
  coordinator::v1::Transfer transfer;
  if (!transfer.ParseFromString(*bytes)) return DamagedFile("transfers/" + id);
  return transfer;
}

absl::Status BackupFiles::WriteTransfer(const coordinator::v1::Transfer& transfer) {
  ASSIGN_OR_RETURN(const BackupKeys keys, Keys());
  return Write("transfers/" + transfer.id(), transfer.SerializeAsString(), keys);
}

absl::Status BackupFiles::MarkDeleted(const std::string& id, int64_t time_us) {
  return store_.Put(MarkName(id, time_us), "deleted\n");
}

absl::Status BackupFiles::RemoveMark(const std::string& id, int64_t time_us) {
  return store_.Delete(MarkName(id, time_us));
}

absl::Status BackupFiles::RemoveFolder(const std::string& id) {
  RETURN_IF_ERROR(store_.Delete(absl::StrCat(id, "/", kSoleManifest)));
  for (const std::string& folder : {absl::StrCat(id, "/", kManifestFolder), id}) {
    ASSIGN_OR_RETURN(const std::vector<std::string> names, store_.List(folder));
    for (const std::string& name : names) {
      if (name != kManifestFolder) RETURN_IF_ERROR(store_.Delete(absl::StrCat(folder, "/", name)));
    }
  }
  return absl::OkStatus();
}

}  // namespace ringleader::backup
