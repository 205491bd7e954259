#include "node/partition/read_queue.h"

#include <algorithm>
#include <utility>

#include "absl/strings/str_cat.h"
#include "common/base/status.h"
#include "common/env/executor.h"
#include "common/probes/mutants.h"
#include "common/probes/rare_branches.h"
#include "model/codec/index_codec.h"
#include "model/large_items.h"
#include "node/execution/evaluate.h"
#include "node/execution/reads.h"
#include "node/execution/stamps.h"
#include "node/partition/state/redis_usage_reads.h"
#include "node/partition/state/stream_reads.h"
#include "node/partition/transaction/transaction_reads.h"

namespace ringleader {
namespace {

constexpr Duration kStreamLockWait = std::chrono::seconds(1);

bool IsEventual(const data::v1::Request& request) {
  data::v1::Consistency consistency = request.get().consistency();
  if (request.has_query()) consistency = request.query().consistency();
  if (request.has_scan()) consistency = request.scan().consistency();
  return consistency == data::v1::CONSISTENCY_EVENTUAL;
}

// The sender's map decides whether an index is active, because a partition's definition may still
// say that it is backfilling. That decision holds only if both mean the same index.
bool IsIndexOutdated(const data::v1::Request& request, const TableInfo& table) {
  const std::string& name = request.has_search()  ? request.search().index_name()
                            : request.has_query() ? request.query().index_name()
                                                  : request.scan().index_name();
  const uint64_t version = request.schema_version();
  if (name.empty() || version == 0 || version == table.record.schema_version) return false;
  const auto index = model::IndexCodec::Find(table.schema, name);
  return version > table.record.schema_version || !index.has_value() || index->schema().backfilling;
}

// An empty hint in a successful response makes a router prefer another replica.
void MarkAsStale(PendingRequest& pending) {
  pending.respond = [respond = std::move(pending.respond)](data::v1::Response response) mutable {
    if (response.error() == data::v1::ERROR_NONE) response.mutable_route_hint();
    respond(std::move(response));
  };
}

// Servers and clients of 0.13 compare the stamps of two scans, and would trust one scan without
// them. Only the page that reaches the end of the partition has one, so that a scan counts it once.
uint64_t StampOfScan(const data::v1::Page& page, const TableInfo& table,
                     const PartitionState& state) {
  const auto use = state.stored_tables().uses().find(table.record.id);
  if (!page.last_evaluated_key().empty() || use == state.stored_tables().uses().end()) return 0;
  return model::Xxh64(absl::StrCat(use->second.written), state.group());
}

data::v1::Response ClosedBeforeRead() {
  return ErrorResponse(data::v1::ERROR_UNAVAILABLE, "the replica was closed");
}

}  // namespace

ReadQueue::~ReadQueue() {
  *self_ = nullptr;
  if (queue_ != nullptr) queue_->Drop(*this, ClosedBeforeRead());
  for (auto& [index, read] : reads_) context_.requests.AnswerWaiting(read, ClosedBeforeRead());
  context_.waiters.Drop(ClosedBeforeRead());
}

void ReadQueue::Execute(const ReplicaPointer& replica, bool leads,
                        std::vector<PendingRequest> requests) {
  if (queue_ == nullptr) queue_ = &context_.place.queues->Of(replica->applier());
  std::vector<WaitingRequest> linearizable;
  for (PendingRequest& pending : requests) {
    uint64_t bytes = 0;
    if (!context_.requests.Admit(pending, false, &bytes)) {
      RefuseRequest(pending, context_.requests.Throttled("too many requests are waiting"));
      continue;
    }
    if (!replica->is_in_touch() && IsEventual(pending.request)) MarkAsStale(pending);
    WaitingRequest read{std::move(pending), bytes};
    const bool at_once = IsEventual(read.pending.request) || MUTANT("every-read-is-eventual");
    at_once ? Submit(std::move(read)) : linearizable.push_back(std::move(read));
  }
  if (linearizable.empty()) return;
  const absl::StatusOr<replication::Index> index =
      context_.place.options.quorum_reads
          ? absl::UnavailableError("reads take a round of heartbeats")
          : replica->LeaseRead();
  if (index.ok()) return WaitForApplied(*index, std::move(linearizable));
  if (absl::IsFailedPrecondition(index.status()) || !leads) {
    for (WaitingRequest& read : linearizable) {
      context_.requests.AnswerWaiting(read, context_.WrongRoute(replica));
    }
    return;
  }
  ReadByQuorum(replica, std::move(linearizable));
}

// The callback owns the reads, so it must answer them itself if the replica is closed meanwhile.
void ReadQueue::ReadByQuorum(const ReplicaPointer& replica,
                             std::vector<WaitingRequest> linearizable) {
  replica->QuorumRead(
      [self = self_, &admission = context_.place.admission, replica,
       reads = std::move(linearizable)](absl::StatusOr<replication::Index> confirmed) mutable {
        if (*self == nullptr) {
          for (WaitingRequest& read : reads) {
            admission.Leave(read.bytes);
            RefuseRequest(read.pending, ClosedBeforeRead());
          }
          return;
        }
        if (confirmed.ok()) return (*self)->WaitForApplied(*confirmed, std::move(reads));
        const ReplicaContext& context = (*self)->context_;
        for (WaitingRequest& read : reads) {
          context.requests.AnswerWaiting(
              read, absl::IsFailedPrecondition(confirmed.status())
                        ? context.WrongRoute(replica)
                        : ErrorResponse(data::v1::ERROR_UNAVAILABLE, confirmed.status().message()));
        }
      });
}

void ReadQueue::WaitForApplied(replication::Index index, std::vector<WaitingRequest> reads) {
  for (WaitingRequest& read : reads) {
    if (index <= context_.state.applied_index()) {
      Submit(std::move(read));
    } else {
      reads_.emplace(index, std::move(read));
    }
  }
}

TransactionPlan ReadQueue::Plan(data::v1::Request& request) const {
  return PlanTransaction(request, [this](const data::v1::Request& get) {
    data::v1::Response error;
    return context_.state.FindTable(get, /*is_current=*/true, &error);
  });
}

bool ReadQueue::IsLocked(const LockedRead& locked) const {
  if (context_.state.seal().has_value()) return false;
  if (locked.prefix.has_value())
    return context_.state.transactions().HasWriteLock(*locked.prefix, locked.through) &&
           !MUTANT("prefix-ignores-locks");
  return std::ranges::any_of(locked.keys, [&](const model::KeyRange& keys) {
    return context_.state.transactions().HasWriteLock(keys, locked.through);
  });
}

// An empty page tells a reader that it has seen every acknowledged write, so a read at the end of a
// shard waits for the locks. Other reads give up, so that a stalled transaction does not hide older
// records. A backup reads the archive, which reports its locks as the time of its completeness. A
// bucket's feed gets a notice when the transaction commits.
void ReadQueue::AddStreamKeys(const data::v1::ReadChanges& read, LockedRead& locked) const {
  const PartitionState& state = context_.state;
  const auto table = state.tables().find(read.table());
  if (table == state.tables().end() || table->second->schema.stream.id != read.stream() ||
      !table->second->schema.stream.enabled() ||
      (read.shard() != 0 && read.shard() != state.group()) || read.period().through() != 0 ||
      read.has_prefix()) {
    return;
  }
  locked.keys.push_back(model::TableRange(read.table(), model::TokenRange()));
  const auto last = state.streams().find(read.stream());
  locked.gives_up = read.start() == data::v1::ReadChanges::START_LATEST ||
                    (last != state.streams().end() && read.sequence() <= last->second);
}

// The transaction of such a lock may have committed, and a client may have seen its other items. A
// lock that is taken later belongs to a transaction that commits after the read began.
bool ReadQueue::WaitForLocks(WaitingRequest& read) {
  data::v1::Request& request = read.pending.request;
  if (read.locked_out.has_value() || IsEventual(request) || MUTANT("reads-ignore-locks"))
    return false;
  LockedRead locked{.through = context_.state.applied_index()};
  data::v1::Response error;
  if (request.has_read_changes()) {
    AddStreamKeys(request.read_changes(), locked);
  } else if (request.has_transact_get()) {
    for (const std::string& key : Plan(request).keys) locked.keys.push_back({key, key + '\0'});
  } else if (const auto table = context_.state.FindTable(request, /*is_current=*/true, &error)) {
    const data::v1::Prefix& prefix = request.query().prefix();
    if (prefix.purpose() != data::v1::Prefix::PURPOSE_READ) return false;
    if (request.query().has_prefix()) {
      locked.prefix = model::KeyPrefix::Of(table->schema, prefix.text());
    } else {
      locked.keys.push_back(ItemKeysOfRead(request, *table, *context_.state.stored().range));
    }
  }
  if (!IsLocked(locked)) return false;
  RARE_BRANCH("transaction: a read waits for a lock");
  read.locked_out = context_.Now();
  const Duration limit = locked.gives_up ? kStreamLockWait : Duration::max();
  context_.waiters.Wait(
      WaitReason::kReadLock, "",
      {std::move(read), limit, [this, locks = std::move(locked)] { return IsLocked(locks); }});
  return true;
}

bool ReadQueue::Reserve(WaitingRequest& read) {
  data::v1::Request& request = read.pending.request;
  data::v1::Request& first = *request.mutable_transact_get()->mutable_gets(0);
  const data::v1::Reserving step = first.reserving();
  KeyReservations* const reservations = reservations_();
  if (step == data::v1::RESERVING_NONE || reservations == nullptr) return false;
  first.clear_reserving();  // the read comes here again after each wait
  TransactionPlan plan = Plan(request);
  const auto is_redis = [](const auto& table) {
    return model::IsReservedTable(table->schema.name);
  };
  // The caller needs the right to update a bucket's key that it reserves.
  const bool is_update =
      plan.tables.size() == 1 && context_.state.has_prefixes() && !plan.refusal.has_value() &&
      !is_redis(plan.tables.front()) &&
      model::BucketKindOf(plan.tables.front()->schema.key) != model::BucketKind::kNone;
  if (plan.refusal.has_value() || !(is_update || std::ranges::all_of(plan.tables, is_redis)))
    return false;
  const KeyReservations::Age age = KeyReservations::AgeOf(first.priority());
  if (step == data::v1::RESERVING_RELEASE) {
    reservations->Release(age);
    Executor::Current()->Post([self = self_] {
      if (*self != nullptr) (*self)->ReleaseReserving();
    });
    return false;
  }
  reservations->Renew(age);
  if (step != data::v1::RESERVING_TAKE || reservations->Take(age, plan.keys, is_update))
    return false;
  const auto is_blocked = [this, age, is_update, keys = std::move(plan.keys)] {
    KeyReservations* const current = reservations_();
    return current != nullptr && !current->Take(age, keys, is_update);
  };
  const Duration limit = reservations->WaitLeft(read.pending);
  const std::string order = absl::StrCat(
      absl::Hex(static_cast<uint64_t>(age.first) ^ uint64_t{1} << 63, absl::kZeroPad16),
      absl::Hex(age.second, absl::kZeroPad16));
  context_.waiters.Wait(WaitReason::kReadReservation, order, {std::move(read), limit, is_blocked});
  return true;
}

void ReadQueue::ReleaseReserving() {
  for (BlockedRequest& ended : context_.waiters.Expire(WaitReason::kReadReservation)) {
    ended.has_given_up ? Refuse(ended.request, TransactionConflict())
                       : Submit(std::move(ended.request));
  }
}

void ReadQueue::ReleaseLocked() {
  ReleaseReserving();
  for (BlockedRequest& ended : context_.waiters.Expire(WaitReason::kReadLock))
    Submit(std::move(ended.request));
}

absl::StatusOr<data::v1::Response> ReadQueue::Serve(data::v1::Request& request) {
  const PartitionState& state = context_.state;
  if (state.seal().has_value()) return PartitionHasSplit();
  if (request.has_read_changes()) return ReadStream(request.read_changes(), context_.state);
  if (request.has_transact_get()) {
    const TransactionPlan plan = Plan(request);
    if (plan.refusal.has_value()) return *plan.refusal;
    return ServeTransaction(request, plan);
  }
  data::v1::Response error;
  // A linearizable read is answered once this replica is known to have all that came before it.
  const auto table = state.FindTable(request, /*is_current=*/!IsEventual(request), &error);
  if (table == nullptr) return error;
  if (IsIndexOutdated(request, *table)) return WrongSchema(request, *table);
  if (request.scan().counts_redis_keys()) return ReadRedisUsage(request.scan(), *table, context_);
  if (request.scan().has_stamped())
    return ScanStamped(request.scan(), *table, *state.stored().range, state.store());
  CapacityLimits* const capacity = context_.CapacityOf(request);
  if (capacity == nullptr) return ServeFromTable(request, *table);
  const auto index =
      model::IndexCodec::Find(table->schema, request.has_query() ? request.query().index_name()
                                                                 : request.scan().index_name());
  const uint64_t id =
      index.has_value() && index->is_global() ? index->schema().id : table->record.id;
  if (auto refusal = capacity->CheckRead(id, &table->schema)) return *std::move(refusal);
  ASSIGN_OR_RETURN(data::v1::Response response, ServeFromTable(request, *table));
  capacity->ChargeRead(id, response.item().size() + PageBytes(response.page()),
                       IsEventual(request) ? 0.5 : 1);
  return response;
}

absl::StatusOr<data::v1::Response> ReadQueue::ServeFromTable(const data::v1::Request& request,
                                                             const TableInfo& table) {
  PartitionState& state = context_.state;
  const PrefixSources prefixes = state.prefix_sources();
  ASSIGN_OR_RETURN(data::v1::Response response,
                   Read(request, table, *state.stored().range, state.store(), &prefixes));
  if (!response.has_page()) return response;
  data::v1::Page& page = *response.mutable_page();
  // A lock that was taken after the read arrived has not delayed it.
  if (request.query().has_prefix() && !state.transactions().locks().empty() &&
      state.transactions().IsPartlyCommitted(
          model::KeyPrefix::Of(table.schema, request.query().prefix().text())))
    page.set_more_changes(true);
  if (request.has_scan() && request.validated_later())
    page.mutable_position()->set_series(StampOfScan(page, table, state));
  return response;
}

// The second round of a read across partitions only compares versions, and is free.
absl::StatusOr<data::v1::Response> ReadQueue::ServeTransaction(const data::v1::Request& request,
                                                               const TransactionPlan& plan) {
  const bool compares = request.transact_get().gets(0).has_unchanged();
  CapacityLimits* const capacity = compares ? nullptr : context_.CapacityOf(request);
  for (size_t i = 0; capacity != nullptr && i < plan.tables.size(); ++i) {
    const bool is_admitted = request.transact_get().gets(static_cast<int>(i)).is_admitted();
    const TableInfo& table = *plan.tables[i];
    if (auto refusal = capacity->CheckRead(table.record.id, &table.schema, is_admitted))
      return *std::move(refusal);
  }
  ASSIGN_OR_RETURN(
      data::v1::Response response,
      ReadTransaction(request, plan, context_.state.transactions(), context_.state.store()));
  for (int i = 0; capacity != nullptr && i < response.results_size(); ++i) {
    capacity->ChargeRead(plan.tables[i]->record.id, response.results(i).item_bytes(), 2);
  }
  return response;
}

// Like a read of a global index, a search does not wait for the locks of transactions.
void ReadQueue::StartSearch(WaitingRequest& read) {
  AdmittedRequests& requests = context_.requests;
  const data::v1::Request& request = read.pending.request;
  if (context_.state.seal().has_value()) return requests.AnswerWaiting(read, PartitionHasSplit());
  data::v1::Response error;
  const auto table = context_.state.FindTable(request, /*is_current=*/true, &error);
  if (table == nullptr) return requests.AnswerWaiting(read, std::move(error));
  if (IsIndexOutdated(request, *table))
    return requests.AnswerWaiting(read, WrongSchema(request, *table));
  read.Enter(RequestStages::kRead, context_.Now());
  searches_.Start(std::move(read), *table);
}

void ReadQueue::Submit(WaitingRequest read) {
  const uint64_t table = QueuedTableOf(read.pending.request, context_.place.registry);
  queue_->Submit(*this, table, context_.group, std::move(read));
}

uint64_t ReadQueue::Evaluate(WaitingRequest& read) {
  const Instant now = context_.Now();
  if (DeadlineOf(read.pending).HasPassed(now)) {
    Refuse(read, PastItsTime());
  } else if (context_.state.store().damage().is_outvoted()) {
    Refuse(read, StorageDamaged());
  } else if (read.pending.request.has_search()) {
    StartSearch(read);
  } else {
    return AnswerRead(read, now);
  }
  return 0;
}

uint64_t ReadQueue::AnswerRead(WaitingRequest& read, const Instant& now) {
  if (!read.pending.request.transact_get().gets().empty() && Reserve(read)) return 0;
  if (!context_.state.transactions().locks().empty() && WaitForLocks(read)) return 0;
  read.Enter(RequestStages::kRead, now);
  absl::StatusOr<data::v1::Response> response = Serve(read.pending.request);
  if (!response.ok()) {
    context_.state.store().MarkDamaged(response.status());
    Refuse(read, StorageDamaged());
    return 0;
  }
  if (read.pending.request.wants_time()) {
    response->set_time_us(context_.EarliestMicros());
    response->set_latest_time_us(context_.LatestMicros());
  }
  if (response->has_changes()) response->mutable_changes()->set_clock_us(context_.LatestMicros());
  const bool has_many = response->has_changes() || response->results_size() > 0;
  const uint64_t bytes =
      has_many ? response->ByteSizeLong() : response->item().size() + PageBytes(response->page());
  if (response->has_page()) usage_.CountPage(read.pending.request, bytes);
  context_.requests.AnswerWaiting(read, *std::move(response));
  return bytes;
}

void ReadQueue::ReleaseReads() {
  while (!reads_.empty() && reads_.begin()->first <= context_.state.applied_index())
    Submit(std::move(reads_.extract(reads_.begin()).mapped()));
}

}  // namespace ringleader
