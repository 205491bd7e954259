#include "jobs/backup/writer_token.h"

#include <vector>

#include "absl/strings/numbers.h"
#include "absl/strings/str_cat.h"
#include "absl/strings/str_split.h"

namespace ringleader::backup {

std::string EncodeWriterToken(const WriterToken& token) {
  return absl::StrCat("writer 1 ", token.sequence, " ", token.writer, " ", token.term, " ",
                      token.time_us, "\n");
}

WriterToken DecodeWriterToken(absl::string_view text) {
  const std::vector<absl::string_view> words = absl::StrSplit(text, ' ');
  WriterToken token;
  const bool is_valid =
      words.size() == 6 && words[0] == "writer" && words[1] == "1" &&
      absl::SimpleAtoi(words[2], &token.sequence) && absl::SimpleAtoi(words[3], &token.writer) &&
      absl::SimpleAtoi(words[4], &token.term) && absl::SimpleAtoi(words[5], &token.time_us);
  return is_valid ? token : WriterToken();
}

}  // namespace ringleader::backup
