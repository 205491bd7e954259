#include "gateway/redis/server/redirects.h"

#include <utility>

#include "absl/strings/str_cat.h"
#include "gateway/redis/execution/own_jobs.h"
#include "redis/commands/messages.h"

namespace ringleader::redis {
namespace {

// A target registers in the background, so a sender that is quick has to wait for it.
constexpr Duration kTargetWaitMax = std::chrono::seconds(5);
constexpr Duration kRedirectPause = std::chrono::milliseconds(25);

// A payload begins with one of these. The first is followed by keys with their lengths.
constexpr char kListedKeys = 1;
constexpr char kEveryKey = 2;
constexpr size_t kRedirectedBytesMax = 2 << 20;
static_assert(kRedirectedBytesMax + 2 * kKeyBytesMax <= kValueBytesMax);

std::string RedirectChannel(uint64_t id, const ClientState& client) {
  return absl::StrCat(id, " ", client.login.principal());
}

}  // namespace

void WriteInvalidation(const ClientState& client, const std::string* key, std::string& output) {
  ReplyWriter reply(output, client.protocol);
  if (!reply.is_resp3() && !client.is_subscribed()) return;
  reply.Push(reply.is_resp3() ? 2 : 3);
  if (!reply.is_resp3()) reply.Bulk("message");
  reply.Bulk(reply.is_resp3() ? "invalidate" : kInvalidationChannel);
  if (key == nullptr) return reply.Null();
  reply.Array(1);
  reply.Bulk(*key);
}

void RedirectTarget::Open() {
  std::string field = RegistryField(ChannelKind::kRedirect, RedirectChannel(client_.id, client_));
  if (subscriber_ != nullptr && field == field_) return;
  End();
  const uint64_t id = server_.counters.last_subscriber_id++;
  const auto post = [&executor = server_.engine.executor, weak = weak_from_this(), id](auto act) {
    executor.Post([weak, id, action = std::move(act)] {
      const std::shared_ptr<RedirectTarget> self = weak.lock();
      if (self != nullptr && self->subscriber_ != nullptr && self->subscriber_->id == id)
        action(*self);
    });
  };
  subscriber_ = std::make_shared<Subscriber>(
      Subscriber{id,
                 [post](DeliveryBatch batch) {
                   post([sent = std::move(batch)](RedirectTarget& self) { self.Deliver(sent); });
                 },
                 [] {}, [post] { post([](RedirectTarget& self) { self.Drop(); }); }});
  field_ = std::move(field);
  server_.hub.Change(subscriber_, {field_}, /*adds=*/true);
}

void RedirectTarget::End() {
  if (subscriber_ != nullptr)
    server_.hub.Change(std::exchange(subscriber_, nullptr), {field_}, /*adds=*/false);
}

// Only a connection that could have received an invalidation has to learn of a possible loss.
void RedirectTarget::Drop() {
  if (client_.protocol == 3 || client_.is_subscribed())
    return notify_(Subscriptions::Event::kDropped);
  subscriber_ = nullptr;
  Open();
}

void RedirectTarget::Deliver(const DeliveryBatch& batch) {
  if (!client_.login.Refresh().ok() || output_.size() > kReplyBytesMax ||
      field_.substr(1) != RedirectChannel(client_.id, client_)) {
    return notify_(Subscriptions::Event::kDropped);
  }
  for (const auto& list : batch) {
    for (const Delivery& delivery : *list) {
      Decoder decoder(delivery.publication->payload);
      if (decoder.Byte() != kListedKeys) {
        WriteInvalidation(client_, nullptr, output_);
        continue;
      }
      while (decoder.remaining() > 0) {
        const std::string key(decoder.LengthPrefixed());
        WriteInvalidation(client_, &key, output_);
      }
    }
  }
  notify_(Subscriptions::Event::kDelivered);
}

RedirectSender::RedirectSender(Server& server, const ClientState& client, int64_t target)
    : server_(server),
      target_(target),
      database_(client.database),
      channel_(RedirectChannel(target, client)),
      began_(server.engine.clock.Now()) {}

void RedirectSender::Publish(std::string payload, Callback<int64_t> done) {
  RunOwnJob(server_.scheduler, database_,
            {{&RedirectCommand(), {"redirect", channel_, std::move(payload)}}}, std::move(done));
}

void RedirectSender::AwaitTarget(Done done) {
  Publish("", [self = shared_from_this(),
               then = std::move(done)](const absl::StatusOr<int64_t>& targets) mutable {
    if (targets.value_or(1) > 0) return then(targets.status());
    Engine& engine = self->server_.engine;
    if (WaiterElapsed(self->began_, engine.clock.Now()) > kTargetWaitMax)
      return then(Refusal("The client ID you want redirect to does not exist"));
    engine.executor.PostAfter(kRedirectPause, [self, last = std::move(then)]() mutable {
      self->AwaitTarget(std::move(last));
    });
  });
}

void RedirectSender::Send(const std::string& key) {
  if (waiting_.empty()) waiting_ = {kListedKeys};
  if (waiting_[0] == kListedKeys) PutLengthPrefixed(key, waiting_);
  if (waiting_.size() > kRedirectedBytesMax) waiting_ = {kEveryKey};
  if (!is_sending_) SendWaiting();
}

void RedirectSender::SendWaiting() {
  is_sending_ = !waiting_.empty();
  if (is_sending_) SendBatch(std::exchange(waiting_, {}));
}

void RedirectSender::SendBatch(const std::string& payload) {
  Publish(payload, [self = shared_from_this(), payload](const absl::StatusOr<int64_t>& targets) {
    if (!targets.ok() && !self->has_ended_) {
      self->server_.engine.executor.PostAfter(kRedirectPause,
                                              [self, payload] { self->SendBatch(payload); });
      return;
    }
    if (targets.value_or(1) == 0 && !std::exchange(self->is_broken_, true) && !self->has_ended_)
      self->broken_();
    self->SendWaiting();
  });
}

}  // namespace ringleader::redis
