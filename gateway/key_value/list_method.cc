// The method List. With values, all pages of a prefix are one state.
//
// The first call reads that state whole, and ListedStates holds it between the pages. A page token
// also has a digest of the entries so far. Any server can therefore continue from a newer state
// that begins with the same entries. While a long read goes on, the pages are empty.
#include <functional>
#include <memory>
#include <optional>
#include <string>
#include <utility>
#include <vector>

#include "absl/strings/numbers.h"
#include "absl/strings/str_cat.h"
#include "absl/strings/str_split.h"
#include "absl/strings/strip.h"
#include "client/key_value/prefixes/prefix_entries.h"
#include "client/key_value/prefixes/prefix_pages.h"
#include "gateway/key_value/methods.h"
#include "gateway/workers/buffer_limits.h"
#include "model/token.h"

namespace ringleader::gateway {
namespace {

using ListedState = std::shared_ptr<ListedStates::State>;

constexpr uint64_t kListedPageBytes = 1 << 20;
constexpr uint64_t kBesideListedEntryBytes = 16;
constexpr Duration kListedStateLife = std::chrono::seconds(60);
// A caller asks again at once after an empty page, and an abandoned read may delay writers.
constexpr Duration kUnfinishedStateLife = std::chrono::seconds(5);
constexpr absl::string_view kListedStateMark = "\x01state:";
// It begins the token of a hashed bucket. A server of 0.13 then fails the list, instead of joining
// two states.
constexpr absl::string_view kHashedStateMark = "\x01scan:1:1:0:1:";
// The packages give up an attempt after 3 s.
constexpr Duration kEmptyPageAfter = std::chrono::seconds(1);

// Bounds one state, and all that are held between their pages.
uint64_t ListedBytesMax() { return BufferLimit(256 << 20, 32 << 20); }

struct ListPosition {
  static std::optional<ListPosition> Of(absl::string_view token, bool is_ordered) {
    ListPosition position{is_ordered};
    if (token.empty()) return position;
    if (!is_ordered && !absl::ConsumePrefix(&token, kHashedStateMark)) return std::nullopt;
    const size_t mark = token.rfind(kListedStateMark);
    if (mark == absl::string_view::npos) return std::nullopt;
    const std::pair<absl::string_view, absl::string_view> numbers =
        absl::StrSplit(token.substr(mark + kListedStateMark.size()), ':');
    position.last_key = std::string(token.substr(0, mark));
    const bool is_valid = absl::SimpleAtoi(numbers.first, &position.state) &&
                          absl::SimpleAtoi(numbers.second, &position.digest);
    return is_valid ? std::optional(position) : std::nullopt;
  }
  std::string Token() const {
    return absl::StrCat(is_ordered ? "" : kHashedStateMark, last_key, kListedStateMark, state, ":",
                        digest);
  }

