#include "node/partition/write/write_pipeline.h"

#include <algorithm>
#include <utility>

#include "common/base/check.h"
#include "common/probes/mutants.h"
#include "node/execution/change_records.h"

namespace ringleader {
namespace {

StoredResult ResultOf(const data::v1::Response& response) {
  if (response.item().size() > kResultItemBytesMax) return {.item_kept = false};
  return {.item = response.item()};
}

// Encodes a reply that changes nothing. A retry gets it without the item if that is too large to
// keep.
StoredResult ResultOfNothing(const data::v1::Response& response) {
  data::v1::Response kept;
  kept.set_error(response.error());
  kept.set_message(response.message());
  kept.set_cause(response.cause());
  if (response.item().size() <= kResultItemBytesMax) kept.set_item(response.item());
  kept.set_replayed(response.replayed());
  if (response.error() != data::v1::ERROR_NONE) *kept.mutable_results() = response.results();
  if (kept.results_size() > 0 && kept.ByteSizeLong() > kResultItemBytesMax) {
    for (data::v1::Response& result : *kept.mutable_results()) result.clear_item();
  }
  return {.item = kept.SerializeAsString(), .changed_nothing = true};
}

void AddReceipt(const CallAttempt& call, WriteOutcome& outcome, CallReceipt receipt,
                EffectsWriter& effects) {
  std::string item;
  if (!outcome.response.item().empty()) item.swap(*outcome.response.mutable_item());
  const std::string response = outcome.response.results().empty()
                                   ? outcome.response.SerializeAsString()
                                   : ResultOfNothing(outcome.response).item;
  receipt.call = call;
  receipt.slice = outcome.slice;
  receipt.has_applied = outcome.changes;
  receipt.response = response;
  receipt.item = item;
  effects.Receipt(receipt);
  if (!item.empty()) outcome.response.set_item(std::move(item));
}

}  // namespace

data::v1::Response ResponseOf(const StoredResult& result) {
  if (!result.item_kept) {
    data::v1::Response lost =
        ErrorResponse(data::v1::ERROR_INTERNAL,
                      "an earlier attempt was carried out; what it returned is not kept");
    lost.set_is_final(true);
    return lost;
  }
  data::v1::Response response;
  if (result.changed_nothing) {
    CHECK(response.ParseFromString(result.item)) << "an answer that was not one when it was kept";
    return response;
  }
  response.set_item(result.item);
  response.set_item_version(result.item_version);
  return response;
}

WritePipeline::WritePipeline(const ReplicaContext& context, replication::Term term,
                             OrphanedBatches& orphans, OnProposed on_proposed,
                             std::function<void()> on_due)
    : context_(context),
      term_(term),
      orphans_(orphans),
      on_proposed_(std::move(on_proposed)),
      on_due_(std::move(on_due)),
      began_(context.Now()),
      elapsed_base_us_(context.state.stored().elapsed_us),
      last_time_us_(context.state.stored().time_us),
      last_elapsed_us_(elapsed_base_us_),
      first_index_(context.state.applied_index()) {}

absl::StatusOr<std::optional<std::string>> WritePipeline::CurrentItem(const std::string& key,
                                                                      uint64_t* seen) {
  if (const Overlay::Version* version = overlay_.Find(key);
      version != nullptr && !MUTANT("evaluates-without-overlay")) {
    *seen = std::max(*seen, version->batch);
    return version->item;
  }
  const absl::StatusOr<std::string> value = context_.state.store().Get(key);
  if (absl::IsNotFound(value.status())) return std::optional<std::string>();
  if (!value.ok()) return value.status();
  const absl::StatusOr<StoredItem> stored = DecodeStoredItem(*value);
  if (!stored.ok()) return stored.status();
  return std::optional<std::string>(stored->item);
}

WriteOutcome* WritePipeline::FindAttempt(const SessionSequence& sequence) {
  const auto attempt = attempts_.find(sequence);
  return attempt == attempts_.end() ? nullptr : &OutcomeAt(attempt->second);
}

WriteOutcome* WritePipeline::FindCall(const CallAttempt& request) {
  const auto found = calls_.find(request.id);
  if (found == calls_.end() || MUTANT("calls-evaluated-apart")) return nullptr;
  WriteOutcome& outcome = OutcomeAt(found->second);
  return outcome.call.has_value() && Repeats(request, *outcome.call, outcome.changes) ? &outcome
                                                                                      : nullptr;
}

WriteOutcome& WritePipeline::OutcomeAt(const Place& place) {
  const auto [number, position] = place;
  if (building_.number == number) return building_.outcomes[position];
  if (proposing_.number == number) return proposing_.outcomes[position];
  const auto batch = std::ranges::find(in_flight_, number, &Batch::number);
  CHECK(batch != in_flight_.end()) << "an attempt in no batch";
  return batch->outcomes[position];
}

Batch& WritePipeline::Building() {
  if (building_.number == 0) building_.number = orphans_.NextBatchNumber();
  return building_;
}

// The limit counts effects and not requests, because each addition to a counter in a large item
// puts the whole item. An entry holds at most entry_bytes_max and the effects of one more write.
bool WritePipeline::MustDefer() const {
  if (!redefining_.empty() && !MUTANT("writes-pass-definition")) return true;
  return building_.effects.bytes() >= context_.place.options.entry_bytes_max;
}

bool WritePipeline::Holds(uint64_t number) const {
  const auto is_it = [number](const Batch& batch) { return batch.number == number; };
  return number != 0 &&
         (is_it(building_) || is_it(proposing_) || std::ranges::any_of(in_flight_, is_it));
}

// Every write since the table's definition has left an image, or has followed one that did. A new
// leader does not know that index, so it records each item once more.
bool WritePipeline::HasFirstImage(const std::string& key) {
  if (IsPending(key)) return true;
  const auto defined = first_images_since_.find(model::TableInKey(key));
  const absl::StatusOr<std::string> value = context_.state.store().Get(key);
  if (!value.ok()) return false;
  const absl::StatusOr<StoredItem> stored = DecodeStoredItem(*value);
  return stored.ok() &&
         stored->index > (defined == first_images_since_.end() ? first_index_ : defined->second);
}

void WritePipeline::AddMutations(Evaluation& evaluation) {
  Batch& batch = Building();
  const std::string* item_key = nullptr;
  for (Mutation& mutation : evaluation.mutations) {
    if (mutation.kind == Mutation::Kind::kItem) item_key = &mutation.key;
    if (mutation.kind != Mutation::Kind::kFirstImage) continue;
    CHECK(item_key != nullptr) << "an image of no item";
    if (HasFirstImage(*item_key)) mutation.value.reset();
  }
  for (Mutation& mutation : evaluation.mutations) {
    if (mutation.kind == Mutation::Kind::kIndexChange) {
      batch.effects.IndexChange(*mutation.value);
    } else if (mutation.is_record()) {
      if (mutation.value.has_value()) batch.effects.ChangeRecord(mutation.key, *mutation.value);
    } else if (mutation.value.has_value()) {
      batch.effects.Put(mutation.key, *mutation.value);
    } else {
      batch.effects.Delete(mutation.key);
    }
    if (mutation.kind != Mutation::Kind::kItem) continue;
    overlay_.Add(mutation.key, batch.number, std::move(mutation.value));
  }
}

void WritePipeline::AddWrite(WriteOutcome&& outcome, Evaluation&& evaluation, uint64_t lowest) {
  CallReceipt receipt;
  // The log holds a new item once, although it is returned too.
  if (!evaluation.mutations.empty() && IsItemKey(evaluation.key()) &&
      evaluation.mutations.front().value == evaluation.response.item()) {
    receipt.item_place = evaluation.mutations.size();
  }
  AddMutations(evaluation);
  outcome.response = std::move(evaluation.response);
  if (MUTANT("no-session-records")) outcome.sequence = {0, 0};
  AddOutcome(std::move(outcome), receipt, lowest);
}

// Without the record, a delayed copy of the request could be evaluated later, against a state in
// which its condition holds. The write would then apply after its sender was told that it had
// failed.
void WritePipeline::RecordAnswer(WriteOutcome outcome, data::v1::Response response,
                                 uint64_t lowest) {
  CHECK(outcome.sequence.first != 0 || outcome.call.has_value());
  outcome.response = std::move(response);
  outcome.changes = false;
  AddOutcome(std::move(outcome), {}, lowest);
}

// A call's receipt also answers the copies that its router sends, so it needs no session record. A
// returned item that is too large for a session record goes into a receipt under its sequence.
void WritePipeline::AddOutcome(WriteOutcome&& outcome, const CallReceipt& receipt,
                               uint64_t lowest) {
  Batch& batch = Building();
  const Place place(batch.number, batch.outcomes.size());
  const auto [session, sequence] = outcome.sequence;
  if (session != 0) attempts_[outcome.sequence] = place;
  if (outcome.call.has_value()) {
    calls_[outcome.call->id] = place;
    if (!MUTANT("no-receipts")) AddReceipt(*outcome.call, outcome, receipt, batch.effects);
  } else if (session != 0) {
    if (outcome.response.item().size() > kResultItemBytesMax)
      AddReceipt({.id = outcome.sequence, .is_first = true}, outcome, receipt, batch.effects);
    batch.effects.Session(
        session, sequence, lowest,
        outcome.changes ? ResultOf(outcome.response) : ResultOfNothing(outcome.response));
  }
  if (batch.outcomes.empty()) batch.outcomes.reserve(last_outcomes_);
  batch.outcomes.push_back(std::move(outcome));
}

void WritePipeline::AddTable(const TableRecord& table, const TableProposal& proposal,
                             bool replaces) {
  Batch& batch = Building();
  if (replaces) redefining_.insert(batch.number);
  tables_proposed_[proposal] = batch.number;
  batch.effects.Table(table);
  batch.tables.push_back(proposal);
}

uint64_t WritePipeline::AddSeal(model::Token token) {
  Building().effects.Seal(token);
  return seal_batch_ = building_.number;
}

uint64_t WritePipeline::NewestBatch() const {
  return std::max(
      {building_.number, proposing_.number, in_flight_.empty() ? 0 : in_flight_.back().number});
}

uint64_t WritePipeline::BatchOf(const TableProposal& proposal) const {
  const auto proposed = tables_proposed_.find(proposal);
  return proposed == tables_proposed_.end() ? 0 : proposed->second;
}

int64_t WritePipeline::ElapsedMicros() const {
  const Duration led = WaiterElapsed(began_, context_.Now());
  return elapsed_base_us_ + std::max<int64_t>(0, led / std::chrono::microseconds(1));
}

bool WritePipeline::MayPropose(const ReplicaPointer& replica) {
  const PartitionOptions& options = context_.place.options;
  if (in_flight_.size() < options.entries_in_flight_max) return true;
  const std::optional<Duration> gap = spacing_.Gap();
  if (!gap.has_value() || in_flight_.size() >= options.spaced_entries_max) return false;
  const Duration left = *gap - WaiterElapsed(in_flight_.back().proposed, context_.Now());
  if (left < *gap / 8) return true;
  if (!std::exchange(*has_timer_, true)) {
    replica->applier().PostAfter(left, [has_timer = has_timer_, on_due = on_due_] {
      *has_timer = false;
      on_due();
    });
  }
  return false;
}

void WritePipeline::Propose(const ReplicaPointer& replica) {
  if (is_proposing() || building_.number == 0) return;
  if (seal_batch_ != 0 && building_.number != seal_batch_) return;
  if (!MayPropose(replica)) return;
  proposing_ = std::exchange(building_, Batch());
  last_outcomes_ = proposing_.outcomes.size();
  // Every replica would permanently refuse an entry whose times go back, even if a faulty clock
  // caused it.
  last_time_us_ = NextTimeMicros();
  proposing_.time_us = last_time_us_;
  proposing_.proposed = context_.Now();
  last_elapsed_us_ = std::max(ElapsedMicros(), last_elapsed_us_);
  auto payload = std::make_shared<const std::string>(
      proposing_.effects.Finish(last_time_us_, last_elapsed_us_));
  replica->Propose(term_, {std::move(payload)},
                   [on_proposed = on_proposed_, number = proposing_.number,
                    replica](const absl::StatusOr<replication::LogPosition>& position) {
                     on_proposed(number, replica, position);
                   });
}

void WritePipeline::Placed(const replication::LogPosition& position) {
  CHECK(is_proposing());
  proposing_.position = position;
  in_flight_.push_back(std::exchange(proposing_, Batch()));
}

Batch WritePipeline::Take(Batch& batch) {
  for (const WriteOutcome& outcome : batch.outcomes) {
    attempts_.erase(outcome.sequence);
    if (!outcome.call.has_value()) continue;
    const auto newest = calls_.find(outcome.call->id);
    if (newest != calls_.end() && newest->second.first == batch.number) calls_.erase(newest);
  }
  for (const TableProposal& table : batch.tables) tables_proposed_.erase(table);
  redefining_.erase(batch.number);
  return std::exchange(batch, Batch());
}

Batch WritePipeline::TakeProposing() { return Take(proposing_); }

Batch WritePipeline::TakeBuilding() { return Take(building_); }

std::optional<Batch> WritePipeline::TakeApplied(const replication::Entry& entry) {
  if (in_flight_.empty() || in_flight_.front().position.index != entry.index) return std::nullopt;
  Batch batch = Take(in_flight_.front());
  in_flight_.pop_front();
  CHECK_EQ(batch.position.term, entry.term) << "an entry of a term that has not ended was lost";
  overlay_.Applied(batch.number);
  for (const auto& [id, version] : batch.tables) {
    const std::shared_ptr<const TableInfo> table = context_.state.tables().Get(id);
    first_images_since_.erase(id);
    if (table != nullptr && KeepsFirstImages(table->schema)) first_images_since_[id] = entry.index;
  }
  spacing_.Committed(batch.proposed, context_.Now());
  applied_batch_ = batch.number;
  return batch;
}

void WritePipeline::DropFrom(uint64_t number) {
  if (seal_batch_ >= number) seal_batch_ = 0;
  if (!MUTANT("overlay-keeps-refused")) overlay_.DropFrom(number);
}

}  // namespace ringleader
