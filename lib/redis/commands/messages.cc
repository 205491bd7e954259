#include "redis/commands/messages.h"

#include <algorithm>
#include <set>

#include "absl/strings/str_cat.h"
#include "redis/protocol/glob.h"
#include "redis/protocol/numbers.h"

namespace ringleader::redis {
namespace {

constexpr char kPublicationFormat = 1;
// The time of a gateway that was removed from the directory, and has not learned of that yet.
constexpr int64_t kRemovedGatewayMs = 0;

// The subscriptions of one gateway. Either hash may be null.
struct Audience {
  std::string gateway;
  const Hash* channels = nullptr;
  std::vector<Field> patterns;
  bool is_overdue = false;  // its time in the directory has passed by this transaction's clock

  int64_t CountOnChannel(ChannelKind kind, absl::string_view channel) const {
    const std::string* const count =
        channels == nullptr ? nullptr : channels->Find(RegistryField(kind, channel));
    return count == nullptr ? 0 : ParseInteger(*count).value_or(0);
  }

  int64_t CountReceivers(const Publication& publication) const {
    int64_t sum = CountOnChannel(publication.kind, publication.channel);
    if (publication.kind != ChannelKind::kPlain) return sum;
    for (const auto& [field, count] : patterns) {
      if (MatchesGlob(field.substr(1), publication.channel)) sum += ParseInteger(count).value_or(0);
    }
    return sum;
  }
};

// A key that has not been read also gives null, so that one run finds all missing keys.
const Hash* FindRegistryHash(Keyspace& keyspace, std::string name) {
  const Value* const value = keyspace.Find({kMessageDatabase, std::move(name)}).value_or(nullptr);
  return value == nullptr ? nullptr : std::get_if<Hash>(&value->data);
}

// An overdue gateway is dead, or a clock is wrong. It gets messages until it is removed, because
// only the removal tells it of a loss.
std::vector<Audience> RecipientsOf(Keyspace& keyspace) {
  std::vector<Audience> audiences;
  const Hash* const directory = FindRegistryHash(keyspace, kDirectoryKey);
  if (directory == nullptr) return audiences;
  for (const auto& [gateway, time] : directory->Fields()) {
    const int64_t until_ms = ParseInteger(time).value_or(kRemovedGatewayMs);
    if (until_ms == kRemovedGatewayMs) continue;
    const Hash* const patterns =
        FindRegistryHash(keyspace, RegistryKey(gateway, ChannelKind::kPattern));
    audiences.push_back({std::string(gateway),
                         FindRegistryHash(keyspace, RegistryKey(gateway, ChannelKind::kPlain)),
                         patterns == nullptr ? std::vector<Field>() : patterns->Fields(),
                         until_ms < keyspace.now_ms()});
  }
  return audiences;
}

// Returns the gateways whose subscribers count in replies.
std::vector<Audience> AudiencesOf(Keyspace& keyspace) {
  std::vector<Audience> audiences = RecipientsOf(keyspace);
  std::erase_if(audiences, [](const Audience& audience) { return audience.is_overdue; });
  return audiences;
}

template <ChannelKind kind>
absl::Status Publish(Call& call) {
  if (call[1].size() > kChannelBytesMax || call[2].size() > kValueBytesMax) {
    return Refusal(absl::StrCat("a channel may have at most ", kChannelBytesMax,
                                " bytes, and a message ", kValueBytesMax));
  }
  RETURN_IF_ERROR(Check(call.guard, Action::kPublish, 0, &call[1]));
  Publication publication{kind, call[1], call[2]};
  int64_t receivers = 0;
  bool is_wanted = false;
  for (const Audience& audience : RecipientsOf(call.keyspace)) {
    const int64_t count = audience.CountReceivers(publication);
    is_wanted |= count > 0;
    if (!audience.is_overdue) receivers += count;
  }
  if (is_wanted && (kind != ChannelKind::kRedirect || !call[2].empty())) {
    call.keyspace.Charge(call[1].size() + call[2].size());
    call.keyspace.publications().push_back(std::move(publication));
  }
  return call.ReplyInteger(receivers);
}

absl::Status ListChannels(Call& call, ChannelKind kind) {
  const std::string pattern = call.size() == 3 ? call[2] : "*";
  RETURN_IF_ERROR(CheckPattern(pattern));
  RETURN_IF_ERROR(Check(call.guard, Action::kSubscribe, 0, nullptr));
  std::set<absl::string_view> channels;
  for (const Audience& audience : AudiencesOf(call.keyspace)) {
    if (audience.channels == nullptr) continue;
    for (const auto& [field, count] : audience.channels->Fields()) {
      if (field[0] == static_cast<char>(kind) && MatchesGlob(pattern, field.substr(1)))
        channels.insert(field.substr(1));
    }
  }
  call.reply.Array(channels.size());
  for (const absl::string_view channel : channels) call.reply.Bulk(channel);
  return absl::OkStatus();
}

absl::Status CountSubscribers(Call& call, ChannelKind kind) {
  const std::vector<Audience> audiences = AudiencesOf(call.keyspace);
  call.reply.Array(2 * (call.size() - 2));
  for (size_t at = 2; at < call.size(); ++at) {
    RETURN_IF_ERROR(Check(call.guard, Action::kSubscribe, 0, &call[at]));
    int64_t sum = 0;
    for (const Audience& audience : audiences) sum += audience.CountOnChannel(kind, call[at]);
    call.reply.Bulk(call[at]);
    call.reply.Integer(sum);
  }
  return absl::OkStatus();
}

absl::Status DescribeChannels(Call& call) {
  if (IsWord(call[1], "numsub")) return CountSubscribers(call, ChannelKind::kPlain);
  if (IsWord(call[1], "shardnumsub")) return CountSubscribers(call, ChannelKind::kSharded);
  if (call.size() <= 3 && IsWord(call[1], "channels"))
    return ListChannels(call, ChannelKind::kPlain);
  if (call.size() <= 3 && IsWord(call[1], "shardchannels"))
    return ListChannels(call, ChannelKind::kSharded);
  if (call.size() != 2 || !IsWord(call[1], "numpat")) return UnknownSubcommand(call.arguments);
  RETURN_IF_ERROR(Check(call.guard, Action::kSubscribe, 0, nullptr));
  std::set<absl::string_view> patterns;
  for (const Audience& audience : AudiencesOf(call.keyspace)) {
    for (const Field& pattern : audience.patterns) patterns.insert(pattern.first);
  }
  return call.ReplyCount(patterns.size());
}

absl::Status RenewGateway(Call& call) {
  ASSIGN_OR_RETURN(const int64_t stay_ms, IntegerOf(call[3]));
  ASSIGN_OR_RETURN(Hash* const directory, call.Open<Hash>(1));
  std::vector<std::string> ended;
  for (const auto& [gateway, until_ms] : directory->Fields()) {
    if (ParseInteger(until_ms).value_or(0) < call.keyspace.now_ms()) ended.emplace_back(gateway);
  }
  if (stay_ms == 0 && !call[2].empty()) ended.push_back(call[2]);
  for (const std::string& gateway : ended) {
    directory->Erase(gateway);
    for (const ChannelKind kind : {ChannelKind::kPlain, ChannelKind::kPattern})
      call.keyspace.Erase({kMessageDatabase, RegistryKey(gateway, kind)});
  }
  const bool has_counted = stay_ms != 0 && directory->Find(call[2]) != nullptr;
  // The reply may be lost, so the repetition must also find that the name has ended. The entry lets
  // a later renewal erase what this transaction adds to the registry.
  const bool is_removed = call[4] == "1" && !has_counted;
  if (stay_ms != 0) {
    directory->Put(call[2], absl::StrCat(is_removed ? kRemovedGatewayMs
                                                    : call.keyspace.latest_ms() + stay_ms));
  }
  if (stay_ms != 0 || !ended.empty()) call.MarkChanged(1);
  return call.ReplyInteger(has_counted ? 1 : 0);
}

}  // namespace

std::string RegistryKey(absl::string_view gateway, ChannelKind kind) {
  return absl::StrCat(kind == ChannelKind::kPattern ? "{bus}p:" : "{bus}c:", gateway);
}

std::string RegistryField(ChannelKind kind, absl::string_view name) {
  return absl::StrCat(std::string(1, static_cast<char>(kind)), name);
}

const Command& RenewCommand() {
  static constexpr Command kRenew = {"renew", 5, kWrites | kOtherKeys, RenewGateway};
  return kRenew;
}

const Command& RedirectCommand() {
  static constexpr Command kRedirect = {"redirect", 3, kOtherKeys, Publish<ChannelKind::kRedirect>,
                                        kNoKeys};
  return kRedirect;
}

std::map<std::string, std::vector<const Publication*>> RoutePublications(Keyspace& keyspace) {
  std::map<std::string, std::vector<const Publication*>> routed;
  for (const Audience& audience : RecipientsOf(keyspace)) {
    for (const Publication& publication : keyspace.publications()) {
      if (audience.CountReceivers(publication) > 0)
        routed[audience.gateway].push_back(&publication);
    }
  }
  return routed;
}

bool HasOverdueGateway(Keyspace& keyspace) {
  return std::ranges::any_of(RecipientsOf(keyspace), &Audience::is_overdue);
}

void EncodePublication(const Publication& publication, std::string& bytes) {
  bytes += {kPublicationFormat, static_cast<char>(publication.kind)};
  PutLengthPrefixed(publication.channel, bytes);
  PutLengthPrefixed(publication.payload, bytes);
  PutVarint(publication.subject.has_value() ? publication.subject->database + 1 : 0, bytes);
  if (publication.subject.has_value()) PutLengthPrefixed(publication.subject->name, bytes);
}

std::optional<std::vector<Publication>> DecodePublications(absl::string_view bytes) {
  std::vector<Publication> publications;
  Decoder decoder(bytes);
  while (decoder.remaining() > 0) {
    if (decoder.Byte() != kPublicationFormat) return std::nullopt;
    publications.push_back({static_cast<ChannelKind>(decoder.Byte()),
                            std::string(decoder.LengthPrefixed()),
                            std::string(decoder.LengthPrefixed())});
    if (const auto database = static_cast<int>(decoder.VarintUpTo(kDatabases)); database != 0)
      publications.back().subject = Key{database - 1, std::string(decoder.LengthPrefixed())};
  }
  if (!decoder.ok()) return std::nullopt;
  return publications;
}

std::vector<Command> MessageCommands() {
  return {{"publish", 3, kOtherKeys, Publish<ChannelKind::kPlain>, kNoKeys},
          {"spublish", 3, kOtherKeys, Publish<ChannelKind::kSharded>, kNoKeys},
          {"pubsub", -2, kOtherKeys, DescribeChannels, kNoKeys}};
}

}  // namespace ringleader::redis
