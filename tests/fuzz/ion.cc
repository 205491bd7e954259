// Ion text. Its records do not depend on where the input is cut, and every item can be stored.
#include <string>
#include <vector>

#include "absl/strings/str_cat.h"
#include "jobs/formats/record_reader.h"
#include "model/item_codec.h"
#include "tests/fuzz/fuzz.h"

namespace ringleader::records {
namespace {

std::vector<std::string> IonItemsOf(absl::string_view text, size_t chunk_bytes) {
  const auto reader = OpenRecords(
      [text, chunk_bytes]() mutable {
        std::string chunk(text.substr(0, chunk_bytes));
        text.remove_prefix(chunk.size());
        return chunk;
      },
      {.partition_key = "id", .record_bytes_max = 4096, .expects_ion = true});
  std::vector<std::string> items;
  while (reader.ok()) {
    const std::optional<Record> record = (*reader)->Next().value_or(std::nullopt);
    if (!record.has_value()) break;
    if (!record->item.ok()) continue;
    items.push_back(model::EncodeItem(*record->item));
    CHECK_OK(model::DecodeItem(items.back()).status());
  }
  return items;
}

}  // namespace
}  // namespace ringleader::records

extern "C" int LLVMFuzzerTestOneInput(const uint8_t* data, size_t size) {
  using ringleader::records::IonItemsOf;
  const std::string text = absl::StrCat("$ion_1_0 ", ringleader::fuzz::View(data, size));
  CHECK(IonItemsOf(text, 7) == IonItemsOf(text, text.size()));
  return 0;
}
