#include "node/storage/versions/version_skipper.h"

#include <algorithm>

#include "common/base/coding.h"
#include "common/probes/rare_branches.h"

namespace ringleader {
namespace {

constexpr size_t kVersionTagBytes = 8;
constexpr uint64_t kNewestSequence = (uint64_t{1} << 56) - 1;
// A seek costs about as much as this many steps.
constexpr uint64_t kStepsPerSeek = 8;
constexpr uint64_t kStepsPerLiveKey = 4;

std::string VersionKey(absl::string_view user_key, uint64_t sequence) {
  std::string key(user_key);
  PutFixed64(sequence << 8 | 1, key);
  return key;
}

absl::string_view UserKeyOf(const leveldb::Slice& key) {
  return {key.data(), key.size() - kVersionTagBytes};
}

}  // namespace

VersionSkipper::~VersionSkipper() {
  const uint64_t allowed = kStepsPerLiveKey * (keys_ - std::min(keys_, deletions_));
  if (!on_waste_ || waste_.steps <= allowed) return;
  waste_.steps -= allowed;
  on_waste_(waste_);
}

void VersionSkipper::Bound(std::string start, std::string limit, OnWaste on_waste) {
  start_ = std::move(start);
  limit_ = std::move(limit);
  on_waste_ = std::move(on_waste);
}

void VersionSkipper::Arrive(bool is_forward) {
  is_valid_ = versions_->Valid();
  is_visible_ = false;
  if (!is_valid_) return;
  const leveldb::Slice stored = versions_->key();
  if (stored.size() < kVersionTagBytes) return;  // LevelDB reports it as corruption
  const absl::string_view user_key = UserKeyOf(stored);
  is_valid_ = is_forward ? limit_.empty() || user_key < limit_ : user_key >= start_;
  if (!is_valid_) return;
  if (repeats_ == 0 || user_key != user_key_) {
    user_key_.assign(user_key.data(), user_key.size());
    repeats_ = 0;
    ++keys_;
  }
  const uint64_t tag = LoadFixed64(stored.data() + user_key.size());
  const bool is_deletion = (tag & 0xff) == 0;
  is_visible_ = tag >> 8 <= sequence_;
  deletions_ += is_deletion;
  if (++repeats_ == 1 && !is_deletion) return;
  if (waste_.steps++ == 0 || user_key_ < waste_.first) waste_.first = user_key_;
  if (user_key_ > waste_.last) waste_.last = user_key_;
}

void VersionSkipper::SeekKey(absl::string_view user_key) {
  Seek(VersionKey(user_key, kNewestSequence));
}

void VersionSkipper::Seek(const leveldb::Slice& target) {
  repeats_ = 0;
  is_valid_ = false;
  if (!limit_.empty() && UserKeyOf(target) >= limit_) return;
  versions_->Seek(target);
  Arrive(/*is_forward=*/true);
}

void VersionSkipper::SeekToLast() {
  repeats_ = 0;
  if (!limit_.empty()) versions_->Seek(VersionKey(limit_, kNewestSequence));
  !limit_.empty() && versions_->Valid() ? versions_->Prev() : versions_->SeekToLast();
  Arrive(/*is_forward=*/false);
}

void VersionSkipper::Next() {
  if (is_visible_ && repeats_ >= kStepsPerSeek) {
    RARE_BRANCH("store: a read seeks past old versions");
    return SeekKey(user_key_ + '\0');
  }
  versions_->Next();
  Arrive(/*is_forward=*/true);
}

void VersionSkipper::Prev() {
  const bool seeks = is_visible_ && repeats_ == kStepsPerSeek;
  seeks ? versions_->Seek(VersionKey(user_key_, sequence_)) : versions_->Prev();
  Arrive(/*is_forward=*/false);
  // A seek that meets a bad block lands behind it, and the reader would come here again.
  if (seeks && !versions_->status().ok()) is_valid_ = false;
}

}  // namespace ringleader
