#include "common/flow/byte_budget.h"

#include <algorithm>

namespace ringleader::flow {

bool ByteBudget::Charge::TryAdd(uint64_t bytes) {
  if (!budget_->TryAdd(use_, bytes)) return false;
  bytes_ += bytes;
  return true;
}

void ByteBudget::Charge::Set(uint64_t bytes) {
  if (bytes != bytes_)
    budget_->Add(use_, static_cast<int64_t>(bytes - std::exchange(bytes_, bytes)));
}

// Lasting bytes have their share whatever the work holds, because a burst must not end a watch.
bool ByteBudget::TryAdd(Use use, uint64_t bytes) {
  const uint64_t own = HeldFor(use) += bytes;
  if (use == Use::kWork ? held() <= bytes_max_ : own <= bytes_max_ / 2) return true;
  HeldFor(use) -= bytes;
  return false;
}

void ByteBudget::CutStalled() {
  if (held(Use::kUnread) < bytes_max_ / 4) return;
  std::vector<std::function<void()>> cuts;
  {
    MutexLock lock(mutex_);
    cuts = TakeStalled();
  }
  cut_streams_ += cuts.size();
  for (const auto& cut : cuts) cut();
}

bool ByteBudget::MakeRoom(const std::string& client) {
  if (HasRoom(client)) return true;
  CutStalled();
  return HasRoom(client);
}

// One legal response may fill the share, so the largest holder does not count against a light one.
bool ByteBudget::HasRoom(const std::string& client) {
  if (held(Use::kUnread) < bytes_max_ / 4) return true;
  MutexLock lock(mutex_);
  const auto own = clients_.find(client);
  if (own != clients_.end() && own->second.bytes > kLightClientBytesMax) return false;
  uint64_t largest = 0;
  for (const auto& [name, holder] : clients_) largest = std::max(largest, holder.bytes);
  return held(Use::kUnread) - largest < bytes_max_ / 2;
}

// Frees half of the heavy clients' share, so that the next messages need no search.
std::vector<std::function<void()>> ByteBudget::TakeStalled() {
  const Instant now = clock_.Now();
  const auto is_stalled = [&now](const Reader& reader) {
    return WaiterElapsed(reader.since_, now) >=
           kStallMin + kStallPerMiB * static_cast<int64_t>(reader.bytes_ >> 20);
  };
  std::vector<const Client*> holders;
  for (const auto& [name, client] : clients_) {
    if (WaiterElapsed(client.readers.begin()->second->since_, now) >= kStallMin)
      holders.push_back(&client);
  }
  std::ranges::stable_sort(holders, std::greater(), &Client::bytes);
  std::vector<Reader*> stalled;
  for (const Client* const client : holders) {
    for (const auto& placed : client->readers) {
      if (is_stalled(*placed.second)) stalled.push_back(placed.second);
    }
  }
  std::vector<std::function<void()>> cuts;
  for (Reader* const reader : stalled) {
    if (held(Use::kUnread) < bytes_max_ / 8) break;
    Move(*reader, 0);
    reader->is_cut_ = true;
    cuts.push_back(reader->cut_);
  }
  return cuts;
}

void ByteBudget::SetUnread(Reader& reader, uint64_t bytes) {
  MutexLock lock(mutex_);
  if (!reader.is_cut_ && bytes != reader.bytes_) Move(reader, bytes);
}

void ByteBudget::Move(Reader& reader, uint64_t bytes) {
  const uint64_t before = std::exchange(reader.bytes_, bytes);
  const auto client = clients_.try_emplace(reader.client_).first;
  uint64_t& own = client->second.bytes;
  unread_by_[own > kLightClientBytesMax ? 1 : 0] -= own;
  own += bytes - before;
  unread_by_[own > kLightClientBytesMax ? 1 : 0] += own;
  HeldFor(Use::kUnread) += bytes - before;
  if (before != 0 && bytes > before) return;
  client->second.readers.erase(reader.place_);
  if (bytes != 0) {
    reader.since_ = clock_.Now();
    client->second.readers.emplace(reader.place_ = ++places_, &reader);
  } else if (client->second.readers.empty()) {
    clients_.erase(client);
  }
}

}  // namespace ringleader::flow
