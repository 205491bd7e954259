// BulkWriter applies one conditional write to each key of a BulkState, exactly once.
//
// It takes the keys in rounds. A wave sends the writes of the round that are certainly not applied,
// under new sequence numbers of write sessions (node/write-path.md).
//
// Invariants:
//   1. A wave is in the saved progress before it is sent.
//   2. An open write is sent again only under the numbers of its wave, so the partition returns its
//      first outcome. That also holds for a later run of the command.
//   3. A wave begins only when no write is open.
//   4. An open write that a partition may have forgotten is not sent again. It is reported instead.
//
// Methods block. Thread-compatible.
#ifndef RINGLEADER_CTL_REPAIR_BULK_WRITER_H_
#define RINGLEADER_CTL_REPAIR_BULK_WRITER_H_

#include <cstddef>
#include <string>
#include <vector>

#include "ctl/copy/pacer.h"
#include "ctl/frame/context.h"
#include "ctl/repair/bulk_state.h"

namespace ringleader::ctl {

// An open write can be repeated for this long. A partition keeps a session for 15 minutes.
inline constexpr std::chrono::minutes kOpenWriteLifetime{10};

class BulkWriter {
 public:
  // `write` is an update or a delete without its key. `rate` is in items per second, or 0. The
  // references must outlive the object.
  BulkWriter(const Context& context, client::Connection& connection, BulkState& state,
             data::v1::Request write, uint32_t rate);

  // Returns an error if it ends before the last key, also after an Interruption. The caller saves
  // the progress afterwards. Items that cannot be written are reported and counted.
  absl::Status Run();

 private:
  // Returns the error of a write that has not ended.
  absl::Status SendWave(const std::vector<std::string>& keys);
  absl::Status BeginWave();
  void GiveUpForgottenWrites(const std::vector<std::string>& keys);
  data::v1::Request RequestAt(size_t place, const std::string& key, bool is_repeated) const;
  absl::Status Take(const data::v1::Response& response, const std::string& key, bool is_repeated,
                    char& state);
  void ReportItem(const std::string& key, absl::string_view cause) const;
  void AdaptRound(Duration elapsed);

  const Context& context_;
  client::Connection& connection_;
  BulkState& state_;
  BulkProgress& progress_;
  const data::v1::Request write_;
  const std::string sender_;
  Pacer pacer_;
  const size_t round_size_max_;
  size_t round_size_;
  Duration fastest_round_ = Duration::max();
  bool has_waited_ = false;
};

}  // namespace ringleader::ctl

#endif  // RINGLEADER_CTL_REPAIR_BULK_WRITER_H_
