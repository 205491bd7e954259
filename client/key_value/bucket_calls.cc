#include "client/key_value/bucket_calls.h"

#include <string>
#include <utility>

#include "client/calls/client_request.h"
#include "client/key_value/bucket_format.h"
#include "client/key_value/bucket_items.h"
#include "client/key_value/bucket_lifetimes.h"
#include "client/table/error_hints.h"

namespace ringleader::key_value {
namespace {

WriteOptions OptionsOfWrite(std::optional<ReadVersion> version, const Clock& clock) {
  return version.has_value() ? RequireVersion(*version, clock) : WriteOptions();
}

Future<absl::Status> WriteKey(const OpenedTable& bucket, absl::string_view key,
                              std::optional<ReadVersion> version, data::v1::Request request) {
  return Future<absl::Status>::Start([&](auto done) {
    bucket.Execute(std::move(request),
                   [bucket, name = std::string(key), version,
                    reply = std::move(done)](const data::v1::Response& response) {
                     absl::Status status = client::WriteResultOf(response).status();
                     if (KindOf(status) == ErrorKind::kConditionFailed)
                       status = client::WithErrorMessage(status, FailedCondition(name, version));
                     reply(ForKey(bucket, name, status));
                   });
  });
}

BucketHandle::Found JudgedEntry(const OpenedTable& bucket, absl::string_view key,
                                absl::StatusOr<ReadResult>& read, Lifetimes& lifetimes) {
  if (!read.ok()) return ForKey(bucket, key, read.status());
  if (!read->found || !lifetimes.IsLive(read->item)) return std::optional<BucketEntry>();
  return std::optional(TakeBucketEntry(read->item, read->version(), bucket.runtime().clock()));
}

}  // namespace

std::optional<BucketHandle::Found> EntryOfRead(const OpenedTable& bucket, absl::string_view key,
                                               absl::StatusOr<ReadResult> read) {
  Lifetimes lifetimes(bucket.runtime().clock());
  std::optional<BucketHandle::Found> found(std::in_place,
                                           JudgedEntry(bucket, key, read, lifetimes));
  if (lifetimes.is_in_doubt()) found.reset();
  return found;
}

Future<BucketHandle::Found> GetKeyAtNode(const OpenedTable& bucket, absl::string_view key) {
  return Future<BucketHandle::Found>::Start([&](auto done) {
    ReadWithTime(bucket, client::GetRequest(bucket.name(), BucketItem(bucket, key), {}),
                 [bucket, name = std::string(key), reply = std::move(done)](
                     const data::v1::Response& response, Lifetimes& lifetimes) {
                   absl::StatusOr<ReadResult> read = client::ReadResultOf(response);
                   reply(JudgedEntry(bucket, name, read, lifetimes));
                 });
  });
}

Future<absl::Status> PutKey(const OpenedTable& bucket, absl::string_view key,
                            absl::string_view value, const BucketPutOptions& options) {
  absl::Status valid = CheckBucketValue(value, options.ttl);
  valid.Update(CheckExpires(bucket, options.ttl));
  if (options.if_absent && options.if_version.has_value())
    valid.Update(InvalidForBucket("set either if_absent or if_version"));
  if (!valid.ok()) return Future<absl::Status>::Ready(InBucket(bucket, valid));
  const Clock& clock = bucket.runtime().clock();
  const std::optional<ReadVersion> version = options.if_absent ? ReadVersion() : options.if_version;
  return WriteKey(
      bucket, key, version,
      client::PutRequest(bucket.name(), BucketItem(bucket, key, value, options.ttl, clock),
                         OptionsOfWrite(version, clock)));
}

Future<absl::Status> DeleteKey(const OpenedTable& bucket, absl::string_view key,
                               std::optional<ReadVersion> if_version) {
  return WriteKey(bucket, key, if_version,
                  client::DeleteRequest(bucket.name(), BucketItem(bucket, key),
                                        OptionsOfWrite(if_version, bucket.runtime().clock())));
}

Future<absl::Status> TouchKey(const OpenedTable& bucket, absl::string_view key,
                              std::chrono::milliseconds ttl) {
  absl::Status valid = CheckBucketValue("", ttl);
  valid.Update(CheckExpires(bucket, ttl));
  if (!valid.ok()) return Future<absl::Status>::Ready(InBucket(bucket, valid));
  const Clock& clock = bucket.runtime().clock();
  WriteOptions options = RequirePresence(clock);
  if (ttl.count() > 0) options.values.Set(":end", ExpiryAfter(ttl, clock));
  return WriteKey(
      bucket, key, std::nullopt,
      client::UpdateRequest(bucket.name(), BucketItem(bucket, key),
                            ttl.count() > 0 ? "SET expires = :end" : "REMOVE expires", options));
}

}  // namespace ringleader::key_value
