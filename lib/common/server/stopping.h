// The sentence by which a process that stops in an orderly way explains that it is not ready.
#ifndef RINGLEADER_COMMON_SERVER_STOPPING_H_
#define RINGLEADER_COMMON_SERVER_STOPPING_H_

namespace ringleader {

// `/readyz/data?stopping=404` answers it with 404 instead of 503. A load balancer then keeps the
// open connections of this process, and may close those of one that has failed.
inline constexpr const char* kProcessIsStopping = "The process is stopping.";

}  // namespace ringleader

#endif  // RINGLEADER_COMMON_SERVER_STOPPING_H_
