#include "ctl/copy/verify.h"

#include <algorithm>
#include <vector>

#include "absl/strings/str_cat.h"
#include "common/base/status.h"
#include "ctl/frame/item_text.h"

namespace ringleader::ctl {
namespace {

constexpr uint64_t kReportedDifferencesMax = 20;
// Neither side deletes an item whose time is more than five years ago.
constexpr int64_t kExpiredSecondsMax = int64_t{5} * 365 * 86400;

// Comparison looks up each item of the source in the target. Counting the target's items then shows
// whether it has others, without keeping any keys.
class Comparison {
 public:
  Comparison(CopyTarget& target, const std::function<void(absl::string_view)>& report)
      : target_(target), report_(report) {}

  absl::Status ComparePage(const std::vector<Item>& items) {
    std::vector<Item> keys;
    keys.reserve(items.size());
    for (const Item& item : items) keys.push_back(target_.KeyOf(item));
    ASSIGN_OR_RETURN(const std::vector<ReadResult> reads, target_.Read(keys));
    MutexLock lock(mutex_);
    for (size_t i = 0; i < items.size(); ++i) {
      if (reads[i].found && !HasExpired(reads[i].item, began_seconds_)) ++matched_;
      if (reads[i].found && reads[i].item == items[i]) {
        ++equal_;
      } else if (reads[i].found || !HasExpired(items[i], SystemClock().WallMicros() / 1'000'000)) {
        ++(reads[i].found ? different_ : missing_);
        if (different_ + missing_ <= kReportedDifferencesMax)
          report_(absl::StrCat(ItemText(keys[i], false),
                               reads[i].found ? " differs" : " is missing here"));
      }
    }
    return absl::OkStatus();
  }

  absl::Status CountSegment(size_t segment, size_t segments) {
    QueryOptions options{.segment = static_cast<uint32_t>(segment),
                         .segments = static_cast<uint32_t>(segments)};
    do {
      ASSIGN_OR_RETURN(const QueryPage page, target_.Scan(options));
      MutexLock lock(mutex_);
      for (const Item& item : page.items) counted_ += HasExpired(item, began_seconds_) ? 0 : 1;
      options.start_key = page.last_key;
    } while (!options.start_key.empty());
    return absl::OkStatus();
  }

  absl::StatusOr<std::string> Summary() {
    MutexLock lock(mutex_);
    const uint64_t extra = counted_ - std::min(counted_, matched_);
    if (different_ + missing_ + extra == 0)
      return absl::StrCat("the tables are equal: ", equal_, " items");
    return MakeError(
        ErrorKind::kValidation,
        absl::StrCat("the tables differ: ", equal_, " items are equal, ", different_, " differ, ",
                     missing_, " are missing here, and ", extra,
                     " exist only here. Writes during the comparison also cause this"));
  }

 private:
  bool HasExpired(const Item& item, int64_t at_seconds) const {
    const std::string& name = target_.table().expiry_attribute;
    const AttributeValue* time = name.empty() ? nullptr : item.Find(name);
    return time != nullptr && time->is_number() && time->number() <= model::Decimal(at_seconds) &&
           time->number() > model::Decimal(at_seconds - kExpiredSecondsMax);
  }

  CopyTarget& target_;
  const std::function<void(absl::string_view)>& report_;
  const int64_t began_seconds_ = SystemClock().WallMicros() / 1'000'000;
  Mutex mutex_;
  uint64_t equal_ ABSL_GUARDED_BY(mutex_) = 0;
  uint64_t different_ ABSL_GUARDED_BY(mutex_) = 0;
  uint64_t missing_ ABSL_GUARDED_BY(mutex_) = 0;
  // The target's items that had not expired at the start: those with a key of the source, and all.
  uint64_t matched_ ABSL_GUARDED_BY(mutex_) = 0;
  uint64_t counted_ ABSL_GUARDED_BY(mutex_) = 0;
};

}  // namespace

absl::StatusOr<std::string> VerifyCopy(SourceScan& scan, size_t segments, CopyTarget& target,
                                       CopyWorkers& workers,
                                       const std::function<void(absl::string_view)>& report) {
  Comparison comparison(target, report);
  RETURN_IF_ERROR(scan.Run(std::vector<CopyPosition>(segments),
                           [&](size_t, const std::vector<Item>& items, const CopyPosition&) {
                             return comparison.ComparePage(items);
                           }));
  RETURN_IF_ERROR(workers.Run(
      segments, [&](size_t segment) { return comparison.CountSegment(segment, segments); }));
  return comparison.Summary();
}

}  // namespace ringleader::ctl
