#include "gateway/redis/server/client_directory.h"

#include <utility>

#include "gateway/redis/server/client_commands.h"

namespace ringleader::redis {
namespace {

constexpr char kClientsFormat = 1;
constexpr Duration kNameCheckPeriod = std::chrono::milliseconds(500);
constexpr Duration kClientsRenewalPeriod = std::chrono::seconds(10);
constexpr int64_t kClientsStayMs = 30'000;
constexpr size_t kListedBytesMax = 3 << 20;

Record ClientsRecord(Store& store) {
  Record record{kMessageDatabase, kClientQueue};
  PutFixed64(store.shared().origin, record.name);
  return record;
}

void DecodeClients(const Record& record, int64_t now_ms, std::vector<ListedClient>& clients) {
  Decoder decoder(record.data);
  if (decoder.Byte() != kClientsFormat || static_cast<int64_t>(decoder.Fixed64()) < now_ms) return;
  const auto text = [&decoder] { return std::string(decoder.LengthPrefixed()); };
  while (decoder.remaining() > 0)
    clients.push_back({decoder.Varint(), text(), text(), decoder.Byte() % kDatabases,
                       decoder.Byte() != 0, text()});
}

void ReadClientsAfter(Store& store, const std::string& after, std::vector<ListedClient> clients,
                      Callback<std::vector<ListedClient>> done) {
  auto take = [&store, found = std::move(clients),
               then = std::move(done)](const absl::StatusOr<Store::Records>& read) mutable {
    if (!read.ok()) return absl::IsNotFound(read.status()) ? then(found) : then(read.status());
    for (const Record& record : read->records) {
      if (record.name != ClientsRecord(store).name)
        DecodeClients(record, store.RoughlyNow(), found);
    }
    if (!read->has_more || read->records.empty()) return then(std::move(found));
    ReadClientsAfter(store, read->records.back().name, std::move(found), std::move(then));
  };
  store.ReadRecords({.prefix = {kMessageDatabase, kClientQueue}, .after = after}, std::move(take));
}

}  // namespace

void ClientDirectory::ReadOthers(Store& store, Callback<std::vector<ListedClient>> done) {
  if (!store.shared().databases[kMessageDatabase].exists) return done(std::vector<ListedClient>());
  ReadClientsAfter(store, "", {}, std::move(done));
}

void ClientDirectory::Start() {
  engine_.executor.PostAfter(kNameCheckPeriod, [this] {
    const bool is_due = counters_.name_changes != published_changes_ ||
                        (published_.has_value() &&
                         HolderElapsed(*published_, engine_.clock.Now()) >= kClientsRenewalPeriod);
    if (!is_due) return Start();
    Publish();
  });
}

void ClientDirectory::Publish() {
  const auto bytes = std::make_shared<std::string>();
  const auto add = [bytes, now = engine_.clock.Now()](const ClientState& client) {
    if (client.name.empty() || bytes->size() >= kListedBytesMax) return ClientFate::kStays;
    PutVarint(client.id, *bytes);
    PutLengthPrefixed(client.login.principal(), *bytes);
    PutLengthPrefixed(client.address, *bytes);
    *bytes += {static_cast<char>(client.database), static_cast<char>(client.is_subscribed())};
    PutLengthPrefixed(DescribeClient(client, now), *bytes);
    return ClientFate::kStays;
  };
  visit_(add, [this, bytes, changes = counters_.name_changes.load()] { Write(*bytes, changes); });
}

void ClientDirectory::Write(const std::string& clients, uint64_t changes) {
  Record record = ClientsRecord(engine_.store);
  record.is_erased = clients.empty();
  record.expires_ms = engine_.store.RoughlyNow() + kClientsStayMs;
  record.data = {kClientsFormat};
  PutFixed64(static_cast<uint64_t>(record.expires_ms), record.data);
  record.data += clients;
  published_ = clients.empty() ? std::nullopt : std::make_optional(engine_.clock.Now());
  engine_.store.Commit({}, {std::move(record)}, [this, changes](const absl::Status& status) {
    published_changes_ = status.ok() ? changes : 0;
    Start();
  });
}

}  // namespace ringleader::redis
