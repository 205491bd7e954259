#include "client/cache/cache_lane.h"

#include <algorithm>
#include <vector>

#include "client/cache/uncached.h"
#include "common/base/check.h"
#include "common/base/logging.h"
#include "common/base/status.h"
#include "common/net/credential_keys.h"
#include "common/probes/mutants.h"
#include "model/codec/collection_key.h"
#include "model/item_codec.h"

namespace ringleader::client {
namespace {

// A request may be so much later than what a silent node is given up for.
constexpr int kSlowAnswers = 3;
// A node ends a session after 10 s without a frame.
constexpr Duration kKeepAlivePeriod = std::chrono::seconds(6);
// Renewals bridge repeated pauses of up to so many times `unused_min`.
constexpr int kBridgedPauses = 7;
constexpr Duration kTendPauseMax = std::chrono::seconds(1);
constexpr Duration kDenialWarningPeriod = std::chrono::minutes(10);

// The time of day is read first, so that a delay between the two readings cannot hide a later jump.
int64_t OffsetAtSending(const Clock& clock) {
  const int64_t wall_ns = clock.WallMicros() * 1000;
  return wall_ns - clock.Now().boot.count();
}

}  // namespace

// Decodes on the network's threads and posts.
class CacheLane::Handler : public CallHandler {
 public:
  explicit Handler(CacheLane& lane)
      : lane_(lane.weak_from_this()),
        loop_(lane.loop_),
        sending_(lane.sending_),
        stream_(lane.stream_) {}

  void OnMessage(std::string bytes) override {
    cache::v1::ToClient message;
    if (!IsCacheFrameBounded(bytes, kCacheFrameBytesMax, kCacheFrameMessagesMax) ||
        !message.ParseFromString(bytes)) {
      return Post([stream = stream_](CacheLane& lane) {
        if (stream == lane.stream_) lane.End(absl::DataLossError("a message can't be read"));
      });
    }
    Post([stream = stream_, message = std::move(message)](CacheLane& lane) mutable {
      lane.Taken(stream, std::move(message));
    });
  }
  void OnSendIdle() override {
    {
      MutexLock lock(sending_->mutex);
      sending_->is_frame_out = false;
      if (!std::exchange(sending_->wants_idle, false)) return;
    }
    Post([stream = stream_](CacheLane& lane) { lane.SendIdle(stream); });
  }
  void OnEnd(const absl::Status& status) override {
    Post([stream = stream_, status](CacheLane& lane) { lane.Ended(stream, status); });
  }

 private:
  void Post(absl::AnyInvocable<void(CacheLane&)> event) {
    loop_.Post([lane = lane_, event = std::move(event)]() mutable {
      if (const auto alive = lane.lock(); alive != nullptr) event(*alive);
    });
  }

