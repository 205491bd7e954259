#include "node/partition/transaction/transaction_reads.h"

#include <utility>

#include "common/base/check.h"
#include "common/base/status.h"
#include "common/probes/mutants.h"
#include "model/item_codec.h"
#include "node/execution/evaluate.h"
#include "node/execution/reads.h"

namespace ringleader {
namespace {

absl::StatusOr<data::v1::Response> ReadOneOfTransaction(const data::v1::Request& get,
                                                        const std::string& key,
                                                        const TableInfo& table,
                                                        const TransactionState& transactions,
                                                        Store& store) {
  const model::TokenRange& range = *store.state().range;
  if (const absl::Status owned = CheckToken(model::TokenInKey(key), range); !owned.ok()) {
    return StatusResponse(owned);
  }
  if (transactions.IsWriteLocked(key)) return TransactionConflict();
  ASSIGN_OR_RETURN(data::v1::Response whole, ReadWholeItem(key, store));
  if (get.has_unchanged()) {
    const bool holds = transactions.IsUnchanged(key, whole.item_version(), get.unchanged());
    return holds || MUTANT("transactional-read-unchecked") ? data::v1::Response() : ItemChanged();
  }
  const auto item = model::DecodeItem(whole.item());
  if (!item.ok()) return absl::DataLossError(item.status().message());
  if (get.get().expressions().ByteSizeLong() > 0) {
    ASSIGN_OR_RETURN(whole, Read(get, table, range, store));
  }
  whole.set_item_bytes(model::ItemBytes(*item));
  whole.set_read_index(store.state().applied.last.index);
  return whole;
}

}  // namespace

absl::StatusOr<data::v1::Response> ReadTransaction(const data::v1::Request& request,
                                                   const TransactionPlan& plan,
                                                   const TransactionState& transactions,
                                                   Store& store) {
  CHECK(!plan.refusal.has_value());
  data::v1::Response response;
  size_t item_bytes = 0;
  bool is_canceled = false;
  for (const data::v1::Request& get : request.transact_get().gets()) {
    ASSIGN_OR_RETURN(data::v1::Response result,
                     ReadOneOfTransaction(get, plan.keys[get.id()], *plan.tables[get.id()],
                                          transactions, store));
    if (result.error() == data::v1::ERROR_TRANSACTION_CONFLICT ||
        result.error() == data::v1::ERROR_ITEM_CHANGED) {
      is_canceled = true;
    } else if (result.error() != data::v1::ERROR_NONE) {
      return result;
    }
    item_bytes += result.item_bytes();
    if (const absl::Status fits = client::CheckTransactionBytes(item_bytes, plan.limits);
        !fits.ok()) {
      return StatusResponse(fits);
    }
    *response.add_results() = std::move(result);
  }
  if (!is_canceled) return response;
  for (data::v1::Response& result : *response.mutable_results()) result.clear_item();
  client::MarkCanceled(&response);
  return response;
}

}  // namespace ringleader
