#include "ctl/key_value/watch_printer.h"

#include <iostream>

#include "client/calls/errors.h"
#include "common/base/status.h"
#include "ctl/frame/interruption.h"
#include "ctl/key_value/value_output.h"

namespace ringleader::ctl {

void WatchPrinter::Show(const absl::StatusOr<std::string>& text) {
  if (client::IsTransient(text.status())) {
    std::cerr << "ringctl: " << text.status().message() << "; retrying\n";
    return;
  }
  const absl::Status status = text.ok() ? PrintNow(*text) : text.status();
  const MutexLock lock(mutex_);
  failure_.Update(status);
}

absl::Status WatchPrinter::Check() {
  RETURN_IF_ERROR(Interruption::Check());
  const MutexLock lock(mutex_);
  return failure_;
}

absl::Status WatchPrinter::AwaitEnd() {
  for (;; BlockFor(std::chrono::milliseconds(50))) RETURN_IF_ERROR(Check());
}

}  // namespace ringleader::ctl