  bool is_ordered = false;
  std::string last_key = {};  // empty: before the first entry
  uint64_t state = 0;         // the id under which servers hold the state
  uint64_t digest = 0;
};

uint64_t DigestWithEntry(uint64_t digest, const std::string& key, const std::string& value) {
  return model::Xxh64(value, model::Xxh64(key, digest));
}

// The id stays the same, so a caller that alternates between servers finds a state at each.
void ReplyAndHold(const CallPointer& call, const ListedState& state, ListPosition position,
                  kv::v1::ListResponse& response) {
  if (position.state == 0) position.state = call->runtime().NewId() | 1;
  response.set_next_page_token(position.Token());
  const std::shared_ptr<ListedStates>& listed = call->shard().listed();
  const uint64_t number = listed->Put(position.state, state, ListedBytesMax());
  call->runtime().executor().PostAfter(
      state->outcome.has_value() ? kListedStateLife : kUnfinishedStateLife,
      [listed, number] { listed->Expire(number); });
  call->Reply(response);
}

bool BeginsAlike(const ListedStates::State& state, const ListPosition& position) {
  if (state.digested == std::pair(position.last_key, position.digest)) return true;
  uint64_t digest = 0;
  for (const auto& [key, value] : state.values) {
    if (key > position.last_key) break;
    digest = DigestWithEntry(digest, key, value);
  }
  return digest == position.digest;
}

void ReplyFromState(const CallPointer& call, const ListedState& state, ListPosition position) {
  if (!state->outcome->ok()) return call->Finish(*state->outcome);
  if (!BeginsAlike(*state, position)) {
    return call->Finish(absl::AbortedError(
        "the keys of the earlier pages have changed, and this server does not hold their state; "
        "list the prefix again"));
  }
  kv::v1::ListResponse response;
  auto next = state->values.upper_bound(position.last_key);
  for (uint64_t bytes = 0; next != state->values.end() && bytes < kListedPageBytes; ++next) {
    kv::v1::Entry& entry = *response.add_entries();
    entry.set_key(next->first);
    entry.set_value(next->second);
    bytes += next->first.size() + next->second.size() + kBesideListedEntryBytes;
    position.digest = DigestWithEntry(position.digest, next->first, next->second);
  }
  if (next == state->values.end()) return call->Reply(response);
  position.last_key = response.entries().rbegin()->key();
  state->digested = {position.last_key, position.digest};
  ReplyAndHold(call, state, std::move(position), response);
}

// The timer owns the state, and the read ends once nothing does.
void AwaitState(const CallPointer& call, const ListedState& state, const ListPosition& position) {
  if (state->outcome.has_value()) return ReplyFromState(call, state, position);
  Executor& executor = call->runtime().executor();
  const TimerId timer = executor.PostAfter(kEmptyPageAfter, [call, state, position] {
    state->on_outcome = nullptr;
    kv::v1::ListResponse empty;
    ReplyAndHold(call, state, position, empty);
  });
  state->on_outcome = [call, position, &executor, timer](const ListedState& read) {
    executor.Cancel(timer);
    ReplyFromState(call, read, position);
  };
}

absl::Status HoldListed(const ListedState& state, uint64_t bytes) {
  if (state == nullptr) return absl::CancelledError();
  if (bytes > ListedBytesMax())
    return key_value::EntriesExceed(absl::StrCat("this server's ", ListedBytesMax() >> 20, " MiB"));
  return bytes <= state->memory.bytes() || state->memory.TryAdd(bytes - state->memory.bytes())
             ? absl::OkStatus()
             : MakeError(ErrorKind::kThrottled, "this server has no memory for the entries now");
}

ListedState StartState(KeyValueShard& shard, const OpenedTable& bucket,
                       const key_value::BucketPrefix& prefix) {
  auto state = std::make_shared<ListedStates::State>(shard.parts().calls->budget());
  state->bucket = prefix.bucket;
  state->prefix = prefix.text;
  const std::weak_ptr<ListedStates::State> weak = state;
  const auto take = [weak](absl::StatusOr<key_value::PrefixEntries> entries) {
    const ListedState read = weak.lock();
    if (read == nullptr) return;
    read->outcome = entries.status();
    if (entries.ok()) read->values = std::move(entries->values);
    if (read->on_outcome) std::exchange(read->on_outcome, nullptr)(read);
  };
  key_value::ReadEntries(
      shard.Unchecked(bucket), prefix,
      [weak](uint64_t bytes) { return HoldListed(weak.lock(), bytes); }, take);
  return state;
}

// Each page is authorized, although it may need no read.
void ListEntries(const CallPointer& call, const kv::v1::ListRequest& request,
                 const OpenedTable& bucket) {
  const auto prefix = key_value::BucketPrefix::Of(bucket, request.prefix());
  if (!prefix.ok()) return call->Finish(prefix.status());
  if (!call->MayContinue(prefix->Query(), /*reveals=*/true)) return;
  const auto position = ListPosition::Of(request.page_token(), bucket.is_ordered());
  if (!position.has_value()) {
    return call->Finish(absl::FailedPreconditionError(
        "the page token is not from this release; list the prefix again"));
  }
  ListedState state =
      position->state == 0 ? nullptr : call->shard().listed()->Take(position->state);
  if (state == nullptr || state->bucket != prefix->bucket || state->prefix != prefix->text)
    state = StartState(call->shard(), bucket, *prefix);
  AwaitState(call, state, *position);
}

void ListOnlyKeys(const CallPointer& call, const kv::v1::ListRequest& request,
                  const OpenedTable& bucket) {
  key_value::ListKeys(bucket, request.prefix(), request.page_token())
      .OnReady([call](absl::StatusOr<key_value::ListedKeys> listed) {
        if (!listed.ok()) return call->Finish(listed.status());
        kv::v1::ListResponse response;
        for (std::string& key : listed->keys) response.add_entries()->set_key(std::move(key));
        response.set_next_page_token(listed->next_token);
        call->Reply(response);
      });
}

}  // namespace

void Serve(const CallPointer& call, kv::v1::ListRequest request) {
  const std::string name = request.bucket();
  const auto list = request.keys_only() ? &ListOnlyKeys : &ListEntries;
  call->OpenBucket(name, std::bind_front(list, call, std::move(request)));
}

}  // namespace ringleader::gateway
