#include "jobs/triggers/event.h"

#include <algorithm>
#include <map>

#include "absl/strings/ascii.h"
#include "absl/strings/str_cat.h"
#include "absl/strings/strip.h"
#include "access/identity/catalog.h"
#include "access/policy/policy.h"
#include "common/base/status.h"
#include "model/json.h"

namespace ringleader::triggers {
namespace {

// Lambda accepts 6 MiB. Escapes can make the JSON of a page several times longer than the page.
constexpr size_t kEventBytesMax = 6'000'000;

}  // namespace

access::v1::Catalog::Stream CatalogStream(const v1::Stream& stream) {
  access::v1::Catalog::Stream described;
  described.set_id(stream.id());
  described.set_table_id(stream.table_id());
  described.set_table_name(stream.table_name());
  described.set_created_ms(stream.created_ms());
  return described;
}

dynamodb::RecordOrigin LambdaOrigin(const v1::Stream& stream, std::string region) {
  if (region.empty()) region = policy::kDefaultRegion;
  return {
      .stream = stream.id(),
      .view = std::string(absl::StripPrefix(v1::StreamView_Name(stream.view()), "STREAM_VIEW_")),
      .region = region,
      .lambda_source_arn = absl::StrCat("arn:aws:dynamodb:", region, ":", policy::kAccountId, ":",
                                        access::StreamResource(CatalogStream(stream)).path)};
}

absl::StatusOr<LambdaEvent> WriteEvent(const dynamodb::RecordOrigin& origin,
                                       const ChangeRecords& records) {
  LambdaEvent event{.json = R"({"Records":[)"};
  for (const data::v1::ChangeRecord& record : records) {
    const size_t bytes_before = event.json.size();
    if (event.records > 0) event.json += ',';
    RETURN_IF_ERROR(dynamodb::AppendRecordJson(origin, record, event.json));
    if (event.records > 0 && event.json.size() > kEventBytesMax) {
      event.json.resize(bytes_before);
      break;
    }
    ++event.records;
  }
  event.json += "]}";
  return event;
}

int SucceededRecords(const std::string& answer, const ChangeRecords& batch) {
  const absl::string_view text = absl::StripAsciiWhitespace(answer);
  const bool is_empty_list =
      text.substr(0, 1) == "[" && absl::StripAsciiWhitespace(text.substr(1)) == "]";
  if (text.empty() || text == "null" || is_empty_list) return batch.size();
  const absl::StatusOr<model::Item> response = model::ItemFromPlainJson(text);
  if (!response.ok()) return 0;
  const model::AttributeValue* const failures = response->Find("batchItemFailures");
  if (failures == nullptr || failures->type() == model::AttributeType::kNull) return batch.size();
  if (!failures->is_list()) return 0;
  std::map<std::string, int> indexes;
  for (int i = 0; i < batch.size(); ++i)
    indexes[dynamodb::SequenceNumberText(batch[i].sequence())] = i;
  int succeeded = batch.size();
  for (const model::AttributeValue& failure : failures->list()) {
    const auto* const name = failure.is_map() ? failure.map().Find("itemIdentifier") : nullptr;
    if (name == nullptr || !name->is_string()) return 0;
    const auto found = indexes.find(name->string());
    if (found == indexes.end()) return 0;
    succeeded = std::min(succeeded, found->second);
  }
  return succeeded;
}

}  // namespace ringleader::triggers
