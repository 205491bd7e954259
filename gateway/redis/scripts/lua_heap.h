// LuaHeap is the memory of one Lua state at a time. The first blocks come from an arena at a fixed
// address, and later ones from malloc. Lua keeps nothing outside its blocks, so a copy of the arena
// is a complete **image** of a small state. Restoring an image is much faster than building a
// state. Thread-compatible.
#ifndef RINGLEADER_GATEWAY_REDIS_SCRIPTS_LUA_HEAP_H_
#define RINGLEADER_GATEWAY_REDIS_SCRIPTS_LUA_HEAP_H_

#include <cstddef>
#include <cstdint>
#include <cstdlib>
#include <cstring>
#include <memory>
#include <optional>
#include <string>

#include "common/base/check.h"

namespace ringleader::redis {

class LuaHeap {
 public:
  struct Image {
    std::string arena;
    size_t live_bytes = 0;
  };

  size_t live_bytes() const { return live_bytes_; }

  // Works as a lua_Alloc. The arena never reuses a block.
  void* Reallocate(void* block, size_t old_bytes, size_t new_bytes) {
    void* const moved = Move(block, old_bytes, new_bytes);
    if (moved != nullptr || new_bytes == 0) live_bytes_ = live_bytes_ - old_bytes + new_bytes;
    return moved;
  }

  // Returns nothing if the state has outgrown the arena. No Lua function may be running.
  std::optional<Image> Save() const {
    if (has_overflowed_) return std::nullopt;
    return Image{std::string(arena_.get(), used_bytes_), live_bytes_};
  }

  // Requires that the last state was closed.
  void Restore(const Image& image) {
    CHECK_EQ(live_bytes_, 0U);
    used_bytes_ = image.arena.copy(arena_.get(), kArenaBytes);
    live_bytes_ = image.live_bytes;
    has_overflowed_ = false;
  }

 private:
  static constexpr size_t kArenaBytes = 512 << 10;
  static constexpr size_t kAlignment = alignof(double);

  void* Move(void* block, size_t old_bytes, size_t new_bytes) {
    const uintptr_t offset =
        reinterpret_cast<uintptr_t>(block) - reinterpret_cast<uintptr_t>(arena_.get());
    if (block != nullptr && offset >= kArenaBytes) {
      if (new_bytes > 0) return std::realloc(block, new_bytes);
      std::free(block);
      return nullptr;
    }
    if (new_bytes <= old_bytes) return new_bytes == 0 ? nullptr : block;
    void* const larger = Allocate(new_bytes);
    if (larger != nullptr && block != nullptr) std::memcpy(larger, block, old_bytes);
    return larger;
  }

  void* Allocate(size_t bytes) {
    has_overflowed_ |= bytes > kArenaBytes - used_bytes_;
    if (has_overflowed_) return std::malloc(bytes);
    void* const block = arena_.get() + used_bytes_;
    used_bytes_ += (bytes + kAlignment - 1) / kAlignment * kAlignment;
    return block;
  }

  const std::unique_ptr<char[]> arena_{new char[kArenaBytes]};
  size_t used_bytes_ = 0;  // of the arena
  size_t live_bytes_ = 0;  // in all blocks that are not freed
  bool has_overflowed_ = false;
};

}  // namespace ringleader::redis

#endif  // RINGLEADER_GATEWAY_REDIS_SCRIPTS_LUA_HEAP_H_
