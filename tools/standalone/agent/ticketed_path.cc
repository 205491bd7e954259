#include "standalone/agent/ticketed_path.h"

#include <utility>

#include "client/cache/page_forms.h"
#include "common/base/check.h"
#include "model/item_codec.h"

namespace ringleader::agent {

void TicketedPath::ExecuteFor(flow::Callers /*callers*/, data::v1::Request request,
                              client::ResponseCallback done) {
  CHECK(request.has_query() || (request.has_get() && !request.get().has_expressions()));
  if (!waiting_.empty()) {
    waiting_.emplace_back(std::move(request), std::move(done));
    return;
  }
  // The endpoint repeats a failed call. This also stops the handlers from retrying at any replica.
  if (failure_.error() != data::v1::ERROR_NONE) return done(data::v1::Response(failure_));
  // The read outlasts the application's patience, so that the router finds unreachable nodes.
  request.clear_timeout_ms();
  if (probes_ && probed_.emplace(request.table_name(), request.table_id()).second)
    return Probe(std::move(request), std::move(done));
  ++reads_;
  client::CachedReads& cache = *connection_.cached_reads();
  auto answered = [this, key = cache.keys().KeyOfRead(request),
                   reply = std::move(done)](data::v1::Response response) mutable {
    if (response.error() == data::v1::ERROR_NONE) {
      if (key.has_value()) AddClaim(*key, response);
    } else if (failure_.error() == data::v1::ERROR_NONE) {
      failure_ = response;
    }
    reply(std::move(response));
  };
  cache.Execute(std::move(request), std::move(answered));
}

void TicketedPath::Probe(data::v1::Request request, client::ResponseCallback done) {
  waiting_.emplace_back(request, std::move(done));
  router().Execute(std::move(request), [this](data::v1::Response response) {
    if (response.error() != data::v1::ERROR_NONE && failure_.error() == data::v1::ERROR_NONE)
      failure_ = std::move(response);
    for (auto& [read, reply] : std::exchange(waiting_, {}))
      Execute(std::move(read), std::move(reply));
  });
}

// The response may be older than the cached entry, so it takes the entry's value with its claim.
void TicketedPath::AddClaim(const std::string& key, data::v1::Response& response) {
  CHECK(executor().IsCurrent());
  const auto loan = connection_.memory()->Lend(key);
  const auto claim = loan.has_value() ? board_.ClaimOf(*loan) : std::nullopt;
  const auto held = connection_.memory()->Peek(key);
  if (!claim.has_value() || !held.has_value()) return;
  claims_.push_back(*claim);
  if (response.has_page()) {
    response.clear_page();
    client::RestorePage(key, loan->page, *response.mutable_page());
  } else {
    response.set_item_version(held->version);
    response.set_found(loan->item.has_value());
    response.set_item(response.found() ? model::EncodeItem(*loan->item) : "");
  }
}

}  // namespace ringleader::agent
