#include "gateway/calls/call_path.h"

#include <utility>

#include "absl/strings/numbers.h"
#include "gateway/workers/buffer_limits.h"

namespace ringleader::gateway {
namespace {

// A running request is held several times: as it arrived, parsed, and in the messages for its node.
constexpr uint64_t kRunningBytesMax = 96 << 20;

}  // namespace

CallPath::CallPath(std::shared_ptr<flow::ByteBudget> budget, serving::Activity& activity,
                   Executor& executor)
    : budget_(std::move(budget)),
      activity_(activity),
      clock_(activity.clock()),
      admission_(
          clock_, BufferLimit(kRunningBytesMax, kRunningBytesMax / 8), *budget_,
          [&executor](Duration delay, Task task) { executor.PostAfter(delay, std::move(task)); },
          [this](const std::string& table) {
            const std::string known = SubjectOf(table).table();
            activity_.NoteOverload(known.empty() ? "(unknown)" : known);
          }) {}

// The program itself needs about 40 MiB. The smallest budget has room for the largest BatchGet.
std::shared_ptr<flow::ByteBudget> CallPath::NewBudget(const Clock& clock) {
  return std::make_shared<flow::ByteBudget>(BufferLimit(840 << 20, 104 << 20) - (40 << 20), clock);
}

data::v1::Subject CallPath::SubjectOf(absl::string_view table) const {
  data::v1::Request named;
  uint64_t id = 0;
  if (!table.empty() && table.front() == kTableIdMark && absl::SimpleAtoi(table.substr(1), &id)) {
    named.set_table_id(id);
  } else {
    named.set_table_name(std::string(table));
  }
  return activity_.subjects().Of(named);
}

void CallPath::Collect(MetricSink& sink) const {
  using enum flow::ByteBudget::Use;
  for (const auto& [use, name] :
       {std::pair(kWork, "work"), std::pair(kLasting, "lasting"), std::pair(kUnread, "unread")}) {
    sink.Gauge("ringleader_calls_held_bytes",
               "Memory held for clients: for their calls, their streams and their unread messages.",
               static_cast<double>(budget_->held(use)), {{"use", name}});
  }
  sink.Counter("ringleader_calls_cut_total",
               "Streams that were ended because their clients left their messages unread.",
               static_cast<double>(budget_->cut_streams()));
}

}  // namespace ringleader::gateway
