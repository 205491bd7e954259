// Drives any server of the DynamoDB API with the records and operations of YCSB: an item has ten
// fields, an update replaces one of them, and a scan reads 1 to 100 items from a key on. The table
// must exist, with the string key `id`.
#include <atomic>
#include <utility>

#include "absl/strings/match.h"
#include "absl/strings/str_cat.h"
#include "common/base/status.h"
#include "common/env/clock.h"
#include "common/env/random.h"
#include "tests/bench/programs/http_pool.h"
#include "tests/bench/programs/target.h"

namespace ringleader::bench {
namespace {

constexpr size_t kHttpConnections = 64;
constexpr uint64_t kFields = 10;
constexpr uint64_t kScanItemsMax = 100;
constexpr size_t kTextBytes = 4 << 20;

class DynamoDbTarget : public Target {
 public:
  DynamoDbTarget(const TargetOptions& options, std::unique_ptr<HttpPool> pool)
      : table_(options.table),
        consistency_(options.eventual ? "" : R"(,"ConsistentRead":true)"),
        text_(kTextBytes, ' '),
        pool_(std::move(pool)) {
    Random random(++draws_);
    for (char& letter : text_) letter = static_cast<char>('a' + random.Below(26));
  }

  void Start(const Operation& operation, Done done) override {
    Random random(++draws_);
    const std::string id = absl::StrCat(R"("id":{"S":")", operation.key, "\"}");
    const std::string key = absl::StrCat("\"Key\":{", id, "}");
    const size_t field_bytes = operation.value.size() / kFields;
    switch (operation.kind) {
      case OperationKind::kPut:
        return Call("PutItem", NewItem(id, field_bytes, random), std::move(done));
      case OperationKind::kGet:
        return Get(key, std::move(done));
      case OperationKind::kUpdate:
        return Call("UpdateItem", NewUpdate(key, field_bytes, random), std::move(done));
      case OperationKind::kDelete:
        return Call("DeleteItem", key, std::move(done));
      case OperationKind::kScan:
        return Call("Scan",
                    absl::StrCat("\"ExclusiveStartKey\":{", id,
                                 "},\"Limit\":", 1 + random.Below(kScanItemsMax), consistency_),
                    std::move(done));
      case OperationKind::kModify:
        return Get(key, [this, update = NewUpdate(key, field_bytes, random),
                         then = std::move(done)](const absl::Status& read) mutable {
          read.ok() ? Call("UpdateItem", update, std::move(then)) : then(read);
        });
    }
  }

 private:
  // Fields are random parts of a large text, so that neighbouring items do not compress.
  std::string NewField(size_t bytes, Random& random) const {
    return absl::StrCat(R"({"S":")",
                        absl::string_view(text_).substr(random.Below(kTextBytes - bytes), bytes),
                        "\"}");
  }

  std::string NewItem(absl::string_view id, size_t field_bytes, Random& random) const {
    std::string item = absl::StrCat("\"Item\":{", id);
    for (uint64_t field = 0; field < kFields; ++field)
      absl::StrAppend(&item, ",\"field", field, "\":", NewField(field_bytes, random));
    return item + "}";
  }

  std::string NewUpdate(absl::string_view key, size_t field_bytes, Random& random) const {
    return absl::StrCat(key, R"(,"UpdateExpression":"SET field)", random.Below(kFields),
                        R"( = :v","ExpressionAttributeValues":{":v":)",
                        NewField(field_bytes, random), "}");
  }

  void Get(absl::string_view key, Done done) {
    Call("GetItem", absl::StrCat(key, consistency_), std::move(done), "\"Item\"");
  }

  // A response without the text `expected` counts as NOT_FOUND.
  void Call(absl::string_view operation, absl::string_view members, Done done,
            absl::string_view expected = "") {
    const std::string body = absl::StrCat(R"({"TableName":")", table_, "\",", members, "}");
    pool_->Send(
        DynamoDbRequest(operation, body),
        [expected, then = std::move(done)](const absl::StatusOr<absl::string_view>& read) mutable {
          const bool is_absent = read.ok() && !absl::StrContains(*read, expected);
          then(is_absent ? absl::NotFoundError("no such item") : read.status());
        });
  }

  const std::string table_;
  const absl::string_view consistency_;
  std::string text_;
  // Each run has other values, because a node writes nothing for the value that an item has.
  std::atomic<uint64_t> draws_{static_cast<uint64_t>(SystemClock().WallMicros())};
  const std::unique_ptr<HttpPool> pool_;
};

}  // namespace

absl::StatusOr<std::unique_ptr<Target>> NewDynamoDbTarget(const TargetOptions& options) {
  if (options.endpoints.empty()) return absl::InvalidArgumentError("--endpoints is empty");
  const std::string& endpoint = options.endpoints[options.number % options.endpoints.size()];
  ASSIGN_OR_RETURN(std::unique_ptr<HttpPool> pool, HttpPool::Create(endpoint, kHttpConnections));
  return std::make_unique<DynamoDbTarget>(options, std::move(pool));
}

}  // namespace ringleader::bench
