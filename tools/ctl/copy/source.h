// The DynamoDB endpoint and the tables that a copy reads. Responses stay text, and are taken
// apart with the functions below. Methods block. Thread-safe.
#ifndef RINGLEADER_CTL_COPY_SOURCE_H_
#define RINGLEADER_CTL_COPY_SOURCE_H_

#include <atomic>
#include <memory>
#include <string>
#include <utility>
#include <vector>

#include "common/aws/aws_client.h"
#include "common/env/clock.h"
#include "ctl/copy/pacer.h"
#include "ctl/transfer/patience.h"
#include "model/item.h"

namespace ringleader::ctl {

inline constexpr double kBytesPerReadUnit = 4096;

// Each returns an empty result if the member is missing or has another type.
absl::string_view JsonAt(absl::string_view object, absl::string_view name);
std::string JsonTextAt(absl::string_view object, absl::string_view name);
double JsonNumberAt(absl::string_view object, absl::string_view name);
std::vector<absl::string_view> JsonListAt(absl::string_view object, absl::string_view name);
// Returns the text of a JSON string.
std::string JsonText(absl::string_view json);
// Returns `"name":"text"`.
std::string JsonTextMember(absl::string_view name, absl::string_view text);

// Returns the endpoint of the streams that belong to a table's endpoint, or an empty text if it
// cannot be derived.
std::string StreamsEndpointOf(const std::string& endpoint);

struct SourceOptions {
  std::string endpoint;
  std::string streams_endpoint;  // empty: derived from `endpoint`
  uint32_t read_rate = 0;        // read capacity units per second, of all tables; 0: no limit
  AwsEnvironment aws = {.prefix = "SOURCE_AWS_"};
};

class SourceEndpoint {
 public:
  static absl::StatusOr<std::unique_ptr<SourceEndpoint>> Open(const SourceOptions& options);

  // Sends the JSON object with these members, and returns the response. Waits out throttling, and
  // also outages once the source has answered, for up to `patience`. The error of a refusal has a
  // type; see IsRefusal.
  absl::StatusOr<std::string> Call(absl::string_view operation, absl::string_view members,
                                   Duration patience = kOutageMax);
  absl::StatusOr<std::vector<std::string>> ListTables();
  // Returns the seconds since 1970 by the source's clock, which also stamps its stream's records.
  double Now() const;
  Pacer& reads() { return reads_; }

 private:
  explicit SourceEndpoint(uint32_t read_rate) : reads_(read_rate, /*credit_s=*/1) {}
  absl::StatusOr<std::string> TakeAnswer(absl::string_view operation, HttpReply response);

  std::unique_ptr<AwsClient> tables_;
  std::unique_ptr<AwsClient> streams_;  // null: its endpoint is not known
  Pacer reads_;
  Pacer listings_{8, 0.125};  // DynamoDB allows ten calls of DescribeStream in a second
  std::atomic<bool> has_answered_ = false;
  std::atomic<double> clock_offset_s_ = 0;
};

// Returns true if the source has refused a call with this exception.
bool IsRefusal(const absl::Status& status, absl::string_view exception);
// Returns true if the source was unreachable, unavailable or throttling. Status 500 does not count.
bool IsPassingFailure(const absl::Status& status);

// CopySource is one table at the endpoint, which must outlive it.
class CopySource {
 public:
  CopySource(SourceEndpoint& endpoint, std::string table)
      : endpoint_(endpoint), table_(std::move(table)) {}

  absl::StatusOr<std::string> Call(absl::string_view operation, absl::string_view members,
                                   Duration patience = kOutageMax) {
    return endpoint_.Call(operation, members, patience);
  }
  // Adds the member TableName.
  absl::StatusOr<std::string> CallTable(absl::string_view operation, absl::string_view members = "",
                                        Duration patience = kOutageMax);
  // Returns those of the items that exist, in any order. The reads are consistent, and keep to the
  // rate. The keys must be distinct.
  absl::StatusOr<std::vector<model::Item>> Fetch(const std::vector<model::Item>& keys);

  double Now() const { return endpoint_.Now(); }
  Pacer& reads() { return endpoint_.reads(); }
  const std::string& table() const { return table_; }

 private:
  // Reads some of the keys, which are JSON, and removes them.
  absl::Status FetchSome(std::vector<std::string>& keys, std::vector<model::Item>& items);

  SourceEndpoint& endpoint_;
  const std::string table_;
  std::atomic<bool> has_batches_ = true;  // false: the source refuses BatchGetItem
};

}  // namespace ringleader::ctl

#endif  // RINGLEADER_CTL_COPY_SOURCE_H_
