#include "jobs/formats/consul_values.h"

#include <algorithm>
#include <string>
#include <utility>

#include "absl/strings/ascii.h"
#include "absl/strings/escaping.h"
#include "common/base/coding.h"
#include "common/base/status.h"
#include "jobs/formats/scratch_file.h"
#include "model/item_codec.h"

namespace ringleader::records {
namespace {

// Fewer bytes are too often text by chance.
constexpr size_t kTellingTextBytesMin = 6;

bool IsLongText(const std::string& bytes) {
  return bytes.size() >= kTellingTextBytesMin && model::IsUtf8(bytes) &&
         std::ranges::none_of(bytes, [](unsigned char c) {
           return absl::ascii_iscntrl(c) && !absl::ascii_isspace(c);
         });
}

class ConsulValueReader : public RecordReader {
 public:
  explicit ConsulValueReader(std::unique_ptr<RecordReader> reader) : reader_(std::move(reader)) {}

  absl::StatusOr<std::optional<Record>> Next() override {
    while (!end_.has_value()) {
      absl::StatusOr<std::optional<Record>> next = reader_->Next();
      if (!next.ok() && held_.end() == 0) return next;
      const std::optional<Record>* const record = next.ok() ? &*next : nullptr;
      if (record == nullptr || !record->has_value()) {
        end_ = next.status();
        break;
      }
      const bool is_doubtful = Note(**record);
      if (!(*record)->item.ok() || (!is_doubtful && held_.end() == 0)) return next;
      std::string bytes = {static_cast<char>(is_doubtful), static_cast<char>((*record)->deletes)};
      PutFixed64((*record)->line, bytes);
      model::AppendEncoded(*(*record)->item, &bytes);
      RETURN_IF_ERROR(held_.Append(bytes));
    }
    if (position_ < held_.end()) return TakeHeld();
    RETURN_IF_ERROR(*end_);
    return std::nullopt;
  }

 private:
  // Returns true if the record's value could also be plain text.
  bool Note(const Record& record) {
    has_plain_ |= record.consul_value == ConsulValue::kPlain;
    if (record.consul_value != ConsulValue::kDecoded) return false;
    const std::string& bytes = record.item->Find("value")->bytes();
    const bool is_base64 = bytes.size() % 3 != 0 || IsLongText(bytes);
    has_base64_ |= is_base64;
    return !is_base64 && !bytes.empty();
  }

  absl::StatusOr<std::optional<Record>> TakeHeld() {
    ASSIGN_OR_RETURN(const std::string bytes, held_.Read(position_));
    ASSIGN_OR_RETURN(model::Item item,
                     model::DecodeItem(absl::string_view(bytes).substr(2 + sizeof(uint64_t))));
    Record record{.line = LoadFixed64(&bytes[2]), .item = item, .deletes = bytes[1] != 0};
    if (bytes[0] == 0 || (has_base64_ && !has_plain_)) return record;
    record.item = absl::InvalidArgumentError(absl::StrCat(
        "the key ", model::Readable(item.Find("key")->bytes()), ": its value \"",
        absl::Base64Escape(item.Find("value")->bytes().substr(0, 30)),
        "\" may be plain text or Base64, because ",
        has_plain_ ? "other values are plain text" : "no value of the file shows which",
        "; `--notation plain` stores it as it is, and `--base64` decodes it"));
    return record;
  }

  const std::unique_ptr<RecordReader> reader_;
  ScratchFile held_;  // of each record: whether it is doubtful, whether it deletes, line and item
  uint64_t position_ = 0;
  std::optional<absl::Status> end_;  // of `reader_`
  bool has_plain_ = false;
  bool has_base64_ = false;
};

}  // namespace

std::unique_ptr<RecordReader> CheckingConsulValues(std::unique_ptr<RecordReader> reader) {
  return std::make_unique<ConsulValueReader>(std::move(reader));
}

}  // namespace ringleader::records
