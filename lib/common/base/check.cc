#include "common/base/check.h"

#include <cstdlib>

#include "common/base/log_queue.h"

namespace ringleader::check_internal {

Failure::Failure(const char* file, int line, const char* condition) {
  stream_ << file << ":" << line << ": CHECK failed: " << condition << " ";
}

Failure::~Failure() {
  WriteLastLogLine(stream_.str() + "\n");
  std::abort();
}

}  // namespace ringleader::check_internal
