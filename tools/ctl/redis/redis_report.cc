#include "ctl/redis/redis_report.h"

#include <iostream>

#include "absl/strings/escaping.h"
#include "absl/strings/match.h"
#include "absl/strings/str_cat.h"
#include "absl/strings/str_format.h"
#include "ctl/frame/output.h"
#include "model/json/writer.h"
#include "ringleader/error.h"

namespace ringleader::ctl {

void RedisReport::LeftOut(const redis::RdbEntry& entry, absl::string_view cause) {
  constexpr size_t kNamedBytesMax = 256;
  const auto quoted = [](absl::string_view text) {
    return absl::StrCat("\"", absl::CHexEscape(text.substr(0, kNamedBytesMax)), "\"");
  };
  std::string name = "the data of a module";
  if (entry.kind == redis::RdbEntry::Kind::kKey)
    name = absl::StrCat("key ", quoted(entry.key), " of database ", entry.database);
  if (entry.kind == redis::RdbEntry::Kind::kLibrary)
    name = "library " + quoted(entry.data.substr(0, entry.data.find('\n')));
  std::cerr << "left out " << name << ": " << cause
            << (absl::StrContains(cause, "already exists") ? " (--replace overwrites it)\n" : "\n");
  ++left_out_;
}

absl::Status RedisReport::Finish(bool is_json) const {
  Print(is_json
            ? model::JsonWriter::Spaced()
                  .Integer("keys", keys_)
                  .Integer("libraries", libraries_)
                  .Integer("expired", expired_)
                  .Integer("left_out", left_out_)
                  .Line()
            : absl::StrFormat("%d keys and %d libraries written, %d keys expired, %d left out\n",
                              keys_, libraries_, expired_, left_out_));
  if (left_out_ == 0) return absl::OkStatus();
  return MakeError(ErrorKind::kValidation,
                   absl::StrCat(left_out_, " entries were left out; the lines above name them"));
}

}  // namespace ringleader::ctl
