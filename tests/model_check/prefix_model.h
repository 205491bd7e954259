// A model of the reads of a prefix over two partitions (node/prefixes.md), beside writes and
// transactions. Each read, from the cache or in rounds, must return a state that existed during it.
// Within one partition, the lease of a prefix is that of a collection in lease_model.h.
#ifndef RINGLEADER_TESTS_MODEL_CHECK_PREFIX_MODEL_H_
#define RINGLEADER_TESTS_MODEL_CHECK_PREFIX_MODEL_H_

#include <cstdint>

namespace ringleader::prefix_model {

// Each leaves out one safety step.
enum class Mutation : uint8_t {
  kNone,
  kWriteKeepsLease,
  kLockKeepsLease,
  kGrantsOverLock,
  kOneLook,
  kAcceptsNewerLease,
  kReadIgnoresLock,
  kOneRound,
  kCount,
};
const char* NameOf(Mutation mutation);

struct Result {
  uint64_t states = 0;
  uint64_t reads = 0;  // the states in which one has ended
  bool is_broken = false;
};
// Visits every state.
Result Search(Mutation mutation);

}  // namespace ringleader::prefix_model

#endif  // RINGLEADER_TESTS_MODEL_CHECK_PREFIX_MODEL_H_
