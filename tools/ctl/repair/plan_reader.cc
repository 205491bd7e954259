#include "ctl/repair/plan_reader.h"

#include <iterator>
#include <utility>

#include "client/calls/errors.h"
#include "common/base/status.h"
#include "ctl/transfer/patience.h"
#include "dynamodb/statement_page.h"

namespace ringleader::ctl {
namespace {

constexpr uint32_t kPlanSegments = 8;
constexpr uint32_t kPlanPageItems = 512;

}  // namespace

PlanReader::PlanReader(client::Connection& connection, const model::partiql::Plan& plan,
                       uint64_t table_id, Duration patience)
    : connection_(connection), table_id_(table_id), patience_(patience) {
  const bool scans = plan.operation == model::partiql::Plan::Operation::kScan;
  for (uint32_t i = 0; i < (scans ? kPlanSegments : 1); ++i) segments_.push_back({i});
}

absl::Status PlanReader::ReadPages(const model::partiql::Plan& plan, bool counts_only,
                                   std::vector<Segment>& waiting, std::vector<Item>& rows) {
  const std::vector<Segment> asked = std::exchange(waiting, {});
  std::vector<dynamodb::StatementPage> pages;
  std::vector<data::v1::Request> requests;
  for (const Segment& segment : asked) {
    ASSIGN_OR_RETURN(const dynamodb::StatementPage page,
                     dynamodb::StatementPage::Start(plan, kPlanPageItems, segment.token));
    data::v1::Request& request = requests.emplace_back(pages.emplace_back(page).NextRequest());
    request.set_table_id(table_id_);
    if (!request.has_scan()) continue;
    request.mutable_scan()->set_segment(segment.number);
    request.mutable_scan()->set_segments(kPlanSegments);
    request.mutable_scan()->set_count_only(counts_only);
  }
  const std::vector<data::v1::Response> responses = connection_.ExecuteAndWait(std::move(requests));
  absl::Status failure;
  for (size_t i = 0; i < asked.size(); ++i) {
    if (const absl::Status read = client::StatusOfResponse(responses[i]); !read.ok()) {
      failure.Update(read);
      waiting.push_back(asked[i]);
      continue;
    }
    RETURN_IF_ERROR(pages[i].Take(responses[i]));
    rows_ += counts_only ? responses[i].page().count() : pages[i].rows().size();
    scanned_ += responses[i].page().scanned_count();
    std::ranges::move(pages[i].rows(), std::back_inserter(rows));
    std::string token = pages[i].NextToken();
    if (!token.empty()) segments_.push_back({asked[i].number, std::move(token)});
  }
  return failure;
}

absl::StatusOr<std::vector<Item>> PlanReader::Next(const model::partiql::Plan& plan,
                                                   bool counts_only) {
  std::vector<Segment> waiting = std::exchange(segments_, {});
  std::vector<Item> rows;
  RETURN_IF_ERROR(Insist([&] { return ReadPages(plan, counts_only, waiting, rows); }, patience_));
  return rows;
}

}  // namespace ringleader::ctl
