// Reads text files that people write, in the encodings and with the line ends of their editors.
// Thread-safe.
#ifndef RINGLEADER_COMMON_ENV_TEXT_FILE_H_
#define RINGLEADER_COMMON_ENV_TEXT_FILE_H_

#include <cstdint>
#include <string>

#include "absl/status/statusor.h"
#include "absl/strings/string_view.h"
#include "common/env/file_system.h"

namespace ringleader {

inline constexpr absl::string_view kUtf8Mark = "\xef\xbb\xbf";

// Returns "UTF-16LE" or "UTF-16BE" if a file with these first bytes is in that encoding, or null.
const char* Utf16EncodingOf(absl::string_view head);
// Converts text to UTF-8. An incomplete last character stays in `text`.
absl::StatusOr<std::string> ToUtf8(const char* encoding, std::string& text);
// Returns Windows-1252 text as UTF-8.
std::string FromWindows1252(absl::string_view text);

// Returns the text of a file of at most `bytes_max` bytes. It converts UTF-16 to UTF-8 and all line
// ends to line feeds, and removes byte order marks. Other bytes stay. Errors name the file.
absl::StatusOr<std::string> ReadTextFile(FileSystem& file_system, absl::string_view path,
                                         uint64_t bytes_max);
// Does the same for a path of the real file system, which may also be a pipe.
absl::StatusOr<std::string> ReadTextStream(const std::string& path, uint64_t bytes_max);

}  // namespace ringleader

#endif  // RINGLEADER_COMMON_ENV_TEXT_FILE_H_
