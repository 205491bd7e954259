// SearchVectors.
#include <algorithm>
#include <array>
#include <charconv>
#include <utility>

#include "common/base/status.h"
#include "dynamodb/request/arn.h"
#include "dynamodb/request/expressions.h"
#include "gateway/dynamodb/operations/items/capacity.h"
#include "gateway/dynamodb/operations/operations.h"
#include "model/item_codec.h"
#include "model/vector.h"

namespace ringleader::dynamodb {
namespace {

constexpr uint64_t kSearchBytesMin = 1024;

absl::StatusOr<std::string> SearchBody(const Field& request,
                                       const absl::StatusOr<data::v1::Response>& response) {
  RETURN_IF_ERROR(response.status());
  JsonWriter json;
  json.Array("SearchResults");
  std::array<char, 32> score;
  uint64_t bytes = response->matches().scored_bytes();
  for (const data::v1::Matches::Match& match : response->matches().matches()) {
    ASSIGN_OR_RETURN(const model::Item item, model::DecodeItem(match.item()));
    bytes += model::ItemBytes(item);
    const char* const end =
        std::to_chars(score.data(), score.data() + score.size(), match.score()).ptr;
    json.Object()
        .Item("Item", item)
        .Raw("Score", absl::string_view(score.data(), end - score.data()))
        .End();
  }
  json.End();
  if (WantsCapacity(request)) {
    json.Object("ConsumedCapacity")
        .Units("VectorSearchRequestBytes", static_cast<double>(std::max(bytes, kSearchBytesMin)));
  }
  return json.Finish();
}

}  // namespace

absl::Status SearchVectors(const CallPtr& call) {
  const Field& request = call->request;
  RETURN_IF_ERROR(model::ValidateTopK(request["TopK"].number));
  ASSIGN_OR_RETURN(RequestExpressions expressions, ReadExpressions(request));
  data::v1::Request read;
  read.set_table_name(TableNameOf(request["TableName"].text));
  data::v1::Search& search = *read.mutable_search();
  search.set_index_name(request["IndexName"].text);
  search.set_top_k(static_cast<uint32_t>(request["TopK"].number));
  std::vector<float> vector;
  model::UnpackFloats(request["SearchVector"].text, vector);
  search.mutable_vector()->Add(vector.begin(), vector.end());
  if (expressions.wire.has_value()) *search.mutable_expressions() = *std::move(expressions.wire);
  // A follower may lack entries, so a search never falls back on one.
  call->backend.Read(std::move(read), /*is_consistent=*/true,
                     [call](const absl::StatusOr<data::v1::Response>& response) {
                       call->reply(SearchBody(call->request, response));
                     });
  return absl::OkStatus();
}

}  // namespace ringleader::dynamodb
