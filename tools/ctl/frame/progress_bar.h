// Shows the progress of a transfer on standard error, if that is a terminal.
#ifndef RINGLEADER_CTL_FRAME_PROGRESS_BAR_H_
#define RINGLEADER_CTL_FRAME_PROGRESS_BAR_H_

#include <cstdint>

namespace ringleader::ctl {

class ProgressBar {
 public:
  // Without a total, only the number of items is shown.
  explicit ProgressBar(uint64_t bytes_total = 0, const char* label = "items written");
  ~ProgressBar() { End(); }
  ProgressBar(const ProgressBar&) = delete;
  ProgressBar& operator=(const ProgressBar&) = delete;

  void Show(uint64_t items, uint64_t bytes);
  void End();

 private:
  const uint64_t bytes_total_;
  const char* const label_;
  const bool is_terminal_;
  uint64_t next_at_ = 0;
};

}  // namespace ringleader::ctl

#endif  // RINGLEADER_CTL_FRAME_PROGRESS_BAR_H_
