#include "gateway/dynamodb/operations/items/batch.h"

#include <algorithm>

#include "common/base/status.h"
#include "dynamodb/errors.h"
#include "dynamodb/request/arn.h"
#include "model/item_codec.h"

namespace ringleader::dynamodb {
namespace {

// Bounds the items that are fetched beyond a full response.
constexpr size_t kInFlightMax = 34;

}  // namespace

absl::Status Batch::Add(Entry entry, const model::Item& key) {
  entry.request.set_table_name(TableNameOf(tables()[entry.table].name));
  if (!keys_.emplace(entry.request.table_name(), model::EncodeItem(key)).second) {
    return ValidationError("Provided list of item keys contains duplicates");
  }
  call_->sdk.NameInBatch(entry.request, entries_.size());
  entries_.push_back(std::move(entry));
  return absl::OkStatus();
}

std::vector<const Field*> Batch::Unprocessed(size_t table) const {
  std::vector<const Field*> left;
  for (const Entry& entry : entries_) {
    if (entry.table == table && !entry.is_processed) left.push_back(entry.given);
  }
  return left;
}

void Batch::FindTables(size_t table) {
  if (table == tables().size()) {
    for (Entry& entry : entries_) {
      const absl::Status allowed = call_->backend.Authorize(entry.request);
      if (!allowed.ok()) return call_->reply(allowed);
    }
    return SendMore();
  }
  call_->backend.FindTable(
      TableNameOf(tables()[table].name), "",
      [self = shared_from_this(), table](const absl::StatusOr<const client::MapTable*>& found) {
        const absl::Status status = found.ok() ? self->AddEntries(table, **found) : found.status();
        if (!status.ok()) return self->call_->reply(status);
        self->FindTables(table + 1);
      });
}

// A read from the cache completes inside the backend, so this function can be entered again.
void Batch::SendMore() {
  if (std::exchange(is_sending_, true)) return;
  while (next_ < entries_.size() && in_flight_ < kInFlightMax && failure_.ok() && !IsFull()) {
    Entry& entry = entries_[next_++];
    ++in_flight_;
    auto done = [self = shared_from_this(),
                 &entry](const absl::StatusOr<data::v1::Response>& response) {
      self->Received(entry, response);
    };
    const bool is_consistent =
        entry.request.has_get() && tables()[entry.table]["ConsistentRead"].flag;
    entry.request.set_is_patient(true);
    call_->backend.RunAuthorized(std::move(entry.request), is_consistent, done);
  }
  is_sending_ = false;
  // A full batch does not keep its items while it waits for others, which it could not return.
  if (in_flight_ != 0 && !IsFull()) return;
  has_replied_ = true;
  call_->reply(Body());
}

void Batch::Received(Entry& entry, const absl::StatusOr<data::v1::Response>& response) {
  if (has_replied_) return;
  --in_flight_;
  const ErrorType error = TypeOf(response.status());
  call_->NoteOutcome(tables()[entry.table].name, error);
  const bool is_refused =
      error == ErrorType::kThrottling || error == ErrorType::kProvisionedThroughputExceeded ||
      error == ErrorType::kServiceUnavailable || error == ErrorType::kTransactionConflict;
  if (is_refused && !call_->sdk.LeavesOpen(response.status())) {
    refusal_.Update(response.status());
  } else {
    failure_.Update(response.ok() ? Take(entry, *response) : response.status());
  }
  SendMore();
}

absl::StatusOr<std::string> Batch::Body() {
  RETURN_IF_ERROR(failure_);
  if (std::none_of(entries_.begin(), entries_.end(),
                   [](const Entry& entry) { return entry.is_processed; })) {
    RETURN_IF_ERROR(refusal_);
  }
  JsonWriter json;
  WriteResults(json);
  if (WantsCapacity(request())) {
    json.Array("ConsumedCapacity");
    for (size_t table = 0; table < tables().size(); ++table) {
      capacities_[table].Write(request(), tables()[table].name, json.Object());
      json.End();
    }
  }
  return json.Finish();
}

}  // namespace ringleader::dynamodb
