#include "client/routing/unchanged_writes.h"

#include <utility>

#include "common/process/features.h"

namespace ringleader::client {

// A write with a session comes from a router that has already decided.
void AdaptUnchangedWrite(uint32_t cluster_version, data::v1::Request& write,
                         ResponseCallback& done) {
  if (!write.has_unchanged() || write.has_get() || write.has_session() ||
      HasFeature(cluster_version, feature::kUnchangedWrites))
    return;
  data::v1::Request action = std::exchange(write, {});
  write.set_id(action.id());
  write.set_timeout_ms(action.timeout_ms());
  write.set_trace_id(action.trace_id());
  write.set_relayed(action.relayed());
  action.clear_timeout_ms();
  *write.mutable_transact_write()->add_actions() = std::move(action);
  done = [reply = std::move(done)](data::v1::Response response) mutable {
    if (response.error() != data::v1::ERROR_TRANSACTION_CANCELED || response.results_size() != 1 ||
        response.results(0).error() == data::v1::ERROR_NONE)
      return reply(std::move(response));
    data::v1::Response result = response.results(0);
    result.set_id(response.id());
    reply(std::move(result));
  };
}

}  // namespace ringleader::client
