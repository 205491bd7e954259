#include "node/storage/leveldb_manifest.h"

#include <algorithm>
#include <cstdint>
#include <set>
#include <utility>
#include <vector>

#include "common/base/coding.h"
#include "common/base/crc32c.h"

namespace ringleader {
namespace {

constexpr size_t kLogBlockBytes = 32768;
constexpr size_t kHeaderBytes = 7;  // fixed32 checksum, fixed16 length, byte type
constexpr uint8_t kFull = 1, kFirst = 2, kMiddle = 3, kLast = 4;
constexpr uint32_t kMaskDelta = 0xa282ead8;

uint32_t Byte(absl::string_view content, size_t offset) {
  return static_cast<uint8_t>(content[offset]);
}

uint32_t MaskedChecksum(absl::string_view bytes) {
  const uint32_t crc = crc32c::Value(bytes);
  return ((crc >> 15) | (crc << 17)) + kMaskDelta;
}

// Of the type and the payload, as LevelDB stores it.
bool ChecksumHolds(absl::string_view content, size_t offset, size_t length) {
  uint32_t stored = 0;
  for (size_t i = 0; i < 4; ++i) stored |= Byte(content, offset + i) << (8 * i);
  return stored == MaskedChecksum(content.substr(offset + kHeaderBytes - 1, length + 1));
}

enum class Record : uint8_t { kNone, kCutShort, kWhole };

// What is at `offset`, if a record could be. `end` and `type` are a whole one's.
Record ReadRecord(absl::string_view content, size_t offset, size_t* end, uint8_t* type) {
  const size_t left = kLogBlockBytes - offset % kLogBlockBytes;
  const size_t length = Byte(content, offset + 4) | Byte(content, offset + 5) << 8;
  *type = static_cast<uint8_t>(content[offset + 6]);
  *end = offset + kHeaderBytes + length;
  if (*type == 0 || *type > kLast || kHeaderBytes + length > left) return Record::kNone;
  if (*end > content.size()) return Record::kCutShort;
  return ChecksumHolds(content, offset, length) ? Record::kWhole : Record::kNone;
}

// Whether a whole record begins behind a bad one. Where is not known, as the bad one's length can't
// be trusted: a write that went astray leaves a hole, or somebody else's bytes.
bool IsRecordBehind(absl::string_view content, size_t offset) {
  for (; offset + kHeaderBytes <= content.size(); ++offset) {
    if (kLogBlockBytes - offset % kLogBlockBytes < kHeaderBytes) continue;
    size_t end;
    uint8_t type;
    if (ReadRecord(content, offset, &end, &type) == Record::kWhole &&
        (type == kFull || type == kFirst)) {
      return true;
    }
  }
  return false;
}

struct Scan {
  size_t intact = 0;             // where the last whole record ends
  bool bad = false;              // a record is
  bool bad_before_good = false;  // and another one begins behind it
};

// Adds the payload of each whole record to `edits`, unless that is null.
Scan ScanRecords(absl::string_view content, std::vector<std::string>* edits = nullptr) {
  Scan scan;
  std::string edit;
  for (size_t offset = 0; offset + kHeaderBytes <= content.size();) {
    const size_t left = kLogBlockBytes - offset % kLogBlockBytes;
    if (left < kHeaderBytes) {
      offset += left;
      continue;
    }
    size_t end;
    uint8_t type;
    const Record record = ReadRecord(content, offset, &end, &type);
    if (record != Record::kWhole) {
      scan.bad_before_good = IsRecordBehind(content, offset + 1);
      // LevelDB knows one that is cut short for torn; but a length that went bad looks the same.
      scan.bad = record == Record::kNone || scan.bad_before_good;
      break;
    }
    if (edits != nullptr) edit.append(content.data() + offset + kHeaderBytes, content.data() + end);
    if (type == kFull || type == kLast) {
      scan.intact = end;
      if (edits != nullptr) edits->push_back(std::exchange(edit, {}));
    }
    offset = end;
  }
  return scan;
}

void AppendEdit(absl::string_view edit, std::string& content) {
  for (bool is_first = true; is_first || !edit.empty(); is_first = false) {
    if (const size_t left = kLogBlockBytes - content.size() % kLogBlockBytes; left < kHeaderBytes)
      content.append(left, '\0');
    const size_t room = kLogBlockBytes - content.size() % kLogBlockBytes - kHeaderBytes;
    const size_t length = std::min(edit.size(), room);
    const bool is_last = length == edit.size();
    const uint8_t type = is_first ? (is_last ? kFull : kFirst) : (is_last ? kLast : kMiddle);
    const std::string body = static_cast<char>(type) + std::string(edit.substr(0, length));
    PutFixed32(MaskedChecksum(body), content);
    content += {static_cast<char>(length), static_cast<char>(length >> 8)};
    content += body;
    edit.remove_prefix(length);
  }
}

// The tags of LevelDB's version_edit.cc.
enum class EditTag : uint8_t {
  kComparator = 1,
  kLogNumber = 2,
  kNextFileNumber = 3,
  kLastSequence = 4,
  kCompactPointer = 5,
  kDeletedFile = 6,
  kNewFile = 7,
  kPreviousLogNumber = 9,
};
using TableFile = std::pair<uint64_t, uint64_t>;  // its level and its number
using KeyTest = absl::FunctionRef<bool(absl::string_view, absl::string_view)>;

// Updates the live files that pass the test. Returns false if the edit is malformed.
bool FollowEdit(absl::string_view edit, KeyTest test, std::set<TableFile>& files) {
  constexpr size_t kSequenceBytes = 8;  // that follow each key
  Decoder decoder(edit);
  while (decoder.remaining() > 0) {
    const auto tag = static_cast<EditTag>(decoder.VarintUpTo(UINT8_MAX));
    if (tag == EditTag::kComparator) {
      decoder.LengthPrefixed();
      continue;
    }
    const uint64_t number = decoder.Varint();  // a level, if the tag has one
    if (tag == EditTag::kCompactPointer) {
      decoder.LengthPrefixed();
    } else if (tag == EditTag::kDeletedFile) {
      files.erase({number, decoder.Varint()});
    } else if (tag == EditTag::kNewFile) {
      const TableFile file(number, decoder.Varint());
      decoder.Varint();
      const absl::string_view first = decoder.LengthPrefixed();
      const absl::string_view last = decoder.LengthPrefixed();
      if (std::min(first.size(), last.size()) < kSequenceBytes) return false;
      if (test(first.substr(0, first.size() - kSequenceBytes),
               last.substr(0, last.size() - kSequenceBytes)))
        files.insert(file);
    } else if (tag != EditTag::kLogNumber && tag != EditTag::kNextFileNumber &&
               tag != EditTag::kLastSequence && tag != EditTag::kPreviousLogNumber) {
      return false;
    }
  }
  return decoder.ok();
}

}  // namespace

std::optional<std::string> WithoutTableFiles(absl::string_view content, KeyTest is_dropped) {
  std::vector<std::string> edits;
  const Scan scan = ScanRecords(content, &edits);
  std::set<TableFile> dropped;
  const auto follow = [&](const std::string& edit) {
    return FollowEdit(edit, is_dropped, dropped);
  };
  if (scan.bad || !std::ranges::all_of(edits, follow) || dropped.empty()) return std::nullopt;
  std::string edit;
  for (const auto& [level, number] : dropped) {
    for (const uint64_t field : {static_cast<uint64_t>(EditTag::kDeletedFile), level, number})
      PutVarint(field, edit);
  }
  std::string result(content.substr(0, scan.intact));
  AppendEdit(edit, result);
  return result;
}

size_t IntactManifestBytes(absl::string_view content) {
  const Scan scan = ScanRecords(content);
  return scan.bad && !scan.bad_before_good && scan.intact > 0 ? scan.intact : content.size();
}

bool IsManifestIntact(absl::string_view content) {
  return !ScanRecords(content).bad && BeginsWithAllFiles(content);
}

bool BeginsWithAllFiles(absl::string_view content) {
  constexpr char kComparatorTag = 1;
  return content.size() <= kHeaderBytes || content[kHeaderBytes] == kComparatorTag;
}

}  // namespace ringleader
