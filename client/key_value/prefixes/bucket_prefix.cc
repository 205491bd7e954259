#include "client/key_value/prefixes/bucket_prefix.h"

#include <algorithm>
#include <memory>
#include <utility>

#include "client/calls/client_request.h"
#include "client/calls/errors.h"
#include "client/key_value/bucket_items.h"
#include "common/process/features.h"

namespace ringleader::key_value {
namespace {

constexpr size_t kOpenPartsMax = 32;
constexpr uint64_t kPartPageBytesMin = 32 << 10;
constexpr uint64_t kPartPageBytesMax = 1 << 20;

// The read does not test the expiry, so that it stays the same and can be cached.
QueryOptions ExpressionsOf(const BucketPrefix& prefix) {
  QueryOptions read;
  std::string& test = prefix.is_ordered ? read.key_condition : read.filter;
  if (prefix.is_ordered) {
    test = prefix.text.empty() ? "#bucket = :keys" : "#bucket = :keys AND ";
    read.names.emplace_back("#bucket", kBucketPartition);
    read.values.Set(":keys", AttributeValue::String(kBucketPartitionValue));
  }
  if (prefix.text.empty()) return read;
  test += "begins_with(#key, :prefix)";
  read.names.emplace_back("#key", kBucketKey);
  read.values.Set(":prefix", AttributeValue::String(prefix.text));
  return read;
}

struct PartSteps : std::enable_shared_from_this<PartSteps> {
  // A step may end at once, so this function can be entered again.
  void StartMore() {
    if (std::exchange(is_starting, true)) return;
    while (next < count && open < kOpenPartsMax) {
      ++open;
      step(next++, [self = shared_from_this()] {
        --self->open;
        self->StartMore();
      });
    }
    is_starting = false;
    if (open == 0) done();
  }

  size_t count = 0;
  std::function<void(size_t, PartDone)> step;
  PartDone done;
  size_t next = 0;
  size_t open = 0;
  bool is_starting = false;
};

}  // namespace

absl::StatusOr<BucketPrefix> BucketPrefix::Of(const OpenedTable& bucket, absl::string_view text) {
  if (!text.empty()) RETURN_IF_ERROR(InBucket(bucket, CheckBucketKey(bucket, text, "prefix")));
  return BucketPrefix{bucket.name(), bucket.is_ordered(), std::string(text)};
}

std::vector<PrefixPart> BucketPrefix::Parts(const client::ClusterMap& map) const {
  std::vector<PrefixPart> parts(1);
  for (size_t i = 1; !is_ordered && i < map.partitions().size(); ++i) {
    const uint64_t first_token = map.partitions()[i]->first_token();
    parts.back().last_token = first_token - 1;
    parts.push_back({.first_token = first_token});
  }
  return parts;
}

data::v1::Request BucketPrefix::Query(uint64_t first_token) const {
  data::v1::Request request =
      client::QueryRequest(bucket, is_ordered ? ExpressionsOf(*this) : QueryOptions());
  data::v1::Query& query = *request.mutable_query();
  query.set_consistency(data::v1::CONSISTENCY_LINEARIZABLE);
  query.mutable_prefix()->set_text(text);
  if (!is_ordered) query.mutable_prefix()->set_first_token(first_token);
  return request;
}

data::v1::Request BucketPrefix::Probe(uint64_t first_token) const {
  data::v1::Request request = ProbeOf(Query(first_token));
  request.mutable_query()->mutable_prefix()->set_bytes_max(1);
  return request;
}

data::v1::Request BucketPrefix::Scan() const {
  return client::ScanRequest(bucket, ExpressionsOf(*this));
}

absl::Status BucketPrefix::StatusOf(const data::v1::Response& response,
                                    const client::ClusterMap& map) const {
  if (response.error() == data::v1::ERROR_VALIDATION && !is_ordered &&
      !HasFeature(map.cluster_version(), feature::kPrefixes)) {
    return MakeError(ErrorKind::kUnavailable,
                     "a server of release 0.13 cannot read this prefix; upgrade the nodes first");
  }
  return client::StatusOfResponse(response);
}

bool ContinueAfter(const data::v1::Page& page, data::v1::Request& query) {
  query.mutable_query()->set_exclusive_start_key(page.last_evaluated_key());
  query.mutable_query()->mutable_prefix()->set_scan_from(page.scan_next());
  return !page.last_evaluated_key().empty() || page.scan_next() != 0;
}

uint32_t PageBytesOfPart(uint64_t all_bytes, size_t parts) {
  return static_cast<uint32_t>(std::clamp(all_bytes / parts, kPartPageBytesMin, kPartPageBytesMax));
}

absl::Status RequirePrefixes(const client::ClusterMap& map, absl::string_view subjects) {
  const absl::Status status = RequireFeature(map.cluster_version(), feature::kPrefixes, subjects);
  return status.ok() ? status : InvalidForBucket(status.message());
}

void ForEachPart(size_t count, std::function<void(size_t, PartDone)> step, PartDone done) {
  const auto steps = std::make_shared<PartSteps>();
  steps->count = count;
  steps->step = std::move(step);
  steps->done = std::move(done);
  steps->StartMore();
}

}  // namespace ringleader::key_value
