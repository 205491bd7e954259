// The unary methods on buckets.
#include <algorithm>
#include <map>
#include <utility>
#include <vector>

#include "absl/strings/str_cat.h"
#include "client/calls/client_request.h"
#include "client/key_value/bucket_calls.h"
#include "client/key_value/bucket_items.h"
#include "client/key_value/key_keeper.h"
#include "client/key_value/prefixes/prefix_pages.h"
#include "gateway/key_value/methods.h"
#include "gateway/workers/buffer_limits.h"

namespace ringleader::gateway {
namespace {

using key_value::SetValue;
using std::chrono::milliseconds;

// Runs `method` with the request's bucket, and keeps the request until then.
template <typename Request, typename Method>
void InBucketOf(const CallPointer& call, Request request, Method method) {
  const std::string name = request.bucket();
  call->OpenBucket(name, [given = std::move(request), method](const OpenedTable& bucket) mutable {
    method(bucket, given);
  });
}

void ReadValue(const OpenedTable& bucket, const std::string& key,
               absl::AnyInvocable<void(BucketHandle::Found)> done) {
  bucket.Execute(
      client::GetRequest(bucket.name(), key_value::BucketItem(bucket, key), {}),
      [bucket, key, reply = std::move(done)](const data::v1::Response& response) mutable {
        auto found = key_value::EntryOfRead(bucket, key, client::ReadResultOf(response));
        if (found.has_value()) return reply(*std::move(found));
        key_value::GetKeyAtNode(bucket, key).OnReady(std::move(reply));
      });
}

// BatchRead collects the values of a BatchGet. Each may be large, so it counts them as they arrive,
// and asks for no more once the call has failed.
class BatchRead : public std::enable_shared_from_this<BatchRead> {
 public:
  BatchRead(CallPointer call, OpenedTable bucket, kv::v1::BatchGetRequest request)
      : call_(std::move(call)), bucket_(std::move(bucket)), request_(std::move(request)) {
    for (int i = 0; i < request_.keys_size(); ++i) response_.add_values();
  }

  // A read from the cache completes at once, so this function can be entered again.
  void SendMore() {
    if (std::exchange(is_sending_, true)) return;
    while (next_ < request_.keys_size() && open_ < open_max_ && !call_->has_ended()) {
      ++open_;
      const int place = next_++;
      ReadValue(bucket_, request_.keys(place),
                std::bind_front(&BatchRead::Take, shared_from_this(), place));
    }
    is_sending_ = false;
    if (open_ == 0) call_->Reply(response_);
    if (call_->has_ended()) response_ = kv::v1::BatchGetResponse();
  }

 private:
  bool Hold(uint64_t bytes) const {
    GatewayCall& call = call_->gateway_call();
    return call.Hold(bytes) || (call_->shard().listed()->Clear() && call.Hold(bytes));
  }

  void Take(int place, BucketHandle::Found found) {
    --open_;
    if (call_->has_ended()) return;
    if (!found.ok()) {
      call_->Finish(found.status());
    } else if (found->has_value() && !Hold((*found)->value.size())) {
      call_->Finish(absl::ResourceExhaustedError(
          "The server has no memory for these values now. Try again, or read fewer keys."));
    } else {
      SetValue(*std::move(found), *response_.mutable_values(place));
    }
    SendMore();
  }

