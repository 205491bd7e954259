#include "ctl/transfer/distinct_keys.h"

#include <algorithm>

#include "model/token.h"

namespace ringleader::ctl {

void DistinctKeys::Add(absl::string_view key) {
  constexpr size_t kHashesMax = 2 << 20;
  if (has_given_up_) return;
  hashes_.push_back(model::Xxh64(key, /*seed=*/0));
  if (hashes_.size() < kHashesMax || Count() <= kHashesMax / 2) return;
  has_given_up_ = true;
  std::vector<uint64_t>().swap(hashes_);
}

std::optional<uint64_t> DistinctKeys::Count() {
  if (has_given_up_) return std::nullopt;
  std::ranges::sort(hashes_);
  hashes_.erase(std::unique(hashes_.begin(), hashes_.end()), hashes_.end());
  return hashes_.size();
}

}  // namespace ringleader::ctl
