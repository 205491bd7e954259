#include "client/routing/reads/scan.h"

#include <algorithm>
#include <deque>
#include <optional>
#include <utility>

#include "absl/strings/str_cat.h"
#include "client/routing/router.h"
#include "common/base/check.h"

namespace ringleader::client {
namespace {

constexpr uint64_t kFetchedUnitBytes = 4096;
constexpr uint64_t kWaveWidthMax = 128;
// A wave is at most this many times as wide as the sample that predicts it.
constexpr uint64_t kWaveGrowth = 8;

uint64_t BytesRead(const data::v1::Page& page) {
  return page.scanned_bytes() + page.fetched_units() * kFetchedUnitBytes;
}

// A node allows each request a whole page. Returns how many items of `part` fit behind `total`, by
// their average size and including the one that crosses the limit. If that is not all of them, the
// step is repeated with that limit.
uint64_t ItemsThatFit(const data::v1::Page& total, const data::v1::Page& part) {
  const uint64_t before = BytesRead(total), bytes = BytesRead(part);
  if (before == 0 || before >= kScanPageBytes || before + bytes <= kScanPageBytes)
    return part.scanned_count();
  return ((kScanPageBytes - before) * part.scanned_count() + bytes - 1) / bytes;
}

// Lives as long as a step of it is under way: each step's callback owns it.
class ScanRun : public std::enable_shared_from_this<ScanRun> {
 public:
  ScanRun(Router& router, Executor& executor, data::v1::Request request, ResponseCallback done)
      : router_(router),
        executor_(executor),
        request_(std::move(request)),
        done_(std::move(done)) {}

  void Start() {
    const data::v1::Scan& scan = request_.scan();
    const uint32_t segments = std::max<uint32_t>(scan.segments(), 1);
    if (scan.segment() >= segments) {
      return Fail(data::v1::ERROR_VALIDATION,
                  absl::StrCat("The Segment parameter is zero-based and must be less than "
                               "parameter TotalSegments: Segment: ",
                               scan.segment(), " is not less than TotalSegments: ", segments));
    }
    const uint32_t timeout_ms = request_.timeout_ms();
    const RouterOptions& options = router_.options();
    deadline_ =
        router_.Now() + (timeout_ms == 0 ? options.timeout
                                         : std::min<Duration>(std::chrono::milliseconds(timeout_ms),
                                                              options.timeout_max));
    next_ = SegmentStart(scan.segment(), segments);
    if (scan.segment() + 1 < segments) last_ = SegmentStart(scan.segment() + 1, segments) - 1;
    limit_left_ = scan.limit();
    if (!scan.counts_redis_keys() && !scan.has_stamped()) {
      request_.mutable_scan()->set_wants_last_key(true);
      // The caller may be a client whose attempt ends sooner than its request.
      const Duration patience =
          std::min(deadline_ - router_.Now(), options.attempt_timeout) * 2 / 3;
      timer_ = executor_.PostAfter(patience, [weak = weak_from_this()] {
        if (const auto self = weak.lock()) self->Hurry();
      });
    }
    SendWave();
  }

 private:
  struct Part {
    model::Token from = 0;
    ScanStep step;
    std::optional<data::v1::Response> answer;
  };

  // Keys are hashed, so the partitions that were read in full predict the next ones.
  uint64_t WaveWidth() const {
    if (request_.scan().counts_redis_keys()) return 1;
    const data::v1::Page& total = result_.page();
    const uint64_t bytes = std::min(BytesRead(total), kScanPageBytes);
    uint64_t width = kWaveGrowth * sampled_;
    if (bytes > 0) width = std::min(width, sampled_ * (kScanPageBytes - bytes) / bytes);
    if (limit_left_ > 0)
      width =
          std::min(width, sampled_ * limit_left_ / std::max<uint64_t>(total.scanned_count(), 1));
    return std::clamp<uint64_t>(width, 1, kWaveWidthMax);
  }

  void SendWave() {
    const Duration left = deadline_ - router_.Now();
    if (left <= Duration(0)) return Fail(data::v1::ERROR_DEADLINE, "The scan's time is over");
    request_.set_timeout_ms(
        static_cast<uint32_t>(std::max<int64_t>(left / std::chrono::milliseconds(1), 1)));
    request_.mutable_scan()->set_limit(limit_left_);
    const uint64_t width = std::exchange(repeats_, false) ? 1 : WaveWidth();
    for (model::Token from = next_;;) {
      wave_.push_back(std::make_shared<Part>(Part{from, {.from = from, .last = last_}, {}}));
      const auto* const partition = router_.map().FindByToken(from);
      if (wave_.size() >= width || partition == nullptr || partition->last_token() >= last_) break;
      from = partition->last_token() + 1;
    }
    // A step may be answered at once, which changes the wave.
    for (const std::shared_ptr<Part>& part : std::deque(wave_)) {
      router_.ExecuteStep(request_, std::shared_ptr<ScanStep>(part, &part->step),
                          [self = shared_from_this(), part](data::v1::Response answer) {
                            part->answer = std::move(answer);
                            self->TakeAnswers();
                          });
    }
  }

