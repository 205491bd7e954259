// DeclinedBatches remembers the batches whose fast path has failed, so that similar ones rarely
// waste a trip on it. It only chooses how they run, so it may forget one or confuse two.
// Thread-compatible.
#ifndef RINGLEADER_GATEWAY_REDIS_EXECUTION_DECLINED_BATCHES_H_
#define RINGLEADER_GATEWAY_REDIS_EXECUTION_DECLINED_BATCHES_H_

#include <array>
#include <cstdint>

namespace ringleader::redis {

class DeclinedBatches {
 public:
  // `shape` is a hash that similar batches share.
  void Note(uint32_t shape, uint32_t skips = kSkips) {
    slots_[shape % slots_.size()] = {shape, skips};
  }
  // Returns true for the first few batches after a similar one was declined.
  bool Skips(uint32_t shape) {
    Slot& slot = slots_[shape % slots_.size()];
    if (slot.shape != shape || slot.skips == 0) return false;
    --slot.skips;
    return true;
  }

 private:
  static constexpr uint32_t kSkips = 15;
  struct Slot {
    uint32_t shape = 0;
    uint32_t skips = 0;
  };

  std::array<Slot, 1024> slots_;
};

}  // namespace ringleader::redis

#endif  // RINGLEADER_GATEWAY_REDIS_EXECUTION_DECLINED_BATCHES_H_
