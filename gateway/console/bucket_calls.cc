#include "gateway/console/bucket_calls.h"

#include <chrono>
#include <memory>
#include <string>
#include <utility>

#include "absl/strings/escaping.h"
#include "absl/strings/str_cat.h"
#include "client/key_value/open_table.h"
#include "client/key_value/prefixes/bucket_prefix.h"
#include "client/key_value/prefixes/prefix_pages.h"
#include "dynamodb/errors.h"
#include "dynamodb/json_writer.h"
#include "google/protobuf/struct.pb.h"
#include "google/protobuf/util/json_util.h"

namespace ringleader::console {
namespace {

constexpr size_t kListBucketBytesMax = 32 << 10;  // two keys, with an escape for each byte

std::string BucketPageJson(const BucketPage& page) {
  dynamodb::JsonWriter json;
  if (!page.next.empty())
    json.Object("LastEvaluatedKey").Object("key").Text("S", page.next).End().End();
  json.Array("Items");
  for (const auto& [key, entry] : page.entries) {
    json.Object().Object("key").Text("S", key).End();
    json.Object("value").Text("B", absl::Base64Escape(entry.value)).End();
    if (entry.expires_at.has_value()) {
      const auto ends =
          std::chrono::ceil<std::chrono::seconds>(entry.expires_at->time_since_epoch());
      json.Object("expires").Text("N", absl::StrCat(ends.count())).End();
    }
    json.End();
  }
  return json.Finish();
}

absl::Status ApiErrorOfBucket(const absl::Status& error) {
  using dynamodb::ErrorType;
  switch (KindOf(error)) {
    case ErrorKind::kValidation:
      return dynamodb::ApiError(ErrorType::kValidation, error.message());
    case ErrorKind::kTableNotFound:
      return dynamodb::ApiError(ErrorType::kResourceNotFound, error.message());
    case ErrorKind::kPermissionDenied:
      return dynamodb::ApiError(ErrorType::kAccessDenied, error.message());
    case ErrorKind::kThrottled:
      return dynamodb::ApiError(ErrorType::kThrottling, error.message());
    default:
      return dynamodb::ApiError(ErrorType::kServiceUnavailable, error.message());
  }
}

// BucketListing is one admitted call. It sends the requests of a page as its caller's own, on the
// shard's executor.
class BucketListing final : public client::BucketSender,
                            public std::enable_shared_from_this<BucketListing> {
 public:
  BucketListing(gateway::KeyValueShard& shard, std::shared_ptr<gateway::GatewayCall> call,
                CallDone done)
      : shard_(shard), call_(std::move(call)), done_(std::move(done)) {}

  void Start(const std::string& prefix, const std::string& after) {
    if (!key_value::RequirePrefixes(shard_.path().router().map(), "pages").ok())
      return End(dynamodb::JsonWriter().Boolean("NeedsScan", true).Finish());
    const auto self = shared_from_this();
    key_value::OpenTableAsync(
        {self, shard_.runtime(), call_->table()}, key_value::BucketShape(), /*may_create=*/false,
        [self, prefix, after](const absl::StatusOr<key_value::OpenedTable>& bucket) {
          if (!bucket.ok()) return self->End(ApiErrorOfBucket(bucket.status()));
          key_value::ReadBucketPage(*bucket, prefix, {.after = after})
              .OnReady([self](const absl::StatusOr<BucketPage>& page) {
                if (page.ok()) return self->End(BucketPageJson(*page));
                self->End(ApiErrorOfBucket(page.status()));
              });
        });
  }

  void End(absl::StatusOr<std::string> json) {
    using enum serving::TableResult;
    const dynamodb::ErrorType type = dynamodb::TypeOf(json.status());
    const auto failure = type == dynamodb::ErrorType::kThrottling ? kThrottled
                         : dynamodb::HttpStatusOf(type) >= 500    ? kServerError
                                                                  : kClientError;
    call_->End(
        {.result = json.ok() ? kOk : failure, .response_bytes = json.ok() ? json->size() : 0});
    done_(std::move(json));
  }

 private:
  void Execute(data::v1::Request request, client::ResponseCallback done) override {
    shard_.Execute(*call_, call_->patience(), std::move(request), std::move(done));
  }
  // It only describes a table, which the key-value service allows to every client too.
  void CallOnTable(absl::string_view method, const std::string& /*table*/, bool /*sets_expiry*/,
                   const google::protobuf::MessageLite& request,
                   Callback<coordinator::v1::TableResponse> done) override {
    gateway::DataPath& path = shard_.path();
    path.admin().Call(method, request, path.router().options().timeout, std::move(done));
  }

  gateway::KeyValueShard& shard_;
  const std::shared_ptr<gateway::GatewayCall> call_;
  CallDone done_;
};

}  // namespace

void RunListBucket(gateway::KeyValueShard& shard, const ConsoleCall& call, CallDone done) {
  google::protobuf::Struct given;
  if (call.body.size() > kListBucketBytesMax ||
      !google::protobuf::util::JsonStringToMessage(call.body, &given).ok())
    return done(dynamodb::ValidationError("The request is not JSON, or its prefix is too long"));
  auto& fields = *given.mutable_fields();
  gateway::GatewayCall::Terms terms{
      .protocol = "console",
      .arrival = {.operation = kListBucket,
                  .table = fields["TableName"].string_value(),
                  .body_bytes = call.body.size(),
                  .has_pages = true},
      .identity = {.caller = call.caller, .authorizer = call.authorizer},
      .is_read = true};
  terms.arrival.has_left = call.has_left;
  auto handler = [&shard, prefix = fields["Prefix"].string_value(),
                  after = fields["After"].string_value(), reply = std::move(done)](
                     std::shared_ptr<gateway::GatewayCall> admitted, bool is_admitted) mutable {
    auto listing = std::make_shared<BucketListing>(shard, std::move(admitted), std::move(reply));
    if (is_admitted) return shard.Post([listing, prefix, after] { listing->Start(prefix, after); });
    listing->End(dynamodb::ApiError(dynamodb::ErrorType::kThrottling,
                                    "The server is overloaded with such calls"));
  };
  gateway::GatewayCall::Run(call.path, std::move(terms), shard.path().executor(),
                            std::move(handler));
}

}  // namespace ringleader::console
