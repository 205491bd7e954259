#include "gateway/key_value/call_stream.h"

#include <algorithm>
#include <utility>

#include "client/serving/parse_request.h"

namespace ringleader::gateway {
namespace {

constexpr int kMessageCallsMax = 256;
// One call of the largest size may follow small ones.
constexpr size_t kCallsMessageBytesMax = kKeyValueRequestBytesMax + (1 << 20);
// A batch may exceed its flow's window, and so must be a small part of it.
constexpr size_t kBatchCallsMax = 64;
// One worker makes larger frames for the nodes, and frees what it has allocated. A stream with more
// open calls than this uses the other workers too.
constexpr size_t kOneWorkerCallsMax = 512;
// The numbers of the calls must not wrap around.
constexpr uint32_t kStreamCallsMax = uint32_t{1} << 31;
// A client that keeps to its window stays below this.
constexpr uint64_t kHeldReadsBytesMax = 24 << 20;
constexpr uint64_t kHeldReadOverheadBytes = 1 << 10;

uint64_t HeldBytesOf(const ServedCall::Batch& batch) {
  return batch.arrival.body_bytes + batch.calls.size() * kHeldReadOverheadBytes;
}

}  // namespace

CallStream::CallStream(KeyValueService& service, const IncomingCall& incoming)
    : service_(service),
      home_(service.NextShard(kBatchCallsMax)),
      stream_(incoming.call),
      guard_(access::CallGuard::For(service.parts().authorizer, incoming)),
      timeout_(incoming.timeout),
      formation_(service.shard(0).path().formation()),
      results_(std::make_shared<StreamResults>(service, incoming)),
      held_bytes_(service.parts().calls->budget(), flow::ByteBudget::Use::kWork) {}

// Earlier messages may have been applied, so an error of the stream promises nothing.
void CallStream::OnMessage(std::string message) {
  const absl::Status taken = Take(message);
  if (taken.ok()) return StartHeldReads();
  stream_->Finish(calls_ == 0 ? taken : absl::UnavailableError(taken.message()));
  calls_ = kStreamCallsMax;
}

absl::Status CallStream::Take(const std::string& message) {
  if (calls_ >= kStreamCallsMax) return absl::UnavailableError("Open a new stream.");
  if (service_.shard(0).path().formation() != formation_)
    return absl::UnavailableError("The server has joined another cluster.");
  if (message.size() > kCallsMessageBytesMax)
    return absl::InvalidArgumentError("the request exceeds 5 MiB");
  kv::v1::CallsRequest request;
  const bool has_few_fields = HasFewFields(message);
  if (has_few_fields && !serving::ParseRequest(message, &request))
    return absl::InvalidArgumentError("the request cannot be parsed");
  if (!has_few_fields || std::max(request.calls_size(), request.cancel_size()) > kMessageCallsMax)
    return absl::InvalidArgumentError("a message takes up to 256 calls and 256 cancellations");

  KeyValueShard& shard =
      results_->open_calls() < kOneWorkerCallsMax ? home_ : service_.NextShard(kBatchCallsMax);
  const size_t reads_max = std::clamp<size_t>(results_->RoomForReads() / 4, 1, kBatchCallsMax);
  std::vector<Group> groups;
  for (const kv::v1::SharedCall& call : request.calls()) {
    const uint32_t index = calls_++;
    if (const absl::Status added = Add(call, index, shard, reads_max, groups); !added.ok()) {
      service_.parts().state->metrics.Record(ServedCall::kWrite, static_cast<size_t>(added.code()),
                                             {});
      results_->Refuse(index, added);
    }
  }
  if (request.wants_report()) results_->ReportAt(calls_);
  for (Group& group : groups) {
    if (group.reads.empty() || (held_reads_.empty() && results_->RoomForReads() != 0)) {
      Start(std::move(group));
      continue;
    }
    held_bytes_.Set(held_bytes_.bytes() + HeldBytesOf(group.batch));
    group.arrived = service_.parts().clock.Now();
    held_reads_.push_back(std::move(group));
  }
  for (const uint32_t index : request.cancel()) results_->Cancel(index);
  return absl::OkStatus();
}

absl::Status CallStream::Add(const kv::v1::SharedCall& call, uint32_t index, KeyValueShard& shard,
                             size_t reads_max, std::vector<Group>& groups) {
  using enum KeyValueMethod::Sharing;
  const KeyValueMethod* const method = KeyValueMethod::Find(call.method());
  if (method == nullptr || method->sharing == kNever)
    return absl::InvalidArgumentError("a stream of calls does not take this method; see kv.proto");
  const bool is_read = method->kind == ServedCall::kRead;
  if (is_read && !held_reads_.empty() &&
      (held_bytes_.bytes() > kHeldReadsBytesMax || service_.parts().calls->budget()->IsFull()))
    return absl::ResourceExhaustedError("Too many answers wait to be read.");
  ASSIGN_OR_RETURN(ParsedCall parsed, method->Parse(call.request()));

  const size_t calls_max = method->sharing == kSingle ? 1 : is_read ? reads_max : kBatchCallsMax;
  auto group = std::find_if(groups.rbegin(), groups.rend(), [&](const Group& each) {
    return each.method == method && each.batch.arrival.table == parsed.table;
  });
  if (group == groups.rend() || group->batch.calls.size() == calls_max) {
    groups.push_back({method, {.arrival = method->ArrivalOf(std::move(parsed.table))}});
    group = groups.rbegin();
  }
  Duration timeout = std::chrono::milliseconds(call.timeout_ms());
  if (timeout_ != Duration(0) && (timeout == Duration(0) || timeout > timeout_)) timeout = timeout_;
  KeyValueShard& chosen = parsed.subject.has_value() ? service_.shard(*parsed.subject) : shard;
  group->batch.calls.emplace_back(results_->Open(index, method->kind, timeout, chosen),
                                  std::move(parsed.serve));
  group->batch.arrival.body_bytes += call.request().size();
  if (is_read) group->reads.push_back(index);
  return absl::OkStatus();
}

void CallStream::Start(Group group) {
  if (!group.reads.empty()) results_->CountReads(group.reads);
  const auto calls = static_cast<uint32_t>(group.batch.calls.size());
  ServedCall::Begin(std::move(group.batch), guard_,
                    [results = results_, calls] { results->NoteStarted(calls); });
}

void CallStream::StartHeldReads() {
  for (; !held_reads_.empty() && results_->RoomForReads() != 0; held_reads_.pop_front()) {
    Group& next = held_reads_.front();
    held_bytes_.Set(held_bytes_.bytes() - HeldBytesOf(next.batch));
    next.batch.arrival.socket_wait = HolderElapsed(next.arrived, service_.parts().clock.Now());
    Start(std::move(next));
  }
  if (!held_reads_.empty()) results_->AwaitRoom();
}

void CallStream::OnSendIdle() {
  results_->NoteSendIdle();
  StartHeldReads();
}

void CallStream::OnEnd(const absl::Status& /*status*/) { results_->NoteEnd(); }

}  // namespace ringleader::gateway
