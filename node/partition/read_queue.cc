#include "node/partition/read_queue.h"

#include <utility>

#include "common/env/executor.h"
#include "common/probes/mutants.h"
#include "model/codec/index_codec.h"
#include "node/execution/evaluate.h"
#include "node/execution/reads.h"

namespace ringleader {
namespace {

// A frame may ask for thousands of pages, and other partitions share the applier.
constexpr uint64_t kReadBytesBeforeRest = 4 << 20;

bool IsEventual(const data::v1::Request& request) {
  data::v1::Consistency consistency = request.get().consistency();
  if (request.has_query()) consistency = request.query().consistency();
  if (request.has_scan()) consistency = request.scan().consistency();
  return consistency == data::v1::CONSISTENCY_EVENTUAL;
}

// The sender's map decides whether an index is active, because a partition's definition may still
// say that it is backfilling. That decision holds only if both mean the same index.
bool IsIndexOutdated(const data::v1::Request& request, const TableInfo& table) {
  const std::string& name =
      request.has_query() ? request.query().index_name() : request.scan().index_name();
  const uint64_t version = request.schema_version();
  if (name.empty() || version == 0 || version == table.record.schema_version) return false;
  const auto index = model::IndexCodec::Find(table.schema, name);
  return version > table.record.schema_version || !index.has_value() || index->schema().backfilling;
}

data::v1::Response ClosedBeforeRead() {
  return ErrorResponse(data::v1::ERROR_UNAVAILABLE, "the replica was closed");
}

}  // namespace

ReadQueue::~ReadQueue() {
  *self_ = nullptr;
  for (auto& [index, read] : reads_) context_.requests.AnswerWaiting(read, ClosedBeforeRead());
}

void ReadQueue::Execute(const ReplicaPointer& replica, bool leads,
                        std::vector<PendingRequest> requests) {
  std::vector<WaitingRequest> linearizable;
  for (PendingRequest& pending : requests) {
    uint64_t bytes = 0;
    if (!context_.requests.Admit(pending, false, &bytes)) {
      RefuseRequest(pending, context_.requests.Throttled("too many requests are waiting"));
      continue;
    }
    WaitingRequest read{std::move(pending), bytes};
    const bool at_once = IsEventual(read.pending.request) || MUTANT("every-read-is-eventual");
    if (!at_once) {
      linearizable.push_back(std::move(read));
    } else if (rests_from_reads_) {
      reads_.emplace(context_.state.applied_index(), std::move(read));  // in the order of arrival
    } else {
      AnswerRead(read);
    }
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
    if (index <= context_.state.applied_index() && !rests_from_reads_) {
      AnswerRead(read);
    } else {
      reads_.emplace(index, std::move(read));
    }
  }
}

void ReadQueue::AnswerRead(WaitingRequest& read) {
  data::v1::Response error;
  // A linearizable read is answered once this replica is known to have all that came before it.
  const bool is_current = !IsEventual(read.pending.request);
  const auto table = context_.state.FindTable(read.pending.request, is_current, &error);
  if (table == nullptr) return context_.requests.AnswerWaiting(read, std::move(error));
  if (IsIndexOutdated(read.pending.request, *table)) {
    return context_.requests.AnswerWaiting(read, WrongSchema(read.pending.request, *table));
  }
  auto response =
      Read(read.pending.request, *table, *context_.state.stored().range, context_.state.store());
  if (!response.ok()) context_.state.store().MarkDamaged(response.status());
  if (response.ok()) read_bytes_ += response->item().size() + PageBytes(response->page());
  if (read_bytes_ >= kReadBytesBeforeRest) RestFromReads();
  context_.requests.AnswerWaiting(read, response.ok() ? *std::move(response) : StorageDamaged());
}

void ReadQueue::ReleaseReads() {
  while (!rests_from_reads_ && !reads_.empty() &&
         reads_.begin()->first <= context_.state.applied_index()) {
    WaitingRequest read = std::move(reads_.begin()->second);
    reads_.erase(reads_.begin());
    if (context_.requests.IsPastItsTime(read.pending)) {
      context_.requests.AnswerWaiting(read, PastItsTime());
    } else {
      AnswerRead(read);
    }
  }
}

void ReadQueue::RestFromReads() {
  read_bytes_ = 0;
  rests_from_reads_ = true;
  Executor::Current()->Post([self = self_] {
    if (*self == nullptr) return;
    (*self)->rests_from_reads_ = false;
    (*self)->ReleaseReads();
  });
}

}  // namespace ringleader
