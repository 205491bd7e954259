#include "gateway/redis/execution/script_library.h"

#include <utility>

#include "absl/strings/ascii.h"
#include "gateway/redis/scripts/script_name.h"

namespace ringleader::redis {
namespace {

constexpr size_t kScriptNameBytes = 40;
constexpr int64_t kScriptLifetimeMs = int64_t{24} * 3600 * 1000;

}  // namespace

void ScriptLibrary::Find(const std::string& principal, const std::string& name,
                         Callback<std::optional<std::string>> done) {
  if (name.size() != kScriptNameBytes) return done(std::optional<std::string>());
  store_.Read({kScriptDatabase, PrefixOf(principal) + absl::AsciiStrToLower(name)},
              [done = std::move(done)](absl::StatusOr<Slot> slot) mutable {
                if (!slot.ok()) return done(slot.status());
                std::string* const text = slot->value.has_value()
                                              ? std::get_if<std::string>(&slot->value->data)
                                              : nullptr;
                done(text == nullptr ? std::nullopt : std::make_optional(std::move(*text)));
              });
}

void ScriptLibrary::Add(const std::string& principal, const std::string& text, bool permanent,
                        Done done) {
  const Key key{kScriptDatabase, PrefixOf(principal) + ScriptName(text)};
  store_.Read(key, [=, this, done = std::move(done)](const absl::StatusOr<Slot>& slot) mutable {
    if (!slot.ok()) return done(slot.status());
    const int64_t now_ms = store_.RoughlyNow();
    if (const std::optional<Value>& known = slot->value; known.has_value()) {
      const bool lasts = !permanent && known->expires_ms > now_ms + kScriptLifetimeMs / 2;
      if (known->expires_ms == 0 || lasts) return done(absl::OkStatus());
    }
    const Value value{text, permanent ? 0 : now_ms + kScriptLifetimeMs};
    store_.Overwrite({{key, Slot{.value = value, .is_changed = true}}}, std::move(done));
  });
}

}  // namespace ringleader::redis
