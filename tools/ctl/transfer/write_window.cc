#include "ctl/transfer/write_window.h"

#include <algorithm>
#include <utility>

#include "ctl/transfer/patience.h"
#include "model/codec/key_codec.h"
#include "ringleader/error.h"

namespace ringleader::ctl {
namespace {

using client::WriteSessions;

constexpr uint32_t kBaseWindow = 256;
// A copy can run for days, so one failover must not slow it down permanently.
constexpr uint32_t kNarrowWritesAfterOverload = 1'000'000;
// A larger item takes several places of a widened window, which bounds the memory.
constexpr size_t kBytesPerPlace = 4096;
// Items with one partition key share a write session. Beyond its limit, the client backs off.
constexpr size_t kSessionWritesMax = WriteSessions::kOpenMax / 2;

size_t SessionOf(const model::Item& item, const model::TableSchema& schema) {
  const model::AttributeValue* const key = item.Find(schema.key.partition.name);
  if (key == nullptr || key->type() != schema.key.partition.type) return 0;
  return model::TokenOfKey(schema.id, *key) >> (64 - WriteSessions::kLaneBits);
}

}  // namespace

WriteWindow::WriteWindow(model::TableSchema schema, uint32_t outstanding_max, Duration slow_after)
    : schema_(std::move(schema)),
      size_min_(std::min(kBaseWindow, outstanding_max)),
      size_max_(outstanding_max),
      slow_after_(slow_after),
      size_(size_min_) {}

WriteWindow::Ticket WriteWindow::Enter(const model::Item& item) {
  const size_t places = 1 + model::ItemBytes(item) / kBytesPerPlace;
  const size_t session = SessionOf(item, schema_);
  MutexLock lock(mutex_);
  while ((outstanding_ >= size_min_ && places_ >= size_) ||
         by_session_[session] >= kSessionWritesMax)
    has_room_.Wait(lock);
  ++outstanding_;
  ++by_session_[session];
  places_ += places;
  return {places, session, SystemClock().Now(), size_ > size_min_};
}

void WriteWindow::Leave(const Ticket& ticket, const absl::Status& outcome) {
  const bool is_slow = WaiterElapsed(ticket.began, SystemClock().Now()) > slow_after_;
  MutexLock lock(mutex_);
  if (MayBeOverload(outcome)) narrow_writes_left_ = kNarrowWritesAfterOverload;
  if (narrow_writes_left_ > 0) --narrow_writes_left_;
  size_ = std::clamp(is_slow ? size_ - 1 : size_ + 1, size_min_,
                     narrow_writes_left_ > 0 ? size_min_ : size_max_);
  --outstanding_;
  --by_session_[ticket.session];
  places_ -= ticket.places;
  // Writers refill half of a widened window at once, so that their writes arrive together.
  if (outstanding_ < size_min_ || places_ <= size_ / 2) has_room_.NotifyAll();
}

void WriteWindow::AwaitEmpty() {
  MutexLock lock(mutex_);
  while (outstanding_ > 0) has_room_.Wait(lock);
}

}  // namespace ringleader::ctl