  // A value counts only once it has arrived.
  const int open_max_ = static_cast<int>(BufferLimit(50, 6));
  const CallPointer call_;
  const OpenedTable bucket_;
  const kv::v1::BatchGetRequest request_;
  kv::v1::BatchGetResponse response_;
  int next_ = 0;
  int open_ = 0;
  bool is_sending_ = false;
};

// A definite error says that nothing was written, so every write must have it.
absl::Status OutcomeOfBatch(const std::vector<absl::Status>& results) {
  const auto failed = std::ranges::find_if_not(results, &absl::Status::ok);
  if (failed == results.end()) return absl::OkStatus();
  const auto is_alike = [&](const absl::Status& each) { return KindOf(each) == KindOf(*failed); };
  if (std::ranges::all_of(results, is_alike)) return *failed;
  return absl::UnknownError(absl::StrCat("only some writes were applied: ", failed->message()));
}

// Nothing is sent unless all writes are valid.
void WriteBatch(const CallPointer& call, const OpenedTable& bucket,
                const kv::v1::BatchWriteRequest& request) {
  std::map<absl::string_view, const kv::v1::Write*> last;
  absl::Status valid;
  for (const kv::v1::Write& write : request.writes()) {
    valid.Update(key_value::CheckBucketKey(bucket, write.key()));
    valid.Update(key_value::CheckBucketValue(write.value(), milliseconds(write.ttl_ms())));
    valid.Update(key_value::CheckExpires(bucket, milliseconds(write.ttl_ms())));
    if (write.has_increment() || !write.bucket().empty())
      valid.Update(
          key_value::InvalidForBucket("only Commit takes `increment` and `bucket` in a write"));
    last[write.key()] = &write;
  }
  if (!valid.ok()) return call->Finish(key_value::InBucket(bucket, valid));
  std::vector<Future<absl::Status>> writes;
  writes.reserve(last.size());
  for (const auto& [key, write] : last) {
    writes.push_back(write->remove() ? key_value::DeleteKey(bucket, key)
                                     : key_value::PutKey(bucket, key, write->value(),
                                                         {.ttl = milliseconds(write->ttl_ms())}));
  }
  WhenAll(std::move(writes)).Then(&OutcomeOfBatch).OnReady(call->Finisher());
}

}  // namespace

absl::Status CheckBatchSize(int keys) {
  if (keys <= static_cast<int>(key_value::kTransactionKeysMax)) return absl::OkStatus();
  return absl::InvalidArgumentError(
      absl::StrCat("the call has ", keys, " keys; the limit is ", key_value::kTransactionKeysMax));
}

void Serve(const CallPointer& call, kv::v1::OpenBucketRequest request) {
  call->OpenTable(request.bucket(), key_value::BucketShape({request.ordered(), request.history()}),
                  !request.must_exist(), [call](const OpenedTable& bucket) {
                    const client::MapTable* const table =
                        call->runtime().router().map().FindTable(bucket.name());
                    kv::v1::OpenBucketResponse response;
                    response.set_ordered(bucket.is_ordered());
                    response.set_history(table != nullptr &&
                                         table->schema.stream.view == StreamView::kNewAndOldImages);
                    call->Reply(response);
                  });
}

void Serve(const CallPointer& call, kv::v1::GetRequest request) {
  InBucketOf(call, std::move(request), [call](const OpenedTable& bucket, const auto& get) {
    ReadValue(bucket, get.key(), [call](BucketHandle::Found found) {
      if (!found.ok()) return call->Finish(found.status());
      kv::v1::Value value;
      SetValue(*std::move(found), value);
      call->Reply(value);
    });
  });
}

void Serve(const CallPointer& call, kv::v1::BatchGetRequest request) {
  if (const absl::Status valid = CheckBatchSize(request.keys_size()); !valid.ok())
    return call->Finish(valid);
  InBucketOf(call, std::move(request), [call](const OpenedTable& bucket, const auto& get) {
    std::make_shared<BatchRead>(call, bucket, get)->SendMore();
  });
}

void Serve(const CallPointer& call, kv::v1::PageRequest request) {
  InBucketOf(call, std::move(request), [call](const OpenedTable& bucket, const auto& asked) {
    BucketPageOptions options{.after = asked.after(), .reverse = asked.reverse()};
    if (asked.limit() != 0) options.limit = asked.limit();
    key_value::ReadBucketPage(bucket, asked.prefix(), options)
        .OnReady([call](absl::StatusOr<BucketPage> page) {
          if (!page.ok()) return call->Finish(page.status());
          kv::v1::PageResponse response;
          for (auto& [key, entry] : page->entries) {
            kv::v1::Entry& added = *response.add_entries();
            added.set_key(std::move(key));
            key_value::SetEntry(std::move(entry), added);
          }
          response.set_next(page->next);
          call->Reply(response);
        });
  });
}

void Serve(const CallPointer& call, kv::v1::PutRequest request) {
  call->NameBy(request);
  InBucketOf(call, std::move(request), [call](const OpenedTable& bucket, const auto& put) {
    BucketPutOptions options{.ttl = milliseconds(put.ttl_ms()), .if_absent = put.if_absent()};
    if (put.has_if_version()) options.if_version = ReadVersion::FromNumber(put.if_version());
    key_value::PutKey(bucket, put.key(), put.value(), options).OnReady(call->Finisher());
  });
}

void Serve(const CallPointer& call, kv::v1::DeleteRequest request) {
  call->NameBy(request);
  InBucketOf(call, std::move(request), [call](const OpenedTable& bucket, const auto& remove) {
    if (remove.has_if_owner())
      return key_value::DeleteKeptKey(bucket, remove.key(), remove.if_owner(), {},
                                      call->Finisher());
    std::optional<ReadVersion> version;
    if (remove.has_if_version()) version = ReadVersion::FromNumber(remove.if_version());
    key_value::DeleteKey(bucket, remove.key(), version).OnReady(call->Finisher());
  });
}

void Serve(const CallPointer& call, kv::v1::IncrementRequest request) {
  call->NameBy(request);
  InBucketOf(call, std::move(request), [call](const OpenedTable& bucket, const auto& add) {
    key_value::IncrementKey(bucket, add.key(), add.has_by() ? add.by() : 1,
                            milliseconds(add.ttl_ms()))
        .OnReady([call](const absl::StatusOr<BucketCounter>& sum) {
          if (!sum.ok()) return call->Finish(sum.status());
          kv::v1::IncrementResponse response;
          response.set_value(sum->value);
          response.set_expires_at_ms(key_value::MillisOfExpiry(sum->expires_at));
          call->Reply(response);
        });
  });
}

void Serve(const CallPointer& call, kv::v1::TouchRequest request) {
  call->NameBy(request);
  InBucketOf(call, std::move(request), [call](const OpenedTable& bucket, const auto& touch) {
    key_value::TouchKey(bucket, touch.key(), milliseconds(touch.ttl_ms()))
        .OnReady(call->Finisher());
  });
}

void Serve(const CallPointer& call, kv::v1::UpdateRequest request) {
  if (!request.has_value() && !request.remove() && !request.give_up())
    return call->Finish(
        absl::InvalidArgumentError("an update needs `value`, `remove` or `give_up`"));
  call->NameBy(request);
  InBucketOf(call, std::move(request), [call](const OpenedTable& bucket, auto& update) {
    key_value::UpdateStep step{.version = ReadVersion::FromNumber(update.if_version()),
                               .gives_up = update.give_up(),
                               .ttl = milliseconds(update.ttl_ms()),
                               .ticket = update.ticket()};
    if (update.has_value()) step.value = std::move(*update.mutable_value());
    key_value::TryUpdate(bucket, update.key(), std::move(step))
        .OnReady([call](absl::StatusOr<key_value::UpdateOutcome> outcome) {
          if (!outcome.ok()) return call->Finish(outcome.status());
          kv::v1::UpdateResponse response;
          response.set_applied(outcome->is_applied);
          if (!outcome->is_applied)
            SetValue(std::move(outcome->current), *response.mutable_current());
          response.set_ticket(outcome->ticket);
          call->Reply(response);
        });
  });
}

void Serve(const CallPointer& call, kv::v1::BatchWriteRequest request) {
  if (const absl::Status valid = CheckBatchSize(request.writes_size()); !valid.ok())
    return call->Finish(valid);
  call->NameBy(request, /*is_batch=*/true);
  InBucketOf(call, std::move(request), std::bind_front(&WriteBatch, call));
}

void Serve(const CallPointer& call, kv::v1::DeletePrefixRequest request) {
  InBucketOf(call, std::move(request), [call](const OpenedTable& bucket, const auto& remove) {
    key_value::DeletePrefix(bucket, remove.prefix())
        .OnReady([call](const absl::StatusOr<uint64_t>& keys) {
          if (!keys.ok()) return call->Finish(keys.status());
          kv::v1::DeletePrefixResponse response;
          response.set_deleted(*keys);
          call->Reply(response);
        });
  });
}

void Serve(const CallPointer& call, kv::v1::KeepRequest request) {
  if (request.owner() == 0)
    return call->Finish(absl::InvalidArgumentError("`owner` must be a random number other than 0"));
  call->NameBy(request);
  InBucketOf(call, std::move(request), [call](const OpenedTable& bucket, const auto& keep) {
    const milliseconds term =
        keep.term_ms() == 0 ? KeepOptions().term : milliseconds(keep.term_ms());
    key_value::PutKeptKey(bucket, {keep.key(), keep.value(), keep.owner(), term}, keep.is_renewal(),
                          call->Finisher());
  });
}

}  // namespace ringleader::gateway
