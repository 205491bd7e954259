#include "ctl/frame/progress_bar.h"

#include <unistd.h>

#include <algorithm>
#include <iostream>
#include <string>
#include <utility>

#include "absl/strings/str_cat.h"

namespace ringleader::ctl {
namespace {

constexpr uint64_t kBytesBetweenDrawings = 1 << 18;
constexpr uint64_t kBarWidth = 30;

}  // namespace

ProgressBar::ProgressBar(uint64_t bytes_total, const char* label)
    : bytes_total_(bytes_total), label_(label), is_terminal_(isatty(STDERR_FILENO) == 1) {}

void ProgressBar::Show(uint64_t items, uint64_t bytes) {
  if (!is_terminal_ || bytes < next_at_) return;
  next_at_ = bytes + kBytesBetweenDrawings;
  std::string bar;
  if (bytes_total_ > 0) {
    const uint64_t done = std::min(kBarWidth * bytes / bytes_total_, kBarWidth);
    bar = absl::StrCat("[", std::string(done, '#'), std::string(kBarWidth - done, ' '), "] ");
  }
  std::cerr << "\r" << bar << items << " " << label_ << std::flush;
}

void ProgressBar::End() {
  if (std::exchange(next_at_, 0) > 0) std::cerr << "\n";
}

}  // namespace ringleader::ctl
