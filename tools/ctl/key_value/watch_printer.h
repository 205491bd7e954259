// WatchPrinter prints the states of a watch until a permanent error or a signal. Thread-safe.
//
// Each write waits for the lease of a watcher that has just died. The command therefore holds an
// Interruption that outlives its connection, which releases the lease.
#ifndef RINGLEADER_CTL_KEY_VALUE_WATCH_PRINTER_H_
#define RINGLEADER_CTL_KEY_VALUE_WATCH_PRINTER_H_

#include <string>

#include "absl/status/statusor.h"
#include "common/base/mutex.h"

namespace ringleader::ctl {

class WatchPrinter {
 public:
  // Returns the callback of a watch, which the printer must outlive. `text_of` formats a state.
  template <typename TextOf>
  auto Callback(TextOf text_of) {
    return [this, text_of](const auto& state) {
      Show(state.ok() ? absl::StatusOr<std::string>(text_of(*state)) : state.status());
    };
  }
  // Prints a state or a transient error. Any other error ends the command.
  void Show(const absl::StatusOr<std::string>& text);
  // These return the error that ends the command. The second waits for one.
  absl::Status Check();
  absl::Status AwaitEnd();

 private:
  Mutex mutex_;
  absl::Status failure_ ABSL_GUARDED_BY(mutex_);
};

}  // namespace ringleader::ctl

#endif  // RINGLEADER_CTL_KEY_VALUE_WATCH_PRINTER_H_
