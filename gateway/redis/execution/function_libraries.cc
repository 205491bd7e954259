#include "gateway/redis/execution/function_libraries.h"

#include <utility>

#include "absl/strings/str_cat.h"
#include "redis/commands/call.h"

namespace ringleader::redis {
namespace {

constexpr int kLibraryChangeAttemptsMax = 1000;

// The name has no prefix that SCRIPT FLUSH erases.
Key LibrariesKey(const std::string& principal) {
  return {kScriptDatabase, "functions/" + principal};
}

absl::StatusOr<Libraries> LibrariesOf(const Slot& slot) {
  if (!slot.value.has_value()) return Libraries();
  const auto* const bytes = std::get_if<std::string>(&slot.value->data);
  std::optional<Libraries> libraries = bytes == nullptr ? std::nullopt : DecodeLibraries(*bytes);
  if (libraries.has_value()) return *std::move(libraries);
  return absl::DataLossError(
      "ERR the functions are stored in a format that this version cannot read");
}

absl::Status ChangeSlot(const std::function<absl::Status(Libraries&)>& change, Slot& slot) {
  ASSIGN_OR_RETURN(Libraries libraries, LibrariesOf(slot));
  RETURN_IF_ERROR(change(libraries));
  slot.is_changed = true;
  slot.value = Value{EncodeLibraries(libraries)};
  if (slot.value->bytes() > kValueBytesMax)
    return Refusal(
        absl::StrCat("all libraries together may have at most ", kValueBytesMax, " bytes"));
  if (libraries.empty()) slot.value.reset();
  return absl::OkStatus();
}

}  // namespace

void ReadLibraries(Store& store, const std::string& principal, Callback<Libraries> done) {
  store.Read(LibrariesKey(principal),
             [then = std::move(done)](const absl::StatusOr<Slot>& slot) mutable {
               then(slot.ok() ? LibrariesOf(*slot) : slot.status());
             });
}

void ChangeLibraries(Store& store, const std::string& principal,
                     const std::function<absl::Status(Libraries&)>& change, Done done,
                     int attempt) {
  Done repeat = [&store, principal, change, attempt,
                 then = std::move(done)](const absl::Status& status) mutable {
    if (!IsConflict(status) || attempt == kLibraryChangeAttemptsMax) return then(status);
    ChangeLibraries(store, principal, change, std::move(then), attempt + 1);
  };
  const Key key = LibrariesKey(principal);
  store.Load(
      {key}, {},
      [&store, key, change,
       then = std::move(repeat)](absl::StatusOr<Store::Snapshot> read) mutable {
        const absl::Status changed = read.ok() ? ChangeSlot(change, read->slots[0]) : read.status();
        changed.ok() ? store.Commit({{key, read->slots[0]}}, {}, std::move(then)) : then(changed);
      });
}

}  // namespace ringleader::redis
