#include "gateway/redis/server/subscriptions.h"

#include <algorithm>
#include <utility>

#include "absl/strings/str_cat.h"
#include "redis/commands/messages.h"

namespace ringleader::redis {
namespace {

constexpr size_t kSubscriptionBytesMax = 16 << 20;  // of one connection
constexpr size_t kSubscriptionOverheadBytes = 256;
// A write takes about this many bytes of messages.
constexpr size_t kMessageSliceBytes = 16 << 10;

size_t ReferenceBytesOf(const Delivery& delivery) {
  return sizeof(Delivery) + delivery.field.size();
}

size_t BacklogBytesOf(const Delivery& delivery) {
  return ReferenceBytesOf(delivery) + delivery.publication->channel.size() +
         delivery.publication->payload.size();
}

ChannelKind KindOfCommand(absl::string_view name) {
  if (name == "subscribe" || name == "unsubscribe") return ChannelKind::kPlain;
  return name[0] == 'p' ? ChannelKind::kPattern : ChannelKind::kSharded;
}

bool AddsSubscriptions(const Command& command) { return !absl::StrContains(command.name, "unsub"); }

std::vector<Delivery> MergeBatch(const DeliveryBatch& batch) {
  std::vector<Delivery> merged;
  for (const auto& list : batch) merged.insert(merged.end(), list->begin(), list->end());
  std::sort(merged.begin(), merged.end(),
            [](const Delivery& a, const Delivery& b) { return a.order < b.order; });
  return merged;
}

}  // namespace

SubscriberPtr Subscriptions::NewSubscriber() {
  const auto post = [&executor = server_.engine.executor, weak = weak_from_this()](auto act) {
    executor.Post([weak, action = std::move(act)]() mutable {
      const std::shared_ptr<Subscriptions> self = weak.lock();
      if (self != nullptr && self->subscriber_ != nullptr) action(*self);
    });
  };
  return std::make_shared<Subscriber>(Subscriber{
      server_.counters.last_subscriber_id++,
      [post](DeliveryBatch batch) {
        post([sent = std::move(batch)](Subscriptions& self) { self.Deliver(MergeBatch(sent)); });
      },
      [post] { post([](Subscriptions& self) { self.Confirm(); }); },
      [post] { post([](Subscriptions& self) { self.notify_(Event::kDropped); }); },
      backlog_bytes_});
}

absl::Status Subscriptions::Start(const Request& request) {
  const ChannelKind kind = KindOfCommand(request.command->name);
  const bool adds = AddsSubscriptions(*request.command);
  std::vector<std::string> fields;
  size_t bytes = field_bytes_;
  for (size_t at = 1; at < request.arguments.size(); ++at) {
    const std::string& name = request.arguments[at];
    if (name.size() > kChannelBytesMax)
      return Refusal(absl::StrCat("a channel may have at most ", kChannelBytesMax, " bytes"));
    if (kind == ChannelKind::kPattern) RETURN_IF_ERROR(CheckPattern(name));
    if (adds) RETURN_IF_ERROR(Check(client_.login.guard(), Action::kSubscribe, 0, &name));
    bytes += name.size() + kSubscriptionOverheadBytes;
    if (adds && bytes > kSubscriptionBytesMax) {
      return Refusal(absl::StrCat("the subscriptions of a connection may have at most ",
                                  kSubscriptionBytesMax, " bytes"));
    }
    fields.push_back(RegistryField(kind, name));
  }
  if (fields.empty()) {
    for (const std::string& field : fields_) {
      if (field[0] == static_cast<char>(kind)) fields.push_back(field);
    }
  }
  if (subscriber_ == nullptr) subscriber_ = NewSubscriber();
  command_ = request.command;
  changed_ = fields;
  if (!adds)
    std::erase_if(fields, [this](const std::string& each) { return !fields_.contains(each); });
  fields.empty() ? subscriber_->confirm()
                 : server_.hub.Change(subscriber_, std::move(fields), adds);
  return absl::OkStatus();
}

int64_t& Subscriptions::CountOf(char kind) {
  if (kind == static_cast<char>(ChannelKind::kSharded)) return client_.sharded_channels;
  return kind == static_cast<char>(ChannelKind::kPattern) ? client_.patterns : client_.channels;
}

void Subscriptions::Confirm() {
  const Command& command = *std::exchange(command_, nullptr);
  // The messages of a subscription precede the confirmation of its end.
  while (!AddsSubscriptions(command) && !backlog_.empty()) WriteMessage();
  const auto write = [&](const std::string* field) {
    ReplyWriter reply(output_, client_.protocol);
    reply.Push(3);
    reply.Bulk(command.name);
    field == nullptr ? reply.Null() : reply.Bulk(absl::string_view(*field).substr(1));
    reply.Integer(KindOfCommand(command.name) == ChannelKind::kSharded
                      ? client_.sharded_channels
                      : client_.channels + client_.patterns);
  };
  if (changed_.empty()) write(nullptr);
  const bool was_subscribed = client_.is_subscribed();
  for (const std::string& field : std::exchange(changed_, {})) {
    const bool adds = AddsSubscriptions(command);
    if (adds ? fields_.insert(field).second : fields_.erase(field) > 0) {
      const size_t bytes = field.size() + kSubscriptionOverheadBytes;
      adds ? field_bytes_ += bytes : field_bytes_ -= bytes;
      CountOf(field[0]) += adds ? 1 : -1;
    }
    write(&field);
  }
  server_.counters.subscribed_clients += int{client_.is_subscribed()} - int{was_subscribed};
  early_bytes_ = 0;
  if (!early_.empty()) Deliver(std::exchange(early_, {}));
  if (subscriber_ != nullptr) notify_(Event::kConfirmed);
}

// A pattern may match more than its subscriber may see, and policies change.
bool Subscriptions::MaySee(const Publication& publication) const {
  const std::optional<Key>& subject = publication.subject;
  return client_.login.Allows(Action::kSubscribe, 0, &publication.channel) &&
         (!subject.has_value() ||
          client_.login.Allows(Action::kRead, subject->database, &subject->name));
}

void Subscriptions::Deliver(std::vector<Delivery> deliveries) {
  if (!client_.login.Refresh().ok()) return notify_(Event::kDropped);
  for (Delivery& delivery : deliveries) {
    if (output_.size() + early_bytes_ + *backlog_bytes_ > kReplyBytesMax) {
      server_.counters.dropped_connections.Add();
      return notify_(Event::kDropped);
    }
    const Publication& publication = *delivery.publication;
    if (command_ != nullptr && (!early_.empty() || !fields_.contains(delivery.field))) {
      early_bytes_ += publication.payload.size() + kSubscriptionOverheadBytes;
      early_.push_back(std::move(delivery));
      continue;
    }
    if (!MaySee(publication)) {
      // A subscriber that has lost the right to its subscription would otherwise wait in silence.
      const std::string subscribed = delivery.field.substr(1);
      if (client_.login.Allows(Action::kSubscribe, 0, &subscribed)) continue;
      return notify_(Event::kDropped);
    }
    reference_bytes_ += ReferenceBytesOf(delivery);
    *backlog_bytes_ += BacklogBytesOf(delivery);
    backlog_.push_back(std::move(delivery));
    FillOutput();
  }
  notify_(Event::kDelivered);
}

void Subscriptions::WriteMessage() {
  EndPayload();
  const Delivery delivery = std::move(backlog_.front());
  backlog_.pop_front();
  reference_bytes_ -= ReferenceBytesOf(delivery);
  *backlog_bytes_ -= BacklogBytesOf(delivery);
  const Publication& publication = *delivery.publication;
  const auto kind = static_cast<ChannelKind>(delivery.field[0]);
  ReplyWriter reply(output_, client_.protocol);
  reply.Push(kind == ChannelKind::kPattern ? 4 : 3);
  reply.Bulk(kind == ChannelKind::kPlain     ? "message"
             : kind == ChannelKind::kPattern ? "pmessage"
                                             : "smessage");
  if (kind == ChannelKind::kPattern) reply.Bulk(absl::string_view(delivery.field).substr(1));
  reply.Bulk(publication.channel);
  if (publication.payload.size() <= kMessageSliceBytes) return reply.Bulk(publication.payload);
  absl::StrAppend(&output_, "$", publication.payload.size(), "\r\n");
  payload_owner_ = delivery.publication;
  payload_ = publication.payload;
  payload_at_ = output_.size();
  *backlog_bytes_ += payload_.size();
  output_ += "\r\n";
}

void Subscriptions::EndPayload() {
  if (payload_owner_ == nullptr) return;
  output_.insert(payload_at_, payload_.data(), payload_.size());
  *backlog_bytes_ -= std::exchange(payload_owner_, nullptr)->payload.size();
}

void Subscriptions::FillOutput() {
  while (!backlog_.empty() && payload_owner_ == nullptr && output_.size() < kMessageSliceBytes)
    WriteMessage();
}

std::string Subscriptions::TakeOutput() {
  std::string bytes;
  if (payload_owner_ != nullptr && payload_.size() > kMessageSliceBytes) {
    bytes = absl::StrCat(absl::string_view(output_).substr(0, payload_at_),
                         payload_.substr(0, kMessageSliceBytes));
    output_.erase(0, std::exchange(payload_at_, 0));
    payload_.remove_prefix(kMessageSliceBytes);
    return bytes;
  }
  EndPayload();
  bytes.swap(output_);
  FillOutput();
  return bytes;
}

void Subscriptions::End() {
  if (subscriber_ == nullptr) return;
  EndPayload();
  backlog_.clear();
  *backlog_bytes_ = reference_bytes_ = 0;
  changed_.insert(changed_.end(), fields_.begin(), fields_.end());
  if (!changed_.empty()) server_.hub.Change(subscriber_, std::move(changed_), /*adds=*/false);
  subscriber_ = nullptr;
  if (client_.is_subscribed()) --server_.counters.subscribed_clients;
  client_.channels = client_.patterns = client_.sharded_channels = 0;
}

}  // namespace ringleader::redis
