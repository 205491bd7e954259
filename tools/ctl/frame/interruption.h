// Interruption lets a long command clean up before a signal ends it. While one exists, SIGINT,
// SIGTERM, SIGHUP and SIGPIPE only make Check fail, and its destructor ends the process by that
// signal. A second signal, or a clean-up that takes five seconds, ends the process at once.
//
// At most one may exist at a time. Check is thread-safe.
#ifndef RINGLEADER_CTL_FRAME_INTERRUPTION_H_
#define RINGLEADER_CTL_FRAME_INTERRUPTION_H_

#include "absl/status/status.h"

namespace ringleader::ctl {

class Interruption {
 public:
  Interruption();
  ~Interruption();
  Interruption(const Interruption&) = delete;
  Interruption& operator=(const Interruption&) = delete;

  // Returns an error once a signal has arrived.
  static absl::Status Check();
};

}  // namespace ringleader::ctl

#endif  // RINGLEADER_CTL_FRAME_INTERRUPTION_H_
