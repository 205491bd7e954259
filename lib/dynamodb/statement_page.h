// StatementPage executes one page of a PartiQL statement without doing any I/O. The DynamoDB
// gateway and `ringctl sql` each send its requests in their own way:
//
//   ASSIGN_OR_RETURN(StatementPage page, StatementPage::Start(plan, limit, token));
//   while (!page.done()) RETURN_IF_ERROR(page.Take(Send(page.NextRequest())));
//   Use(page.rows(), page.NextToken());
//
// A page ends at its limit, after 1 MiB of items, or with the last read. A write has one page.
// Thread-compatible.
#ifndef RINGLEADER_DYNAMODB_STATEMENT_PAGE_H_
#define RINGLEADER_DYNAMODB_STATEMENT_PAGE_H_

#include <cstddef>
#include <cstdint>
#include <string>
#include <vector>

#include "absl/status/statusor.h"
#include "absl/strings/string_view.h"
#include "model/partiql/plan.h"
#include "ringleader/data/v1/data.pb.h"

namespace ringleader::dynamodb {

// The message for an INSERT whose condition failed.
inline constexpr absl::string_view kDuplicateKeyMessage = "Duplicate primary key exists in table";
inline constexpr absl::string_view kMisplacedExistsMessage =
    "EXISTS can only be used in ExecuteTransaction write requests.";

// Returns the request for plan.keys[position]. Reads are linearizable.
data::v1::Request RequestOfPlan(const model::partiql::Plan& plan, size_t position,
                                bool returns_item_on_failure = false);

class StatementPage {
 public:
  // `plan` outlives the page. `limit` bounds the items that are evaluated; 0 is no bound. `token`
  // is the NextToken of the previous page, or empty. Errors are ValidationErrors.
  static absl::StatusOr<StatementPage> Start(const model::partiql::Plan& plan, uint32_t limit,
                                             absl::string_view token);

  bool done() const { return is_full_ || position_ == plan_->keys.size(); }
  data::v1::Request NextRequest(bool returns_item_on_failure = false) const;
  // Takes the successful response to NextRequest.
  absl::Status Take(const data::v1::Response& response);

  std::vector<model::Item>& rows() { return rows_; }
  // Returns the encoded key at which a Query or Scan stopped, or an empty string.
  const std::string& last_key() const { return start_key_; }
  // Returns an empty string after the last page.
  std::string NextToken() const;

 private:
  StatementPage(const model::partiql::Plan& plan, uint32_t limit) : plan_(&plan), limit_(limit) {}

  absl::Status AddRow(const std::string& encoded_item);

  const model::partiql::Plan* plan_;
  uint32_t limit_;
  size_t position_ = 0;  // in plan_->keys
  std::string start_key_;
  uint64_t evaluated_ = 0;
  uint64_t evaluated_bytes_ = 0;
  bool is_full_ = false;
  std::vector<model::Item> rows_;
};

}  // namespace ringleader::dynamodb

#endif  // RINGLEADER_DYNAMODB_STATEMENT_PAGE_H_
