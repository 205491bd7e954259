#include "client/key_value/locks/lock_tokens.h"

#include <algorithm>
#include <utility>

#include "client/calls/client_request.h"
#include "client/key_value/locks/lock_records.h"
#include "client/key_value/opened_table.h"
#include "client/routing/incarnation.h"

namespace ringleader::key_value {
namespace {

// The token of an item that was just created stays at its position, so that it can be deleted
// without another read. A restore or a recovery takes longer than this.
constexpr uint64_t kTokenLagUs = 1'000'000;

}  // namespace

uint64_t TimedItem::LeastToken(const Instant& now) const {
  if (now_us < kTokenLagUs) return 0;
  return now_us - kTokenLagUs + WaiterElapsed(received, now) / std::chrono::microseconds(1);
}

Future<absl::StatusOr<TimedItem>> ReadTimedItem(Runtime& runtime, const OpenedTable& table,
                                                absl::string_view name,
                                                std::chrono::milliseconds timeout) {
  data::v1::Request request =
      client::GetRequest(table.name(), *LockKey(name).item(), {.timeout = timeout});
  request.set_wants_time(true);
  return Future<absl::StatusOr<TimedItem>>::Start([&](auto done) {
    table.Execute(request, [done, &runtime](const data::v1::Response& response) {
      absl::StatusOr<ReadResult> read = client::ReadResultOf(response);
      if (!read.ok()) return done(runtime.Explain(read.status()));
      TimedItem item{.snapshot = {.version = read->version()}, .received = runtime.clock().Now()};
      if (read->found) item.snapshot.items.push_back(std::move(read->item));
      item.position = std::max<uint64_t>(response.item_version() & client::kItemVersionMask,
                                         response.written_us());
      if (response.written_us() != 0) item.now_us = response.time_us();
      done(std::move(item));
    });
  });
}

}  // namespace ringleader::key_value