  // Answers count only in token order. A repeated step or a split voids the rest of the wave.
  void TakeAnswers() {
    while (!wave_.empty() && wave_.front()->answer.has_value()) {
      const std::shared_ptr<Part> part = std::move(wave_.front());
      wave_.pop_front();
      Take(*std::move(part->answer), part->step);
      if (!wave_.empty() && wave_.front()->from != next_) wave_.clear();
    }
    if (done_ == nullptr) return;
    if (is_late_ && !last_key_.empty()) {
      result_.mutable_page()->set_last_evaluated_key(std::move(last_key_));
      stamps_ = stamps_before_last_key_;  // the next page visits the later partitions again
      return Succeed();
    }
    if (wave_.empty()) SendWave();
  }

  void Hurry() {
    timer_ = 0;
    is_late_ = true;
    TakeAnswers();
  }

  void Take(data::v1::Response answer, const ScanStep& step) {
    if (answer.error() != data::v1::ERROR_NONE) return Finish(std::move(answer));
    result_.set_time_us(answer.time_us());
    data::v1::Page& page = *answer.mutable_page();
    // The first count of a large partition takes many steps, and each of them makes progress.
    if (page.is_counting()) {
      deadline_ = std::max(deadline_, router_.Now() + router_.options().timeout);
      return;
    }
    uint64_t fitting = ItemsThatFit(result_.page(), page);
    // A later part of a wave was asked with a higher limit than is left now.
    const bool passes_limit = limit_left_ > 0 && limit_left_ != request_.scan().limit() &&
                              page.scanned_count() >= limit_left_;
    if (passes_limit) fitting = std::min<uint64_t>(fitting, limit_left_);
    repeats_ = passes_limit || fitting < page.scanned_count();
    if (!repeats_) return Add(page, step);
    limit_left_ = static_cast<uint32_t>(fitting);
  }

  void Add(data::v1::Page& page, const ScanStep& step) {
    data::v1::Page& total = *result_.mutable_page();
    for (std::string& item : *page.mutable_items()) total.add_items(std::move(item));
    total.set_scanned_bytes(total.scanned_bytes() + page.scanned_bytes());
    total.set_fetched_units(total.fetched_units() + page.fetched_units());
    total.set_count(total.count() + page.count());
    total.set_scanned_count(total.scanned_count() + page.scanned_count());
    const bool is_limit_reached = limit_left_ > 0 && page.scanned_count() >= limit_left_;
    if (limit_left_ > 0 && !is_limit_reached) {
      limit_left_ -= static_cast<uint32_t>(page.scanned_count());
    }
    has_stamps_ &= page.has_position();
    if (page.scanned_count() > 0) stamps_before_last_key_ = stamps_;
    stamps_ += page.position().series();
    if (!page.last_evaluated_key().empty()) {  // the partition has more: the page ends here
      total.set_last_evaluated_key(std::move(*page.mutable_last_evaluated_key()));
      return Succeed();
    }
    if (page.scanned_count() > 0) last_key_ = page.last_scanned_key();
    if (request_.scan().exclusive_start_key().empty()) ++sampled_;
    request_.mutable_scan()->clear_exclusive_start_key();
    request_.set_table_id(step.table);  // not the next one of that name
    if (step.last >= last_) return Succeed();
    next_ = step.last + 1;
    // A partition's end has no key to go on from, so a page that is full there goes on with one
    // item of the next: the items after it then begin at that item.
    if (is_limit_reached || BytesRead(total) >= kScanPageBytes) limit_left_ = 1;
  }

  void Finish(data::v1::Response response) {
    if (timer_ != 0) executor_.Cancel(timer_);
    wave_.clear();
    response.set_id(request_.id());
    std::exchange(done_, nullptr)(std::move(response));
  }

  void Succeed() {
    if (has_stamps_) result_.mutable_page()->mutable_position()->set_series(stamps_);
    Finish(std::move(result_));
  }

  void Fail(data::v1::Error error, absl::string_view message) {
    data::v1::Response response;
    response.set_error(error);
    response.set_message(std::string(message));
    Finish(std::move(response));
  }

  Router& router_;
  Executor& executor_;
  data::v1::Request request_;  // the next step's, but for what the step says
  ResponseCallback done_;
  data::v1::Response result_;
  std::deque<std::shared_ptr<Part>> wave_;
  uint64_t sampled_ = 0;  // the partitions that were read in full
  bool repeats_ = false;  // the next wave asks one partition again, with a lower limit
  std::string last_key_;  // of the last item that was scanned; empty: unknown
  // The sum of the partitions' stamps (Request.validated_later), if all steps have had one.
  bool has_stamps_ = true;
  uint64_t stamps_ = 0;
  uint64_t stamps_before_last_key_ = 0;
  TimerId timer_ = 0;
  bool is_late_ = false;
  Duration deadline_{0};
  model::Token next_ = 0;
  model::Token last_ = UINT64_MAX;
  uint32_t limit_left_ = 0;  // 0: none
};

}  // namespace

model::Token SegmentStart(uint32_t segment, uint32_t segments) {
  CHECK_LT(segment, segments);
  // ceil(segment * 2^64 / segments)
  const auto product = static_cast<unsigned __int128>(segment) << 64;
  return static_cast<model::Token>((product + segments - 1) / segments);
}

void StartScan(Router& router, Executor& executor, data::v1::Request request,
               ResponseCallback done) {
  std::make_shared<ScanRun>(router, executor, std::move(request), std::move(done))->Start();
}

}  // namespace ringleader::client
