// The limits of a gateway's buffers, which shrink in a process with little memory.
#ifndef RINGLEADER_GATEWAY_WORKERS_BUFFER_LIMITS_H_
#define RINGLEADER_GATEWAY_WORKERS_BUFFER_LIMITS_H_

#include <cstdint>

namespace ringleader::gateway {

// Sets the memory budget of this process's gateway. Until then the limits have their full size.
void SetBufferMemory(uint64_t bytes);
uint64_t BufferMemory();

// Returns `full` with a budget of 2 GiB or more, and otherwise a proportional part of at least
// `min`. Thread-safe.
uint64_t BufferLimit(uint64_t full, uint64_t min);

}  // namespace ringleader::gateway

#endif  // RINGLEADER_GATEWAY_WORKERS_BUFFER_LIMITS_H_
