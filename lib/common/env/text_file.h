// Turns the bytes of the files that people write into text. Text is UTF-8, and no encoding is ever
// guessed, because a wrong guess stores wrong text. The functions are thread-safe.
#ifndef RINGLEADER_COMMON_ENV_TEXT_FILE_H_
#define RINGLEADER_COMMON_ENV_TEXT_FILE_H_

#include <cstdint>
#include <memory>
#include <string>

#include "absl/status/statusor.h"
#include "absl/strings/string_view.h"
#include "common/env/file_system.h"

namespace ringleader {

inline constexpr absl::string_view kUtf8Mark = "\xef\xbb\xbf";

// TextDecoder converts a file to UTF-8, piece by piece. Thread-compatible, and not to be copied
// once it is in use.
class TextDecoder {
 public:
  // `encoding` is a name that iconv knows; otherwise the status is an error from the start.
  explicit TextDecoder(std::string encoding = "UTF-8");

  // Returns the text of the next bytes, as far as they are complete and valid. No bytes mean the
  // end of the file.
  std::string Decode(absl::string_view bytes);
  // Returns INVALID_ARGUMENT, which names the line, once the text has ended at invalid bytes.
  const absl::Status& status() const { return status_; }

 private:
  void Fail();

  std::string encoding_;
  std::shared_ptr<void> converter_;
  std::string rest_;  // an incomplete character
  uint64_t decoded_bytes_ = 0;
  uint64_t line_feeds_ = 0;
  uint64_t carriage_returns_ = 0;
  absl::Status status_;
};

// Returns the text of a UTF-8 file of at most `bytes_max` bytes. It converts all line ends to line
// feeds, and removes byte order marks. Errors name the file; INVALID_ARGUMENT: it is not UTF-8.
absl::StatusOr<std::string> ReadTextFile(FileSystem& file_system, absl::string_view path,
                                         uint64_t bytes_max);
// Does the same for a path of the real file system, which may also be a pipe.
absl::StatusOr<std::string> ReadTextStream(const std::string& path, uint64_t bytes_max);

}  // namespace ringleader

#endif  // RINGLEADER_COMMON_ENV_TEXT_FILE_H_
