#include "node/partition/state/receipts/call_receipts.h"

#include <algorithm>
#include <string>
#include <utility>

#include "client/protocol/call_attempts.h"
#include "common/base/logging.h"
#include "common/base/status.h"
#include "common/probes/mutants.h"
#include "common/probes/rare_branches.h"
#include "node/execution/evaluate.h"

namespace ringleader {
namespace {

// The table of a full generation has 262,144 slots of 9 bytes.
constexpr uint64_t kMemoryBytesPerReceipt = 12;
// A table doubles at 229,376, and the last records of a generation may exceed this.
constexpr uint64_t kGenerationReceiptsMax = 200'000;
constexpr uint64_t kGenerationItemBytesMax = 16 << 20;
constexpr uint64_t kGenerationsPerBound = 16;
constexpr uint64_t kTightDiskItemBytesMax = 2 * kGenerationItemBytesMax;
// A larger item has a record of its own, so that indexing and searching do not read it.
constexpr size_t kInlineItemBytesMax = 128;
constexpr uint64_t kReceiptsPerIndexStep = 50'000;
constexpr uint32_t kIndexingRetryMs = 5;
constexpr Duration kEarlyEndShownFor = std::chrono::minutes(10);

uint64_t GenerationReceipts(const ReceiptLimits& limits) {
  return std::clamp<uint64_t>(
      limits.memory_bytes_max / kMemoryBytesPerReceipt / kGenerationsPerBound, 1,
      kGenerationReceiptsMax);
}

void PublishShare(uint64_t amount, int64_t& published, SharedAmount& shared) {
  const auto held = static_cast<int64_t>(amount);
  if (held == published) return;
  shared.total += held - published;
  shared.holders += (held != 0 ? 1 : 0) - (published != 0 ? 1 : 0);
  published = held;
}

// A replica that holds less than the average keeps all of it.
bool MustShrink(int64_t held, const SharedAmount& shared, uint64_t bound) {
  const int64_t total = shared.total;
  return held > 0 && total > static_cast<int64_t>(bound) && held * shared.holders >= total;
}

}  // namespace

std::optional<CallAttempt> CallOf(const data::v1::Request& request) {
  if (!request.has_call() || request.has_deliver_index() || request.has_internal())
    return std::nullopt;
  const data::v1::Call& call = request.call();
  const bool is_resent = request.session().session() != 0 && !request.session().sole_copy() &&
                         !MUTANT("resent-call-is-first");
  return CallAttempt{.id = {call.id_high(), call.id_low()},
                     .attempt = call.attempt(),
                     .is_first = call.attempt() <= client::kCollidingFirstAttempt && !is_resent &&
                                 !MUTANT("first-attempts-are-one-call")};
}

// A transaction's request token, if it has one, recognizes its commit but not its cancellation. A
// caller that does not count its attempts could never get past the receipt of a conflict.
std::optional<CallAttempt> CallToRecord(const data::v1::Request& request,
                                        const data::v1::Response& outcome) {
  const auto is_conflict = [](const data::v1::Response& response) {
    return response.error() == data::v1::ERROR_TRANSACTION_CONFLICT;
  };
  if (request.has_transact_write()) {
    const bool is_recorded =
        outcome.error() == data::v1::ERROR_NONE
            ? request.transact_write().request_token().empty() && !MUTANT("no-receipt-of-a-commit")
            : outcome.error() == data::v1::ERROR_TRANSACTION_CANCELED || outcome.is_final();
    if (!is_recorded) return std::nullopt;
  }
  if (request.call().attempt() >= client::kUncountedAttempt &&
      (is_conflict(outcome) || std::ranges::any_of(outcome.results(), is_conflict))) {
    return std::nullopt;
  }
  return CallOf(request);
}

bool Repeats(const CallAttempt& request, const CallAttempt& earlier, bool has_applied) {
  if (request.id != earlier.id) return false;
  if (request.is_first && (earlier.is_first || MUTANT("late-first-attempt-applies"))) return false;
  return has_applied || request.attempt <= earlier.attempt;
}

CallReceipts::CallReceipts(Store& store, const ReceiptLimits& limits, ReceiptTotals* totals)
    : limits_(limits),
      totals_(totals != nullptr ? *totals : own_totals_),
      first_attempts_(store, ReceiptSeries::kFirstAttempts, limits.lifetime,
                      GenerationReceipts(limits)),
      retries_(store, ReceiptSeries::kRetries, limits.lifetime, GenerationReceipts(limits)),
      items_(store, ReceiptSeries::kItems, limits.lifetime,
             std::min(limits.item_bytes_max / kGenerationsPerBound + 1, kGenerationItemBytesMax)) {}

CallReceipts::~CallReceipts() {
  PublishShare(0, published_receipts_, totals_.receipts);
  PublishShare(0, published_item_bytes_, totals_.item_bytes);
}

absl::Status CallReceipts::Open(const Instant& now) {
  for (ReceiptQueue* queue : {&first_attempts_, &retries_, &items_})
    RETURN_IF_ERROR(queue->Open(now));
  return absl::OkStatus();
}

void CallReceipts::Apply(absl::Span<const CallReceipt> receipts, uint64_t index, const Instant& now,
                         leveldb::WriteBatch& batch) {
  for (const bool is_first : {true, false}) {
    std::string record;
    for (CallReceipt receipt : receipts) {
      if (receipt.call.is_first != is_first) continue;
      if (record.empty()) record = BeginReceiptRecord(index);
      const bool is_large = receipt.item.size() > kInlineItemBytesMax;
      receipt.item_place = is_large ? items_.Append(receipt.item, now, batch) : 0;
      AppendCallReceipt(receipt, record);
    }
    if (record.empty()) continue;
    ReceiptQueue& queue = is_first ? first_attempts_ : retries_;
    queue.Append(record, now, batch);
    for (const CallReceipt& receipt : receipts) {
      if (receipt.call.is_first == is_first) queue.Index(receipt.call.id);
    }
  }
}

absl::StatusOr<std::optional<data::v1::Response>> CallReceipts::Find(const CallAttempt& request) {
  for (ReceiptQueue* queue : {&retries_, &first_attempts_}) {
    if (queue == &first_attempts_ && request.is_first) break;
    RETURN_IF_ERROR(queue->IndexOlder(kReceiptsPerIndexStep, items_));
    ASSIGN_OR_RETURN(std::optional<data::v1::Response> response, FindIn(*queue, request));
    if (response.has_value()) {
      RARE_BRANCH("receipt: a request is answered from it");
      totals_.repeats.Add();
      return response;
    }
    if (queue->is_indexed()) continue;
    response = ErrorResponse(data::v1::ERROR_UNAVAILABLE,
                             "the partition is still reading the receipts of earlier writes");
    response->set_retry_after_ms(kIndexingRetryMs);
    return response;
  }
  return std::optional<data::v1::Response>();
}

absl::StatusOr<std::optional<data::v1::Response>> CallReceipts::FindIn(
    const ReceiptQueue& queue, const CallAttempt& request) const {
  for (const uint64_t number : queue.Candidates(request.id)) {
    ASSIGN_OR_RETURN(const std::string bytes, queue.Read(number));
    ASSIGN_OR_RETURN(const ReceiptRecord record, DecodeReceiptRecord(bytes));
    for (auto receipt = record.receipts.rbegin(); receipt != record.receipts.rend(); ++receipt) {
      if (!Repeats(request, receipt->call, receipt->has_applied)) continue;
      ASSIGN_OR_RETURN(data::v1::Response response, OutcomeOf(*receipt, record.index));
      return std::optional(std::move(response));
    }
  }
  return std::optional<data::v1::Response>();
}

absl::StatusOr<data::v1::Response> CallReceipts::OutcomeOf(const CallReceipt& receipt,
                                                           uint64_t index) const {
  data::v1::Response response;
  if (!response.ParseFromArray(receipt.response.data(), static_cast<int>(receipt.response.size())))
    return absl::DataLossError("malformed response in a receipt");
  if (receipt.has_applied) response.set_item_version(index);
  if (receipt.item_place == 0) {
    response.set_item(std::string(receipt.item));
    return response;
  }
  ASSIGN_OR_RETURN(*response.mutable_item(), items_.Read(receipt.item_place));
  if (!response.item().empty()) return response;
  response = ErrorResponse(data::v1::ERROR_INTERNAL,
                           "an earlier attempt was executed, and the node has no room left for "
                           "the item that it returned; read the item instead of writing again");
  response.set_is_final(true);
  return response;
}

absl::Status CallReceipts::Maintain(const Instant& now, bool is_disk_tight) {
  for (ReceiptQueue* queue : {&first_attempts_, &retries_, &items_}) queue->DropExpired(now);
  Publish();
  while (MustShrink(published_receipts_, totals_.receipts,
                    limits_.memory_bytes_max / kMemoryBytesPerReceipt)) {
    const bool drops_retries =
        first_attempts_.weight() == 0 ||
        (retries_.weight() != 0 && retries_.oldest().raw < first_attempts_.oldest().raw);
    totals_.forgotten_receipts.Add((drops_retries ? retries_ : first_attempts_).DropOldest());
    WarnOfEarlyEnd(now);
    Publish();
  }
  const uint64_t item_bytes_max =
      std::min(limits_.item_bytes_max, is_disk_tight ? kTightDiskItemBytesMax : UINT64_MAX);
  while (MustShrink(published_item_bytes_, totals_.item_bytes, item_bytes_max)) {
    totals_.forgotten_item_bytes.Add(items_.DropOldest());
    Publish();
  }
  for (ReceiptQueue* queue : {&first_attempts_, &retries_, &items_})
    RETURN_IF_ERROR(queue->DeleteDropped());
  if (is_indexed()) return items_.DeleteForeign();
  return (retries_.is_indexed() ? first_attempts_ : retries_)
      .IndexOlder(kReceiptsPerIndexStep, items_);
}

void CallReceipts::WarnOfEarlyEnd(const Instant& now) {
  if (totals_.warns_until_ns.exchange((now.boot + kEarlyEndShownFor).count()) > now.boot.count())
    return;
  LogWarning(
      "receipts end early for lack of memory, so a late retry of a write can apply twice. "
      "Raise --memory, or add nodes");
}

void CallReceipts::Publish() {
  PublishShare(first_attempts_.weight() + retries_.weight(), published_receipts_, totals_.receipts);
  // Until then, the weight may include the items of a split's other child.
  PublishShare(is_indexed() ? items_.weight() : 0, published_item_bytes_, totals_.item_bytes);
}

}  // namespace ringleader
