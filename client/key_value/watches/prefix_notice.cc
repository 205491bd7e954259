#include "client/key_value/watches/prefix_notice.h"

#include "client/calls/errors.h"

namespace ringleader::key_value {

// The id gives each notice a cache entry of its own. A node of 0.13 leases the probe instead.
PrefixNotice::PrefixNotice(client::CachedReads& cache, const BucketPrefix& prefix,
                           uint64_t first_token, uint64_t id, std::function<void()> on_end)
    : cache_(cache), request_(prefix.Probe(first_token)), on_end_(std::move(on_end)) {
  request_.set_awaits_write(true);
  request_.mutable_query()->mutable_prefix()->set_purpose(data::v1::Prefix::PURPOSE_NOTICE);
  request_.mutable_query()->mutable_prefix()->set_reader(id);
}

void PrefixNotice::Arm(std::function<void(const absl::Status&)> done) {
  if (is_armed_ || is_canceled_) return done(absl::OkStatus());
  cache_key_ = cache_.keys().KeyOfRead(request_).value_or("");
  if (cache_key_.empty()) return done(absl::OkStatus());
  cache_.watches().Want(cache_key_);
  cache_.Execute(request_, [self = shared_from_this(),
                            reply = std::move(done)](const data::v1::Response& response) {
    const auto held =
        self->is_canceled_ ? std::nullopt : self->cache_.memory().Peek(self->cache_key_);
    const auto end = [self] {
      self->is_armed_ = false;
      self->on_end_();
    };
    self->is_armed_ =
        held.has_value() && self->cache_.watches().Add(self->cache_key_, held->version, end);
    const absl::Status status = client::StatusOfResponse(response);
    reply(client::IsTransient(status) ? status : absl::OkStatus());
  });
}

void PrefixNotice::Cancel() {
  is_canceled_ = true;
  if (std::exchange(is_armed_, false)) cache_.watches().Remove(cache_key_);
}

}  // namespace ringleader::key_value
