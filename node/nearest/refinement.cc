#include "node/nearest/refinement.h"

#include <algorithm>
#include <array>
#include <cmath>
#include <numeric>
#include <utility>

namespace ringleader::nearest {
namespace {

// Fewer estimates would be too small a sample to decide when a scan ends.
constexpr size_t kScanWidthMin = 16;
// Reading ends when the expected number of missed entries falls to this share of the matches.
constexpr float kMissedShareMax = 0.03F;
constexpr float kFadingPerBatch = 0.75F;
// Near duplicates fail together, so failed reads say too little about closer candidates.
constexpr float kDiscountedDeviationsMin = 2;

// The probability that a normal variable exceeds 0, 0.25, 0.5 and so on.
constexpr std::array<float, 17> kNormalTail = {0.5,     0.4013,  0.3085,  0.2266,  0.1587, 0.1056,
                                               0.0668,  0.0401,  0.0228,  0.0122,  0.0062, 0.003,
                                               0.00135, 0.00058, 0.00023, 0.00009, 0.00003};
constexpr float kDeviationsMax = 4;

// Takes `deviations` below kDeviationsMax, and rounds a probability above a half up to 1.
float NormalTail(float deviations) {
  if (deviations < 0) return 1;
  const auto place = static_cast<size_t>(deviations * 4);
  const float share = deviations * 4 - static_cast<float>(place);
  return kNormalTail[place] + share * (kNormalTail[place + 1] - kNormalTail[place]);
}

size_t ScanWidthFor(const Query& query) { return std::max(query.count, kScanWidthMin); }

}  // namespace

Refinement::Refinement(const Options& options, const EntryTable& entries,
                       std::shared_ptr<const Cells> cells, Query query)
    : options_(options),
      entries_(entries),
      cells_(std::move(cells)),
      query_(std::move(query)),
      slots_left_(entries.slots()),
      is_read_(entries.slots()),
      vector_(options.dimensions),
      best_(options.distance, query_.count) {
  if (cells_ == nullptr) return;
  all_scores_equal_ = options.distance != Distance::kEuclidean && LengthOf(query_.vector) == 0;
  if (all_scores_equal_ || cells_->space().Map(query_.vector, point_) != Space::Fit::kFits) return;
  depth_ = cells_->depth().Next();
  scan_.emplace(entries_, *cells_, query_, point_, ScanWidthFor(query_), depth_);
  QueueSlots(cells_->outliers());
}

bool Refinement::Step(Reader read) {
  is_read_.resize(entries_.slots());
  for (size_t work = 0; work < options_.slice_reads; ++work) {
    if (all_scores_equal_ && best_.full()) return true;
    if (!queue_.empty()) {
      Read(queue_.back(), read);
      queue_.pop_back();
    } else if (!scan_.has_value()) {
      if (!QueueNextSlots()) return true;
    } else if (!scan_->done()) {
      work += scan_->Advance() / kRowsPerRead;
    } else {
      work += scan_->candidates().size() / kRowsPerRead;
      if (QueueCandidates() || WidenScan()) continue;
      ReportAudit();
      return true;
    }
  }
  return false;
}

void Refinement::ReportAudit() {
  std::ranges::sort(audited_);
  std::vector<float> needed(std::min(audited_.size(), query_.count));
  for (size_t i = 0; i < needed.size(); ++i) needed[i] = scan_->DepthOf(audited_[i].second);
  cells_->depth().Audited(needed);
  audited_.clear();
}

bool Refinement::QueueNextSlots() {
  std::vector<Slot> slots(std::min(slots_left_, kRowsPerRead));
  slots_left_ -= slots.size();
  std::iota(slots.begin(), slots.end(), static_cast<Slot>(slots_left_));
  QueueSlots(slots);
  return !slots.empty();
}

void Refinement::QueueSlots(std::span<const Slot> slots) {
  std::vector<uint32_t> rows;
  entries_.Select(query_, slots, rows);
  for (const uint32_t row : rows) {
    if (!entries_.KeyOf(slots[row]).empty()) queue_.push_back({.slot = slots[row]});
  }
}

bool Refinement::QueueCandidates() {
  std::vector<Estimate>& candidates = scan_->candidates();
  const bool is_full = best_.full() && Threshold() <= scan_->limit();
  const float threshold = is_full ? static_cast<float>(std::clamp(Threshold(), -1e30, 1e30)) : 0;
  const auto rank = [&](const Estimate& candidate) {
    return is_full ? (candidate.cost - threshold) / candidate.error : candidate.cost;
  };
  std::erase_if(candidates, [&](const Estimate& candidate) {
    return (is_full && rank(candidate) >= kDeviationsMax) || is_read_[candidate.slot] ||
           cells_->AreDuplicates(candidate, tie_);
  });
  if (is_full) {
    float missed = 0;
    const float discount = std::min(1.0F, (succeeded_ + 0.5F) / (predicted_ + 0.5F));
    for (const Estimate& candidate : candidates) {
      const float deviations = rank(candidate);
      missed += NormalTail(deviations) * (deviations < kDiscountedDeviationsMin ? 1 : discount);
    }
    if (missed <= kMissedShareMax * static_cast<float>(query_.count)) return false;
  }
  // Batches grow, so that the passes over the candidates take less time than the reads.
  const size_t batch =
      std::max({is_full ? 4 : query_.count, reads_ / 6, candidates.size() / kRowsPerRead});
  const auto first = candidates.end() - std::min(batch, candidates.size());
  std::partial_sort(candidates.rbegin(), std::make_reverse_iterator(first), candidates.rend(),
                    [&](const Estimate& a, const Estimate& b) { return rank(a) < rank(b); });
  queue_.assign(first, candidates.end());
  candidates.erase(first, candidates.end());
  if (is_full) {
    queue_threshold_ = Threshold();
    predicted_ *= kFadingPerBatch;
    succeeded_ *= kFadingPerBatch;
    for (const Estimate& candidate : queue_) predicted_ += NormalTail(rank(candidate));
  }
  return !queue_.empty();
}

// The scan assumed that its best entries count. If the reader rejected many, it ended too early.
bool Refinement::WidenScan() {
  if (scan_->kept_all()) return false;
  const bool is_wide =
      4 * scan_->width() * (reads_ - rejections_) >= 3 * ScanWidthFor(query_) * reads_;
  if (is_wide && best_.full() && Threshold() <= scan_->limit()) return false;
  scan_.emplace(entries_, *cells_, query_, point_, 4 * scan_->width(), depth_);
  return true;
}

void Refinement::Read(const Estimate& candidate, Reader read) {
  const absl::string_view key = entries_.KeyOf(candidate.slot);
  is_read_[candidate.slot] = true;
  ++reads_;
  if (key.empty() || !read(key, vector_)) {
    ++rejections_;
    return;
  }
  const double score = Score(options_.distance, query_.vector, vector_);
  if (best_.full() && score == matches().back().score) tie_ = candidate;
  if (queue_threshold_.has_value() && cells_->space().CostOf(score) <= *queue_threshold_)
    ++succeeded_;
  if (std::isinf(depth_)) audited_.emplace_back(cells_->space().CostOf(score), candidate.slot);
  best_.Offer(key, score);
}

}  // namespace ringleader::nearest
