// CallId names one call of a client across its attempts, so that its writes apply once
// (node/write-path.md). An immutable value.
#ifndef RINGLEADER_GATEWAY_CALLS_CALL_ID_H_
#define RINGLEADER_GATEWAY_CALLS_CALL_ID_H_

#include <cstdint>

#include "ringleader/data/v1/data.pb.h"

namespace ringleader::gateway {

struct CallId {
  // Names the call in a write. The writes of a batch are independent, and each has a `position`.
  // Otherwise each write follows a failed one, and `step` counts those.
  void Name(data::v1::Request& write, uint64_t position = 0, uint32_t step = 0) const {
    if (attempt == 0) return;
    data::v1::Call& call = *write.mutable_call();
    call.set_id_high(high);
    call.set_id_low(low + position);
    call.set_attempt(attempt + step);
  }

  uint64_t high = 0;
  uint64_t low = 0;
  uint32_t attempt = 0;  // as in Call.attempt; 0: the request names no call
};

}  // namespace ringleader::gateway

#endif  // RINGLEADER_GATEWAY_CALLS_CALL_ID_H_
