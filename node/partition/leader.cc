#include "node/partition/leader.h"

#include <array>
#include <utility>

#include "client/protocol/call_attempts.h"
#include "common/base/check.h"
#include "common/base/status.h"
#include "common/probes/mutants.h"
#include "common/probes/rare_branches.h"
#include "node/execution/change_records.h"
#include "node/execution/index_reads.h"
#include "node/execution/stamps.h"
#include "node/partition/transaction/steps.h"
#include "node/partition/write/space_balance.h"

namespace ringleader {
namespace {

data::v1::Response PartitionIsSplitting() {
  return ErrorResponse(data::v1::ERROR_UNAVAILABLE, "the partition is splitting");
}

// A caller that takes a refusal as final sends the write again as a new call. No copy of this or an
// earlier attempt may apply after that, so the refusal needs a receipt. A router may repeat the
// same attempt after a full queue.
bool IsFinalRefusal(const data::v1::Call& call, const data::v1::Response& response) {
  return response.error() == data::v1::ERROR_RESOURCE_EXHAUSTED &&
         response.throttling() != data::v1::THROTTLING_TABLE_QUEUE && call.refusal_is_final() &&
         call.attempt() > client::kCollidingFirstAttempt;
}

}  // namespace

PartitionLeader::PartitionLeader(const ReplicaContext& context, replication::Term term,
                                 const Instant& quiet_since,
                                 const std::shared_ptr<OrphanedBatches>& orphans)
    : waiters_(context.place, context.requests),
      context_{context.place, context.group, context.state, context.requests, waiters_},
      term_(term),
      self_(std::make_shared<PartitionLeader*>(this)),
      orphans_(*orphans),
      pipeline_(context_, term, *orphans, ProposalCallback(orphans),
                [self = self_] { RunTurn(*self, [] {}); }),
      replies_(context_, term, pipeline_),
      locks_(context_, pipeline_),
      reservations_(context_, pipeline_, locks_,
                    [this] { MakePoster()([this] { participant_.ResumeUnreserved(); }); }),
      leases_(context_, term, quiet_since, pipeline_, locks_),
      blocked_(
          context_, pipeline_, leases_.gate(),
          [this](WaitingRequest&& waiting) { ExecuteWrite(std::move(waiting)); },
          [this] { RunTurn(this, [this] { OpenParked(); }); }, [this] { RunTurn(this, [] {}); }),
      sender_(
          context_, pipeline_, [this] { return MakePoster(); }, [this] { AdvanceIndexes(); }),
      backfill_(context_, pipeline_, sender_),
      walker_(context_, term, std::bind_front(&PartitionLeader::AcceptExpiry, this)),
      reaper_(context_, replica_, std::bind_front(&PartitionLeader::AcceptExpiry, this)),
      trimmer_(context_, pipeline_),
      sweeper_(context_, pipeline_),
      sealer_(context_, pipeline_, leases_, sender_, [this] { return home_.IsCommitting(); }),
      parts_{context_,
             term,
             replica_,
             pipeline_,
             replies_,
             locks_,
             reservations_,
             holds_,
             leases_,
             blocked_,
             sender_,
             std::bind_front(&PartitionLeader::Dispatch, this),
             [this](PendingRequest pending) { Accept({std::move(pending)}); },
             [this] { return MakePoster(); }},
      participant_(parts_),
      home_(parts_, participant_) {}

PartitionLeader::~PartitionLeader() {
  CHECK(has_ended_) << "the requests of term " << term_ << " got no answer";
  CHECK_EQ(open_turns_, 0) << "a turn outlives its leader";
  *self_ = nullptr;
}

PartitionLeader::Turn::Turn(PartitionLeader* leader, ReplicaPointer replica)
    : leader_(leader), replica_(std::move(replica)) {
  if (leader == nullptr) return;
  ++leader->open_turns_;
  if (replica_ == nullptr) replica_ = leader->replica_.lock();
  leader->replica_ = replica_;
}

PartitionLeader::Turn::~Turn() {
  if (leader_ == nullptr) return;
  leader_->Flush(*this);
  --leader_->open_turns_;
}

// This is the only place that proposes. Calls before the end of a turn only save time or retries.
void PartitionLeader::Flush(const Turn& turn) {
  if (turn.replica() == nullptr) return;
  replies_.Confirm(turn.replica());
  pipeline_.Propose(turn.replica());
}

void PartitionLeader::RunTurn(PartitionLeader* leader, absl::FunctionRef<void()> step) {
  if (const Turn turn(leader, nullptr); turn.replica() != nullptr) step();
}

LeaderParts::Poster PartitionLeader::MakePoster() {
  const ReplicaPointer replica = replica_.lock();
  if (replica == nullptr) return [](Task) {};
  return [self = self_, &applier = replica->applier()](Task task) {
    applier.Post([self, run = std::move(task)]() mutable { RunTurn(*self, [&run] { run(); }); });
  };
}

void PartitionLeader::End(const data::v1::Response& why, const data::v1::Response* in_flight) {
  CHECK(!has_ended_);
  has_ended_ = true;
  leases_.CountHeld({});
  if (context_.place.background != nullptr)
    context_.place.background->statistics.Clear(context_.group);
  index_invalidations_.Acknowledge(/*all=*/true);
  blocked_.Drop(why);
  home_.End(why);
  Finish(pipeline_.TakeBuilding(), &why);
  replies_.Drop(0, why);
  for (Batch& batch : pipeline_.TakeInFlight()) {
    if (in_flight != nullptr) {
      batch.Answer(context_.requests, in_flight);
    } else {
      orphans_.AddPlaced(std::move(batch));
    }
  }
  if (pipeline_.is_proposing()) orphans_.AddUnplaced(pipeline_.TakeProposing());
}

void PartitionLeader::Write(const Turn& turn, PendingRequest&& pending) {
  WaitingRequest waiting{std::move(pending)};
  if (!context_.requests.Admit(waiting.pending, true, &waiting.bytes))
    return RefuseRequest(waiting.pending, context_.requests.NoWrites());
  blocked_.Submit(turn.replica(), std::move(waiting));
  if (pipeline_.MustDefer()) Flush(turn);  // so that the turn's further writes need not wait
}

void PartitionLeader::Accept(WaitingRequest waiting) {
  if (!context_.requests.Admit(waiting.pending, true, &waiting.bytes))
    return RefuseRequest(waiting.pending, context_.requests.NoWrites());
  if (pipeline_.MustDefer()) return blocked_.Defer(std::move(waiting));
  ExecuteWrite(std::move(waiting));
}

void PartitionLeader::AcceptExpiry(PendingRequest pending) {
  Accept({.pending = std::move(pending), .is_expiry = true});
}

// The timer may count by another clock, so it comes slightly late, and maintenance makes up for it.
void PartitionLeader::ChangeHold(const Turn& turn, const data::v1::Request& query) {
  const std::optional<Duration> until_free = holds_.Change(query);
  if (!until_free.has_value()) return;
  if (*until_free == Duration(0)) return ResumeUnheld();
  turn.replica()->applier().PostAfter(*until_free + *until_free / 32, [self = self_] {
    RunTurn(*self, [&self] { (*self)->ResumeUnheld(); });
  });
}

void PartitionLeader::ResumeUnheld() {
  holds_.Maintain();
  blocked_.ResumeExpired(WaitReason::kHold);
}

void PartitionLeader::FollowWrites(const Turn& /*turn*/) {
  if (const absl::Status walked = walker_.FollowWrites(); !walked.ok())
    context_.state.store().MarkDamaged(walked);
}

void PartitionLeader::ExecuteWrite(WaitingRequest&& waiting) {
  waiting.Enter(RequestStages::kCommit, context_.Now());
  if (repeats_.Answer(waiting)) return;
  AdmittedRequests& requests = context_.requests;
  Store& store = context_.state.store();
  if (!store.failure().ok()) return requests.AnswerWaiting(waiting, requests.NoWrites());
  const data::v1::Request& request = waiting.pending.request;
  if (sealer_.Refuses(request)) return requests.AnswerWaiting(waiting, PartitionIsSplitting());
  if (request.has_deliver_index()) return ExecuteDelivery(std::move(waiting));
  if (request.has_transact_write()) return home_.Execute(std::move(waiting));
  if (request.has_internal()) return ExecuteStep(std::move(waiting));
  ExecuteItemWrite(std::move(waiting));
}

void PartitionLeader::ExecuteItemWrite(WaitingRequest&& waiting) {
  AdmittedRequests& requests = context_.requests;
  Store& store = context_.state.store();
  data::v1::Request& request = waiting.pending.request;
  data::v1::Response error;
  const auto table = context_.state.FindTable(request, /*is_current=*/true, &error);
  const uint64_t ending = table == nullptr ? 0 : pipeline_.BatchOf({table->record.id, kRetiring});
  if (ending != 0) error = TableNotFound();
  if (error.error() == data::v1::ERROR_TABLE_NOT_FOUND) {
    // A deposed leader may not know a new table, and a proposed deletion may be lost with the term.
    return replies_.Add({.waiters = waiting.TakeWaiters()}, std::move(error), ending);
  }
  if (table == nullptr) return requests.AnswerWaiting(waiting, error);
  const bool is_fenced = request.load_fence() != 0 && !MUTANT("loads-unfenced") &&
                         request.load_fence() != table->record.schema_version;
  if (is_fenced ||
      (waiting.is_expiry && request.schema_version() != table->record.schema_version)) {
    return requests.AnswerWaiting(waiting, WrongSchema(request, *table));
  }
  CapacityLimits* const capacity = waiting.is_expiry ? nullptr : context_.CapacityOf(request);
  if (capacity != nullptr) {
    if (auto refusal = capacity->CheckWrite(table->schema))
      return Dispatch(std::move(waiting), {.response = *std::move(refusal)}, 0);
    request.set_wants_capacity(true);
  }
  uint64_t seen_batch = 0;
  auto evaluation = EvaluateItemWrite(waiting, *table, &seen_batch);
  SpaceBalance space(requests, pipeline_);
  absl::Status read = evaluation.status();
  if (read.ok() && !request.has_delete_()) read = space.Add(*evaluation);
  if (!read.ok()) {
    store.MarkDamaged(read);
    return requests.AnswerWaiting(waiting, StorageDamaged());
  }
  if (!space.Fits()) return requests.RefuseForSpace(waiting);
  if (IsItemKey(evaluation->key()))
    waiting.slice = ReceiptSliceOf(model::TokenInKey(evaluation->key()));
  if (evaluation->kind == Evaluation::Kind::kEffect && AwaitTurn(waiting, evaluation->key()))
    return;
  if (!locks_.IsIdle() && WaitForLock(waiting, *evaluation, &seen_batch)) return;
  if (waiting.is_expiry) {
    data::v1::ChangeRecord stamp;
    stamp.set_expired(true);
    StampChangeRecords(stamp, &*evaluation);
  }
  if (request.wants_collection_bytes() && !evaluation->mutations.empty()) {
    evaluation->response.set_collection_bytes(
        CollectionBytes(table->schema, evaluation->mutations.front().key, store));
  }
  if (evaluation->kind == Evaluation::Kind::kEffect) {
    if (sender_.IsBacklogFull() && evaluation->ChangesGlobalIndex())
      return Dispatch(std::move(waiting), {.response = sender_.BacklogFull()}, 0);
    const std::string& key = evaluation->mutations.front().key;
    const bool skips_gate = MUTANT("replicated-skips-gate") && request.has_stamp();
    if (const auto blocked = skips_gate ? std::nullopt : leases_.EnterGate(key)) {
      // Otherwise the item and its collection could be leased in turns, and the write would starve.
      waiting.reservation = locks_.Reserve({key});
      return blocked_.Park(replica_.lock(), std::move(waiting), *blocked);
    }
  }
  if (capacity != nullptr) capacity->ChargeWrite(table->schema, evaluation->response.capacity(), 1);
  if (request.has_priority() && evaluation->response.error() == data::v1::ERROR_NONE)
    reservations_.ReleaseKey(request, evaluation->key());
  Dispatch(std::move(waiting), *std::move(evaluation), seen_batch);
}

// Returns true if it has taken `waiting`.
bool PartitionLeader::AwaitTurn(WaitingRequest& waiting, const std::string& key) {
  return (!holds_.empty() && holds_.Await(waiting, {&key, 1})) ||
         (!reservations_.empty() &&
          participant_.AwaitReservation(waiting, key, waiting.pending.request));
}

absl::StatusOr<Evaluation> PartitionLeader::EvaluateItemWrite(const WaitingRequest& waiting,
                                                              const TableInfo& table,
                                                              uint64_t* seen_batch) {
  const data::v1::Request& request = waiting.pending.request;
  const model::TokenRange& range = *context_.state.stored().range;
  const ReadCurrent current = [this, seen_batch](const std::string& key) {
    return pipeline_.CurrentItem(key, seen_batch);
  };
  const auto now = [this] { return context_.LatestMicros(); };
  if (request.has_stamp()) return EvaluateReplicated(request, table, range, current);
  if (table.replication.id == 0 && !request.has_unchanged())
    return EvaluateWrite(request, table, range, current, now);
  ASSIGN_OR_RETURN(Evaluation evaluation, EvaluateWrite(request, table, range, current, now));
  if (request.has_unchanged() && evaluation.kind != Evaluation::Kind::kRefused) {
    ASSIGN_OR_RETURN(const bool holds,
                     participant_.IsUnchanged(evaluation.key(), request.unchanged(), seen_batch));
    if (!holds && !MUTANT("write-ignores-unchanged")) {
      return Evaluation{.kind = Evaluation::Kind::kNothing,
                        .response = ItemChanged(),
                        .has_global_index = evaluation.has_global_index,
                        .unchanged_key = evaluation.key()};
    }
  }
  if (table.replication.id == 0) return evaluation;
  RETURN_IF_ERROR(StampRequest(request, table, pipeline_.NextTimeMicros(), waiting.is_expiry,
                               current, evaluation));
  return evaluation;
}

// Even a write that changes nothing must wait, because its answer depends on the item. Returns true
// if it has taken `waiting`.
bool PartitionLeader::WaitForLock(WaitingRequest& waiting, Evaluation& evaluation,
                                  uint64_t* seen_batch) {
  if (evaluation.kind == Evaluation::Kind::kRefused || MUTANT("writes-ignore-locks")) return false;
  if (!locks_.Find(evaluation.key(), seen_batch).has_value()) return false;
  if (locks_.HasWaitedTooLong(waiting)) {
    evaluation = {.kind = Evaluation::Kind::kNothing, .response = TransactionConflict()};
    return false;
  }
  RARE_BRANCH("transaction: a write waits for a lock");
  locks_.Wait(evaluation.key(), std::move(waiting), /*shares=*/false);
  return true;
}

void PartitionLeader::ExecuteStep(WaitingRequest waiting) {
  const auto step = ParseStep(waiting.pending.request.internal(), *context_.state.stored().range);
  if (!step.ok()) return context_.requests.AnswerWaiting(waiting, StatusResponse(step.status()));
  switch (step->kind()) {
    case node::v1::TransactionStep::KIND_PREPARE:
      if (sealer_.holds_writes())
        return context_.requests.AnswerWaiting(waiting, PartitionIsSplitting());
      return participant_.Prepare(std::move(waiting), *step);
    case node::v1::TransactionStep::KIND_INSPECT:
      return participant_.Inspect(std::move(waiting), *step);
    case node::v1::TransactionStep::KIND_RESOLVE:
      return home_.Resolve(std::move(waiting), step->attempt());
    default:
      participant_.Finish(std::move(waiting), *step);
      return sealer_.AwaitNewestBatch();
  }
}

// A delivery does not wait at the gate. It invalidates cached pages when it is applied.
void PartitionLeader::ExecuteDelivery(WaitingRequest waiting) {
  const data::v1::Request& request = waiting.pending.request;
  if (pipeline_.BatchOf({request.table_id(), kRetiring}) != 0) {
    return context_.requests.AnswerWaiting(
        waiting, ErrorResponse(data::v1::ERROR_UNAVAILABLE, "the table is being deleted"));
  }
  uint64_t seen_batch = 0;
  auto evaluation = EvaluateDelivery(
      request, context_.state.tables(), *context_.state.stored().range,
      [&](const std::string& key) { return pipeline_.CurrentItem(key, &seen_batch); });
  if (!evaluation.ok()) {
    context_.state.store().MarkDamaged(evaluation.status());
    return context_.requests.AnswerWaiting(waiting, StorageDamaged());
  }
  Dispatch(std::move(waiting), *std::move(evaluation), seen_batch);
}

void PartitionLeader::AdvanceIndexes() {
  sender_.Send();
  sealer_.holds_writes() ? sealer_.Run() : backfill_.Run();
}

void PartitionLeader::Maintain(const Turn& turn) {
  leases_.ForgetGrants(context_.Now());
  AdvanceLeases(turn);
  for (BackgroundTask* task :
       std::array<BackgroundTask*, 5>{&sender_, &walker_, &reaper_, &trimmer_, &sweeper_})
    task->Run();
  ResumeUnheld();
  participant_.Maintain();
  home_.Maintain();
  stream_watches_.Maintain();
  AdvanceIndexes();
  FollowWrites(turn);
}

void PartitionLeader::Dispatch(WaitingRequest&& waiting, Evaluation&& evaluation,
                               uint64_t seen_batch) {
  AdmittedRequests& requests = context_.requests;
  if (IsFinalRefusal(waiting.pending.request.call(), evaluation.response)) {
    evaluation.kind = Evaluation::Kind::kNothing;
    evaluation.response.set_is_final(true);
  }
  if (evaluation.kind != Evaluation::Kind::kRefused &&
      !requests.AdmitAnswer(evaluation.response, &waiting)) {
    return requests.AnswerWaiting(waiting, requests.NoWrites());
  }
  const data::v1::WriteSession& session = waiting.pending.request.session();
  WriteOutcome outcome{.waiters = waiting.TakeWaiters(), .slice = waiting.slice};
  if (session.session() != 0) outcome.sequence = waiting.sequence();
  outcome.call = CallToRecord(waiting.pending.request, evaluation.response);
  // A write that leaves its entries unchanged must wait too, because an earlier write may have
  // queued them. A reply without effects goes through the log for that.
  const data::v1::Request& request = waiting.pending.request;
  const bool is_of_one_table = request.has_put() || request.has_update() || request.has_delete_();
  outcome.awaits_indexes =
      evaluation.has_global_index && !(is_of_one_table && backfill_.Covers(request.table_id()));
  const bool follows_undelivered =
      outcome.awaits_indexes &&
      (seen_batch != 0 || sender_.delivered() < context_.state.last_index_change());
  const bool may_have_copies = outcome.call.has_value()
                                   ? !outcome.call->is_first && !MUTANT("no-receipt-of-nothing")
                                   : session.session() != 0 && !session.sole_copy();
  switch (evaluation.kind) {
    case Evaluation::Kind::kRefused:
      return requests.AnswerAll(outcome, evaluation.response);
    case Evaluation::Kind::kNothing:
      if ((may_have_copies || (session.session() != 0 && follows_undelivered)) &&
          !MUTANT("no-record-of-nothing")) {
        return pipeline_.RecordAnswer(std::move(outcome), std::move(evaluation.response),
                                      session.lowest_outstanding());
      }
      return replies_.Add(std::move(outcome), std::move(evaluation.response), seen_batch);
    case Evaluation::Kind::kEffect:
      if (request.has_deliver_index())
        outcome.index_collections = IndexInvalidations::CollectionsOf(request.deliver_index());
      return pipeline_.AddWrite(std::move(outcome), std::move(evaluation),
                                session.lowest_outstanding());
  }
}

void PartitionLeader::ProposeTable(const Turn& /*turn*/, const TableRecord& table) {
  if (!context_.state.store().failure().ok()) return;
  const bool retires = table.phase == TablePhase::kRetired;
  const auto known = context_.state.tables().find(table.id);
  if (!context_.state.tables().IsNew(table)) return;
  const TableProposal proposal(table.id, retires ? kRetiring : table.schema_version);
  if (pipeline_.BatchOf(proposal) != 0 || pipeline_.BatchOf({table.id, kRetiring}) != 0) return;
  if (retires && !(participant_.MayEndTable(table.id) && leases_.MayEndTable(table))) return;
  if (known != context_.state.tables().end()) leases_.RecallIndexes(known->second->schema);
  pipeline_.AddTable(table, proposal,
                     /*replaces=*/!retires && known != context_.state.tables().end());
}

void PartitionLeader::HandOver(const Turn& turn, replication::ReplicaId to) {
  if (leases_.is_handing_over() || sealer_.is_active()) return;
  leases_.HandOver(to);
  AdvanceLeases(turn);
}

void PartitionLeader::BeginSeal(const Turn& turn, model::Token token) {
  sealer_.Begin(token);
  AdvanceLeases(turn);
}

void PartitionLeader::ProposeBoundary(const Turn& /*turn*/) {
  if (sealer_.is_active() || pipeline_.Holds(boundary_batch_)) return;
  Batch& batch = pipeline_.Building();
  batch.effects.Boundary();
  boundary_batch_ = batch.number;
}

void PartitionLeader::AdvanceLeases(const Turn& turn) {
  if (leases_.gate().has_blocked()) OpenParked();
  index_invalidations_.Acknowledge();
  const std::map<uint64_t, TableRecord> ending =
      leases_.tables_ending();  // ProposeTable changes the original
  for (const auto& [id, table] : ending) ProposeTable(turn, table);
  if (leases_.is_handing_over()) Flush(turn);  // the log refuses what follows a transfer
  leases_.Advance(turn.replica());
  sealer_.Run();
}

// Parked writes arrived before the deferred ones, so they go first.
void PartitionLeader::OpenParked() {
  if (blocked_.OpenParked()) blocked_.ExecuteDeferred();
}

WritePipeline::OnProposed PartitionLeader::ProposalCallback(
    const std::shared_ptr<OrphanedBatches>& orphans) {
  return [self = self_, weak = std::weak_ptr(orphans)](
             uint64_t number, const ReplicaPointer& replica,
             const absl::StatusOr<replication::LogPosition>& position) {
    if (*self != nullptr) return (*self)->Proposed(Turn(*self, replica), position);
    if (const auto alive = weak.lock()) alive->Proposed(number, position);
  };
}

void PartitionLeader::Proposed(const Turn& turn,
                               const absl::StatusOr<replication::LogPosition>& position) {
  CHECK(pipeline_.is_proposing());
  if (position.ok()) {
    CHECK_EQ(position->term, term_) << "a batch was evaluated in one term and logged in another";
    pipeline_.Placed(*position);
    Flush(turn);  // makes room for the deferred writes
    return blocked_.ExecuteDeferred();
  }
  const data::v1::Response refused = ProposalRefused(context_.requests, position.status());
  Batch batch = pipeline_.TakeProposing();
  const uint64_t number = batch.number;
  Finish(std::move(batch), &refused);
  Finish(pipeline_.TakeBuilding(), &refused);
  pipeline_.DropFrom(number);
  replies_.Drop(number, refused);
  blocked_.ExecuteDeferred();
}

void PartitionLeader::Finish(Batch batch, const data::v1::Response* failure) {
  batch.Answer(context_.requests, failure);
  leases_.BatchFinished(batch);
}

void PartitionLeader::Resolve(const replication::Entry& entry) {
  const uint64_t previous = pipeline_.applied_batch();
  leases_.NotifyWatchers(entry);
  std::optional<Batch> batch = pipeline_.TakeApplied(entry);
  if (!batch.has_value()) return;
  CHECK_GT(batch->number, previous) << "batches apply in the order of their evaluation";
  sender_.DelayResponses(*batch);
  index_invalidations_.Applied(*batch);
  Finish(*std::move(batch), nullptr);
}

void PartitionLeader::Applied(const Turn& turn) {
  stream_watches_.Applied();
  if (turn.replica() == nullptr) return;
  Flush(turn);  // makes room for the parked and deferred writes
  if (blocked_.opens_when_applied()) OpenParked();
  blocked_.ExecuteDeferred();
  if (leases_.is_handing_over() || sealer_.is_active()) AdvanceLeases(turn);
  if (context_.state.last_index_change() > sender_.delivered() || backfill_.follows_applies())
    AdvanceIndexes();
}

}  // namespace ringleader