  const std::weak_ptr<CacheLane> lane_;
  const async::Loop loop_;
  const std::shared_ptr<Sending> sending_;
  const uint64_t stream_;
};

CacheLane::~CacheLane() {
  loop_.Close();
  if (call_ != nullptr) call_->Finish(absl::CancelledError("the client is closing"));
}

// --- The stream ---------------------------------------------------------------------------------

void CacheLane::RelayThrough(std::string relay, uint64_t node) {
  if (relay != address_) reopening_.Reset();
  address_ = std::move(relay);
  relayed_node_ = node;
}

bool CacheLane::Open() {
  if (call_ != nullptr) return true;
  if (ended_.has_value() && HolderElapsed(*ended_, clock_.Now()) < reopening_.pause()) return false;
  ++stream_;
  sending_ = std::make_shared<Sending>();
  has_answered_ = false;
  heard_ = clock_.Now();
  waiting_.Clear();
  cache::v1::Open open;
  open.set_client(client_);
  open.set_incarnation(stream_);
  open.set_name(options_.name.substr(0, kClientNameBytesMax));
  open.set_takes_revocations(true);
  open.set_is_gateway(options_.is_gateway);
  *waiting_.For(open.ByteSizeLong()).mutable_open() = open;
  CallOptions options;
  options.connection = "cache";  // behind no bulk answers
  if (relayed_node_ != 0)
    options.metadata.emplace_back(kRelayNodeMetadata, std::to_string(relayed_node_));
  call_ = network_.Start(address_, relayed_node_ == 0 ? kCacheSessionMethod : kCacheRelayMethod,
                         options, std::make_unique<Handler>(*this));
  return true;
}

// Otherwise Flush is called when the network has let go of the frame that it has.
bool CacheLane::MaySend() {
  MutexLock lock(sending_->mutex);
  sending_->wants_idle = sending_->is_frame_out;
  return !sending_->is_frame_out;
}

// One turn later: what else this turn asks for goes into the same frame.
void CacheLane::FlushSoon() {
  has_waiting_ = true;
  if (is_flush_posted_ || !MaySend()) return;
  is_flush_posted_ = true;
  executor_.Post([weak = weak_from_this()] {
    const auto lane = weak.lock();
    if (lane == nullptr) return;
    lane->is_flush_posted_ = false;
    lane->Flush();
  });
}

void CacheLane::Flush() {
  if (call_ == nullptr || !has_waiting_ || !MaySend()) return;
  std::string frame = waiting_.Pop();
  sent_ = clock_.Now();
  has_waiting_ = !waiting_.empty();
  {
    MutexLock lock(sending_->mutex);
    sending_->is_frame_out = true;
    sending_->wants_idle = has_waiting_;
  }
  if (!call_->Send(std::move(frame))) {
    End(absl::UnavailableError("the stream takes no more"));
  }
}

void CacheLane::SendIdle(uint64_t stream) {
  if (stream == stream_ && call_ != nullptr) Flush();
}

void CacheLane::Ended(uint64_t stream, const absl::Status& status) {
  if (stream == stream_) End(status);
}

// Nothing extends what was granted any more. The entries stay until their deadline: the node waits
// for that.
void CacheLane::End(const absl::Status& status) {
  if (call_ == nullptr) return;
  call_->Finish(absl::CancelledError("the session is over"));
  call_ = nullptr;
  ++stream_;  // events that are still to come are another's
  has_waiting_ = false;
  ended_ = clock_.Now();
  is_unsupported_ = absl::IsUnimplemented(status);
  if (has_answered_) reopening_.Reset();
  absl::IsResourceExhausted(status) || is_unsupported_ ? reopening_.Longest() : reopening_.Next();
  if (!MUTANT("entries-outlive-incarnation")) grants_.clear();
  fills_ = reads_ = 0;
  if (IsRefusal(status)) observer_.Revoked();
  for (auto& [number, request] : std::exchange(requests_, {})) {
    if (request.done) request.done(std::nullopt);
  }
  if (left_) std::exchange(left_, nullptr)();
}

// A renewal is answered behind what went before it in its partition, and what goes to others is on
// its way there when it is.
void CacheLane::Leave(absl::AnyInvocable<void()> left) {
  is_leaving_ = true;
  if (call_ == nullptr || grants_.empty()) return left();
  left_ = std::move(left);
  auto& [where, grants] = *grants_.begin();
  Renew(where, grants, clock_.Now());
  last_renewal_ = last_number_;
}

void CacheLane::Close() { End(absl::CancelledError("the client is closing")); }

// --- Requests -----------------------------------------------------------------------------------

bool CacheLane::Fill(data::v1::Request request, const std::string& key, Duration wait_max,
                     FillDone done) {
  if (fills_ >= options_.fills_max || !Open()) return false;
  Ask({.made = clock_.Now(),
       .key = key,
       .done = std::move(done),
       .is_fill = true,
       .wait_max = std::min(wait_max, options_.fill_wait_max)},
      std::move(request));
  return true;
}

bool CacheLane::Read(data::v1::Request request, Duration wait_max, FillDone done) {
  if (fills_ >= options_.fills_max || reads_ >= options_.reads_max || !Open()) return false;
  ++reads_;
  Ask({.made = clock_.Now(),
       .key = "",
       .done = std::move(done),
       .is_fill = true,
       .no_grant = true,
       .wait_max = std::min(wait_max, options_.fill_wait_max)},
      std::move(request));
  return true;
}

void CacheLane::Ask(Request request, data::v1::Request read) {
  request.wall_offset_ns = OffsetAtSending(clock_);
  const uint64_t number = ++last_number_;
  cache::v1::Fill fill;
  fill.set_number(number);
  fill.set_no_grant(request.no_grant);
  request.is_query = read.has_query();
  *fill.mutable_request() = std::move(read);
  requests_.emplace(number, std::move(request));
  ++fills_;
  *waiting_.For(fill.ByteSizeLong()).add_fills() = std::move(fill);
  FlushSoon();
}

void CacheLane::Renew(const PartitionTerm& where, Grants& grants, const Instant& now) {
  const uint64_t number = ++last_number_;
  requests_.emplace(number, Request{.made = now, .wall_offset_ns = OffsetAtSending(clock_)});
  grants.is_asked = true;
  cache::v1::Renew renewal;
  renewal.set_number(number);
  renewal.set_partition(where.first);
  renewal.set_term(where.second);
  *waiting_.For(renewal.ByteSizeLong()).add_renewals() = renewal;
  FlushSoon();
}

// A release that is not urgent goes out with the next frame, or with the next call of Tend.
void CacheLane::GiveBack(const ItemCache::Dropped& dropped, bool at_once) {
  const GrantOrigin& origin = dropped.deadline->origin();
  if (call_ == nullptr || origin.lane != this || origin.stream != stream_) return;
  // The node forgets the grants that it has revoked, but not those that NoteDenial has ended.
  if (dropped.deadline->is_revoked() && !warned_.has_value()) return;
  Release(origin.partition, origin.term, dropped.key, dropped.fill);
  if (at_once) FlushSoon();
}

void CacheLane::Release(uint64_t partition, uint64_t term, const std::string& key, uint64_t fill) {
  cache::v1::Release release;
  release.set_partition(partition);
  release.set_term(term);
  release.set_key(key);
  release.set_fill(fill);
  *waiting_.For(release.ByteSizeLong()).add_releases() = std::move(release);
}

template <typename Condition>
void CacheLane::GiveUp(Condition is_given_up) {
  std::vector<FillDone> given_up;
  for (auto& [number, request] : requests_) {
    if (request.done && is_given_up(request)) {
      given_up.push_back(std::exchange(request.done, nullptr));
    }
  }
  for (FillDone& done : given_up) done(std::nullopt);
}

void CacheLane::GiveUpFills() {
  GiveUp([](const Request&) { return true; });
}

void CacheLane::GiveUpOverdue() {
  GiveUp([now = clock_.Now()](const Request& request) {
    return HolderElapsed(request.made, now) >= request.wait_max;
  });
}

std::optional<Duration> CacheLane::Tend() {
  if (call_ == nullptr) return std::nullopt;
  if (!waiting_.empty()) FlushSoon();
  const Instant now = clock_.Now();
  // One partition that is slow does not cost what the others have granted, for a while.
  const Duration oldest =
      requests_.empty() ? Duration(0) : HolderElapsed(requests_.begin()->second.made, now);
  const bool is_silent = HolderElapsed(heard_, now) >= options_.answer_max;
  if (oldest >= (is_silent ? options_.answer_max : kSlowAnswers * options_.answer_max)) {
    End(absl::DeadlineExceededError("the node does not answer"));
    return std::nullopt;
  }
  GiveUpOverdue();
  std::erase_if(grants_, [&now](const auto& each) {
    const Grants& grants = each.second;
    return grants.deadline->Load().IsOver(now) && !grants.is_asked &&
           (grants.deadline.use_count() == 1 || grants.is_refused);
  });
  const Duration until_due = RenewUsed(now);
  if (!grants_.empty() && waiting_.empty() && HolderElapsed(sent_, now) >= kKeepAlivePeriod) {
    waiting_.For(0);
    FlushSoon();
  }
  if (grants_.empty() && requests_.empty()) return std::nullopt;
  return fills_ > 0 ? kTendPeriod : std::max(until_due, kTendPeriod);
}

// A client that reads at long intervals would miss every time, so the next wait outlasts this one.
void CacheLane::NoteUse(Grants& grants, const Instant& now) const {
  const Duration pause = HolderElapsed(std::exchange(grants.used, now), now);
  if (pause < grants.unused_max) return;
  grants.unused_max =
      pause / kBridgedPauses < options_.unused_min ? 2 * pause : options_.unused_min;
}

// When one partition is due, all are renewed, so that they share a frame from then on.
Duration CacheLane::RenewUsed(const Instant& now) {
  const auto is_wanted = [&now](const Grants& grants) {
    return grants.deadline.use_count() > 1 && !grants.is_asked && !grants.is_refused &&
           HolderElapsed(grants.used, now) < grants.unused_max;
  };
  // A renewal is as late as leaves time for a slow answer.
  const auto period_of = [](const Grants& grants) {
    return grants.life - std::max(grants.life / 3, 2 * kTendPeriod);
  };
  bool is_due = false;
  for (auto& [where, grants] : grants_) {
    if (grants.deadline->TakeUsed()) NoteUse(grants, now);
    is_due |= is_wanted(grants) && HolderElapsed(grants.extended, now) >= period_of(grants);
  }
  // A fixed tick would add about a quarter to the cost of a client that reads rarely.
  Duration until_due = kTendPauseMax;
  for (auto& [where, grants] : grants_) {
    const bool renews = is_due && is_wanted(grants);
    if (renews) Renew(where, grants, now);
    const Duration age = renews ? Duration(0) : HolderElapsed(grants.extended, now);
    if (age < grants.life || grants.is_asked)
      until_due = std::min(until_due, period_of(grants) - age);
  }
  return until_due;
}

Duration CacheLane::LongestLife() const {
  Duration longest(0);
  for (const auto& [where, grants] : grants_) longest = std::max(longest, grants.life);
  return longest;
}

// --- What the node says -------------------------------------------------------------------------

void CacheLane::Taken(uint64_t stream, cache::v1::ToClient message) {
  if (stream == stream_) heard_ = clock_.Now();
  for (cache::v1::Event& event : *message.mutable_events()) {
    if (stream != stream_ || call_ == nullptr) return;
    has_answered_ = true;
    is_unsupported_ = false;
    if (event.has_filled()) {
      TakeFilled(*event.mutable_filled());
    } else if (event.has_renewed()) {
      TakeRenewed(event.renewed());
    } else if (event.has_invalidate()) {
      TakeInvalidate(event.invalidate());
    } else if (event.has_revoke()) {
      TakeRevoke(event.revoke());
    }
  }
}

void CacheLane::TakeFilled(cache::v1::Filled& filled) {
  auto node = requests_.extract(filled.number());
  if (node.empty() || !node.mapped().is_fill) {
    return End(absl::DataLossError("an answer to nothing that was asked"));
  }
  Request& request = node.mapped();
  --fills_;
  if (request.no_grant) --reads_;
  Answer answer{.response = std::move(*filled.mutable_response())};
  const bool is_granted = filled.life_us() > 0 && !request.no_grant && !is_leaving_ &&
                          answer.response.error() == data::v1::ERROR_NONE &&
                          request.is_query == model::IsCollectionKey(filled.collection());
  if (!is_granted) answer.denial = filled.denial();
  NoteDenial(filled.denial());
  std::optional<model::Item> item;
  if (is_granted && answer.response.found()) {
    absl::StatusOr<model::Item> decoded = model::DecodeItem(answer.response.item());
    if (!decoded.ok()) {
      if (request.done) request.done(std::nullopt);
      return End(Annotate(decoded.status(), "an item that was granted"));
    }
    item = *std::move(decoded);
  }
  if (is_granted) {
    const Duration life = std::chrono::microseconds(filled.life_us());
    Grants& grants = grants_[{filled.partition(), filled.term()}];
    if (grants.deadline == nullptr) {
      grants.deadline = std::make_shared<GrantDeadline>(
          GrantOrigin{this, stream_, filled.partition(), filled.term()});
      grants.used = request.made;
      grants.unused_max = options_.unused_min;
    }
    grants.deadline->MarkUsed();
    if (request.is_query) {
      observer_.PageGranted(request.key, filled, answer.response.page(), grants.deadline);
    } else {
      const auto dropped = cache_.Insert(request.key, item, answer.response.item_version(),
                                         grants.deadline, filled.number());
      observer_.Inserted(request.key, answer.response.item_version(), grants.deadline, dropped);
    }
    grants.life = life;
    grants.extended = MUTANT("deadline-from-receipt") ? clock_.Now() : request.made;
    grants.deadline->Extend(grants.extended, life, request.wall_offset_ns);
    grants.is_refused = false;
    answer.holds_now = !grants.deadline->IsOverNow(clock_);
  }
  if (is_leaving_ && filled.life_us() > 0) {  // it came too late to be kept
    Release(filled.partition(), filled.term(), request.is_query ? filled.collection() : request.key,
            filled.number());
    FlushSoon();
  }
  if (request.done) request.done(std::move(answer));
}

// The node renews nothing any more, so releasing everything spares writers the rest of the term.
void CacheLane::NoteDenial(cache::v1::Denial denial) {
  if (denial != cache::v1::DENIAL_PROBATION && denial != cache::v1::DENIAL_BLOCKED) return;
  if (!grants_.empty()) {
    for (const auto& [where, grants] : std::exchange(grants_, {})) cache_.Revoke(*grants.deadline);
    observer_.DeadlineRevoked();
  }
  if (warned_.has_value() && HolderElapsed(*warned_, clock_.Now()) < kDenialWarningPeriod) return;
  warned_ = clock_.Now();
  LogWarning("Ringleader's cache session with ", address_, ": ",
             denial == cache::v1::DENIAL_BLOCKED ? kBlockedAdvice : kProbationAdvice);
}

void CacheLane::TakeRenewed(const cache::v1::Renewed& renewed) {
  auto node = requests_.extract(renewed.number());
  if (node.empty() || node.mapped().is_fill) {
    if (!node.empty() && node.mapped().done) node.mapped().done(std::nullopt);
    return End(absl::DataLossError("an answer to nothing that was asked"));
  }
  if (left_ && renewed.number() == last_renewal_) return std::exchange(left_, nullptr)();
  const auto found = grants_.find({renewed.partition(), renewed.term()});
  if (found == grants_.end()) return;
  Grants& grants = found->second;
  grants.is_asked = false;
  grants.is_refused = renewed.life_us() == 0;
  if (grants.is_refused) return;
  grants.life = std::chrono::microseconds(renewed.life_us());
  grants.extended = MUTANT("deadline-from-receipt") ? clock_.Now() : node.mapped().made;
  grants.deadline->Extend(grants.extended, grants.life, node.mapped().wall_offset_ns);
}

void CacheLane::TakeInvalidate(const cache::v1::Invalidate& invalidate) {
  const auto found = grants_.find({invalidate.partition(), invalidate.term()});
  // What this stream was granted and is over has no place here any more, and is not readable.
  if (found != grants_.end() && !MUTANT("acknowledges-unerased")) {
    const GrantDeadline* const deadline = found->second.deadline.get();
    if (model::IsCollectionKey(invalidate.key())) {
      // Expired pages go too, because the next grant extends their deadline.
      if (!(MUTANT("page-revived") && deadline->IsOverNow(clock_)))
        observer_.CollectionInvalidated(invalidate.key(), deadline);
    } else if (const auto erased = cache_.Erase(invalidate.key(), deadline)) {
      observer_.Invalidated(*erased);
      observer_.Erased(invalidate.key(), deadline);
    }
  }
  Acknowledge(invalidate.partition(), invalidate.term(), invalidate.number());
}

// The leader may grant again in the same term. Those grants get a new deadline.
void CacheLane::TakeRevoke(const cache::v1::Revoke& revoke) {
  const auto revoked = grants_.extract({revoke.partition(), revoke.term()});
  if (!revoked.empty() && !MUTANT("revocation-keeps-deadline")) {
    cache_.Revoke(*revoked.mapped().deadline);
    observer_.DeadlineRevoked();
  }
  Acknowledge(revoke.partition(), revoke.term(), revoke.number());
}

void CacheLane::Acknowledge(uint64_t partition, uint64_t term, uint64_t number) {
  cache::v1::Acknowledge acknowledge;
  acknowledge.set_partition(partition);
  acknowledge.set_term(term);
  acknowledge.set_number(number);
  *waiting_.For(acknowledge.ByteSizeLong()).add_acknowledgements() = acknowledge;
  FlushSoon();
}

}  // namespace ringleader::client
