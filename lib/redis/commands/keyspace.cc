#include "redis/commands/keyspace.h"

#include "absl/strings/str_cat.h"
#include "common/base/check.h"
#include "redis/commands/notifications.h"

namespace ringleader::redis {
namespace {

// Unlike StoredBytes, it encodes nothing.
size_t RoughBytesOf(const Key& key, const Slot& slot) {
  if (!slot.value.has_value() || slot.value->is_empty_collection()) return 0;
  return kKeyOverheadBytes + key.name.size() + slot.value->bytes();
}

}  // namespace

void Keyspace::Add(Key key, Slot slot) {
  if (slot.value.has_value() && IsExpired(slot.value->ends_ms(), now_ms_)) {
    slot.value.reset();
    slot.is_changed = true;
  }
  slot.stored_bytes = RoughBytesOf(key, slot);
  if (slot.value.has_value()) slot.stored_generation = slot.value->space().generation;
  if (slot.stored_generation != 0) {
    for (Tree& tree : slot.value->trees()) tree.ReadFrom(&pages());
  }
  CountTrees(slots_.try_emplace(std::move(key), std::move(slot)).first->second);
}

void Keyspace::CountTrees(Slot& slot) {
  const size_t bytes = slot.value.has_value() ? slot.value->TreeMemoryBytes() : 0;
  tree_bytes_ += bytes - std::exchange(slot.tree_bytes, bytes);
}

void Keyspace::LimitMemory(size_t bytes_max) {
  memory_bytes_max_ = bytes_max;
  ResetRoom();
}

void Keyspace::ResetRoom() {
  if (pages_ != nullptr)
    pages_->SetRoom(memory_bytes_max_ - std::min(memory_bytes_max_, charged_bytes_ + tree_bytes_));
}

absl::Status Keyspace::Reserve(size_t bytes) {
  return pages().Reserve(bytes) ? absl::OkStatus()
                                : absl::UnavailableError("ERR the command needs more memory");
}

absl::StatusOr<Value*> Keyspace::Find(const Key& key) {
  const auto found = slots_.find(key);
  if (found == slots_.end()) {
    NoteMissing(key);
    return absl::UnavailableError("ERR the key has not been read");
  }
  std::optional<Value>& value = found->second.value;
  const bool is_string = value.has_value() && value->trees().empty();
  const bool has_expired_fields = value.has_value() && value->expiring_hash() != nullptr &&
                                  !value->expiring_hash()->has_hidden_expired() &&
                                  IsExpired(value->changes_ms(), now_ms_);
  if ((saves_ || has_expired_fields) && !is_string &&
      std::exchange(found->second.saved_in, command_) != command_)
    undo_.slots.emplace_back(found, found->second);
  if (has_expired_fields) ExpireFields(found);
  found->second.is_read |= !saves_;
  return value.has_value() && !value->is_empty_collection() ? &*value : nullptr;
}

void Keyspace::ExpireFields(Slots::iterator slot) {
  Hash& hash = std::get<Hash>(slot->second.value->data);
  if (slot->second.stored_generation != 0) expired_hashes_.insert(slot->first);
  const bool has_hidden_more = hash.HideExpired(now_ms_);
  // The number of hidden fields is arbitrary while pages are missing.
  const size_t erased_bytes = hash.trees()[1].lacks_pages() ? 0 : hash.EraseHidden(erasable_bytes_);
  erasable_bytes_ -= std::min(erasable_bytes_, erased_bytes);
  slot->second.is_changed |= has_hidden_more || erased_bytes > 0;
  if (has_hidden_more) Notify(*this, 'h', "hexpired", slot->first);
}

absl::Status Keyspace::Expand(size_t bytes) {
  expanded_bytes_ += bytes;
  if (!has_overexpanded()) return absl::OkStatus();
  return Refusal(absl::StrCat("a command, a transaction or a script may expand bitmaps to at most ",
                              expanded_bytes_max_, " bytes"));
}

absl::StatusOr<std::string*> Keyspace::StringOf(Value& value) {
  const auto* const bitmap = std::get_if<Bitmap>(&value.data);
  if (bitmap == nullptr) return std::get_if<std::string>(&value.data);
  if (bitmap->length() > kReplyBytesMax) {
    return Refusal(absl::StrCat("this command needs a string of at most ", kReplyBytesMax,
                                " bytes; read a longer one with GETRANGE"));
  }
  if (bitmap->sparse().has_value()) RETURN_IF_ERROR(Expand(bitmap->length()));
  std::optional<std::string> text = bitmap->Read({0, bitmap->length()});
  if (!text.has_value()) return nullptr;
  if (bitmap->sparse().has_value()) Charge(text->size());
  return &value.data.emplace<std::string>(*std::move(text));
}

size_t Keyspace::GrownBytes() const {
  size_t sum = 0;
  for (const auto& [key, slot] : slots_) {
    const size_t bytes = slot.is_changed ? RoughBytesOf(key, slot) : 0;
    sum += bytes - std::min<size_t>(bytes, slot.stored_bytes);
  }
  return sum;
}

void Keyspace::Put(const Key& key, Value value) {
  if (IsExpired(value.ends_ms(), now_ms_)) return Erase(key);
  if (value.space().generation == 0) Charge(value.bytes());
  Replace(key, std::move(value));
}

void Keyspace::Erase(const Key& key) { Replace(key, std::nullopt); }

void Keyspace::Replace(const Key& key, std::optional<Value> value) {
  const auto [place, is_new] = slots_.try_emplace(key);
  Slot& slot = place->second;
  const auto is_absent = [](const std::optional<Value>& each) {
    return !each.has_value() || each->is_empty_collection();
  };
  if (!is_new && is_absent(slot.value) && is_absent(value)) return;
  if (std::exchange(slot.saved_in, command_) != command_) {
    std::optional<Value> old = std::exchange(slot.value, std::nullopt);
    std::optional<Slot>& saved = undo_.slots.emplace_back(place, std::nullopt).second;
    if (!is_new) saved.emplace(slot).value = std::move(old);
  }
  slot.value = std::move(value);
  MarkChanged(place);
}

void Keyspace::MarkChanged(Slots::iterator slot) {
  CHECK(slot != slots_.end()) << "a command has changed a key that it has not found";
  slot->second.is_changed = slot->second.is_written = true;
  slot->second.was_read |= std::exchange(slot->second.is_read, false);
  if (events_ != 0 && std::exchange(slot->second.changed_in, command_) != command_)
    changed_.push_back(slot);
}

uint64_t Keyspace::BeginCommand(bool writes, Random& random) {
  ++command_;
  saves_ = writes;
  undo_.slots.clear();
  undo_.publications = publications_.size();
  undo_.charged_bytes = charged_bytes_;
  undo_.erasable_bytes = erasable_bytes_;
  undo_.expanded_bytes = expanded_bytes_;
  undo_.hits = hits_;
  undo_.misses = misses_;
  changed_.clear();
  wait_.reset();
  ResetRoom();
  if (!std::exchange(is_repeating_, false)) seed_ = random.Next();
  return seed_;
}

void Keyspace::EndCommand() {
  for (const auto& [place, saved] : undo_.slots) CountTrees(place->second);
  ResetRoom();
}

void Keyspace::UndoCommand() {
  for (auto& [place, saved] : undo_.slots) {
    saved.has_value() ? void(place->second = *std::move(saved)) : void(slots_.erase(place));
  }
  undo_.slots.clear();
  changed_.clear();
  publications_.resize(undo_.publications);
  charged_bytes_ = undo_.charged_bytes;
  erasable_bytes_ = undo_.erasable_bytes;
  expanded_bytes_ = undo_.expanded_bytes;
  hits_ = undo_.hits;
  misses_ = undo_.misses;
  is_repeating_ = true;
}

PageSource& Keyspace::pages() {
  if (pages_ == nullptr) {
    pages_ = std::make_unique<PageSource>(cache_);
    ResetRoom();
  }
  return *pages_;
}

}  // namespace ringleader::redis
