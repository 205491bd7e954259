// The method List. With values, all pages of a prefix are one state.
//
// In an ordered bucket, the first page of a large prefix reads that state whole, and ListedStates
// holds it. A page token also has a digest of the entries so far. Any server can therefore continue
// from a newer state that begins with the same entries.
//
// A hashed bucket may take minutes to scan, so its page token holds the scan's whole progress, and
// the last page validates all of them (stamped_scan.h).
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
#include "client/key_value/bucket_items.h"
#include "client/key_value/bucket_prefixes.h"
#include "client/key_value/stamped_scan.h"
#include "gateway/key_value/methods.h"
#include "gateway/workers/buffer_limits.h"
#include "model/token.h"

namespace ringleader::gateway {
namespace {

using ListedState = std::shared_ptr<const ListedStates::State>;

constexpr uint64_t kListedPageBytes = 1 << 20;
constexpr uint64_t kBesideListedEntryBytes = 16;
constexpr Duration kListedStateLife = std::chrono::seconds(60);
constexpr absl::string_view kListedStateMark = "\x01state:";
// It begins the token of a hashed bucket.
constexpr absl::string_view kScanMark = "\x01scan:";
// The packages give up an attempt after 3 s.
constexpr Duration kScannedPageTime = std::chrono::seconds(1);

// Bounds one state, and all that are held between their pages.
uint64_t ListedBytesMax() { return BufferLimit(256 << 20, 32 << 20); }

struct ListPosition {
  std::string last_key;  // empty: before the first page
  uint64_t state = 0;    // 0: the pages are read one by one
  uint64_t digest = 0;

  static ListPosition Of(const std::string& token) {
    const size_t mark = token.rfind(kListedStateMark.data());
    if (mark == std::string::npos) return {token};
    const std::pair<absl::string_view, absl::string_view> numbers =
        absl::StrSplit(absl::string_view(token).substr(mark + kListedStateMark.size()), ':');
    ListPosition position{token.substr(0, mark)};
    const bool is_valid = absl::SimpleAtoi(numbers.first, &position.state) &&
                          absl::SimpleAtoi(numbers.second, &position.digest);
    return is_valid ? position : ListPosition{token};
  }
  std::string Token() const { return absl::StrCat(last_key, kListedStateMark, state, ":", digest); }
};

uint64_t DigestWithEntry(uint64_t digest, const std::string& key, const std::string& value) {
  return model::Xxh64(value, model::Xxh64(key, digest));
}

void ReplyFromState(const CallPointer& call, const ListedState& state, ListPosition position) {
  kv::v1::ListResponse response;
  auto next = state->values.upper_bound(position.last_key);
  for (uint64_t bytes = 0; next != state->values.end() && bytes < kListedPageBytes; ++next) {
    kv::v1::Entry& entry = *response.add_entries();
    entry.set_key(next->first);
    entry.set_value(next->second);
    bytes += next->first.size() + next->second.size() + kBesideListedEntryBytes;
    position.digest = DigestWithEntry(position.digest, next->first, next->second);
  }
  if (next != state->values.end()) {
    position.last_key = response.entries().rbegin()->key();
    position.state = call->runtime().NewId() | 1;
    response.set_next_page_token(position.Token());
    call->shard().listed()->Put(position.state, state, ListedBytesMax());
    call->runtime().executor().PostAfter(
        kListedStateLife,
        [listed = call->shard().listed(), id = position.state] { listed->Take(id); });
  }
  call->Reply(response);
}

void ContinueInNewState(const CallPointer& call, const ListedState& state, ListPosition position) {
  uint64_t digest = 0;
  for (const auto& [key, value] : state->values) {
    if (key > position.last_key) break;
    digest = DigestWithEntry(digest, key, value);
  }
  if (digest == position.digest) return ReplyFromState(call, state, std::move(position));
  call->Finish(absl::AbortedError(
      "the keys of the earlier pages have changed, and this server does not hold their state; list "
      "the prefix again"));
}

void ReadListedState(const CallPointer& call, const OpenedTable& bucket, const std::string& prefix,
                     const ListPosition& position) {
  const auto state = std::make_shared<ListedStates::State>(call->shard().parts().calls->budget());
  state->bucket = bucket.name();
  state->prefix = prefix;
  const auto may_hold = [state](uint64_t bytes) {
    if (bytes > ListedBytesMax()) {
      return key_value::InvalidForBucket("the entries exceed this server's ",
                                         ListedBytesMax() >> 20,
                                         " MiB; read a longer prefix, or list only the keys");
    }
    return bytes <= state->memory.bytes() || state->memory.TryAdd(bytes - state->memory.bytes())
               ? absl::OkStatus()
               : MakeError(ErrorKind::kThrottled, "this server has no memory for the entries now");
  };
  key_value::ReadWholePrefix(bucket, prefix, may_hold)
      .OnReady([call, state, position](absl::StatusOr<BucketEntries> entries) {
        if (!entries.ok()) return call->Finish(entries.status());
        state->values = std::move(entries->values);
        ContinueInNewState(call, state, position);
      });
}

// Each page is authorized, although it needs no read.
void ContinueListedState(const CallPointer& call, const OpenedTable& bucket,
                         const std::string& prefix, const ListPosition& position) {
  const absl::StatusOr<data::v1::Request> read = key_value::WatchedPrefix(bucket, prefix);
  if (!read.ok()) return call->Finish(key_value::InBucket(bucket, read.status()));
  if (!call->MayContinue(*read, /*reveals=*/true)) return;
  const ListedState state = call->shard().listed()->Take(position.state);
  if (state == nullptr || state->bucket != bucket.name() || state->prefix != prefix)
    return ReadListedState(call, bucket, prefix, position);
  ReplyFromState(call, state, position);
}

std::string TokenOfScan(const key_value::ScanProgress& scan) {
  return absl::StrCat(kScanMark, scan.passes, ":", scan.expected, ":", scan.stamps, ":",
                      scan.has_returned_entries ? 1 : 0, ":", scan.last_key);
}

std::optional<key_value::ScanProgress> ScanOfToken(absl::string_view token) {
  key_value::ScanProgress scan;
  if (token.empty()) return scan;
  if (!absl::ConsumePrefix(&token, kScanMark)) return std::nullopt;
  const std::vector<absl::string_view> parts = absl::StrSplit(token, absl::MaxSplits(':', 4));
  if (parts.size() != 5 || !absl::SimpleAtoi(parts[0], &scan.passes) ||
      !absl::SimpleAtoi(parts[1], &scan.expected) || !absl::SimpleAtoi(parts[2], &scan.stamps))
    return std::nullopt;
  scan.has_returned_entries = parts[3] != "0";
  scan.last_key = std::string(parts[4]);
  return scan;
}

void ContinueScan(const CallPointer& call, const OpenedTable& bucket, const std::string& prefix,
                  key_value::ScanProgress progress) {
  const auto is_enough = [call](uint64_t bytes, Duration elapsed) {
    return bytes >= kListedPageBytes / 2 || elapsed >= kScannedPageTime || call->has_ended();
  };
  key_value::ScanOneState(bucket, prefix, std::move(progress), is_enough)
      .OnReady([call](absl::StatusOr<key_value::ScannedPart> part) {
        if (!part.ok()) return call->Finish(part.status());
        kv::v1::ListResponse response;
        for (auto& [key, value] : part->values) {
          kv::v1::Entry& entry = *response.add_entries();
          entry.set_key(key);
          entry.set_value(std::move(value));
        }
        if (part->rest.has_value()) response.set_next_page_token(TokenOfScan(*part->rest));
        call->Reply(response);
      });
}

void ListInBucket(const CallPointer& call, const kv::v1::ListRequest& request,
                  const OpenedTable& bucket) {
  if (!bucket.is_ordered() && !request.keys_only()) {
    if (std::optional<key_value::ScanProgress> scan = ScanOfToken(request.page_token()))
      return ContinueScan(call, bucket, request.prefix(), *std::move(scan));
  }
  const ListPosition position = ListPosition::Of(request.page_token());
  const bool is_one_state = bucket.is_ordered() && !request.keys_only();
  if (is_one_state && position.state != 0)
    return ContinueListedState(call, bucket, request.prefix(), position);
  auto reply = [call, bucket, prefix = request.prefix(),
                begins_state = is_one_state && position.last_key.empty()](
                   absl::StatusOr<key_value::PrefixPage> page) {
    if (!page.ok()) return call->Finish(page.status());
    if (begins_state && !page->last_key.empty()) return ReadListedState(call, bucket, prefix, {});
    kv::v1::ListResponse response;
    for (auto& [key, value] : page->entries) {
      kv::v1::Entry& entry = *response.add_entries();
      entry.set_key(std::move(key));
      entry.set_value(std::move(value));
    }
    response.set_next_page_token(page->last_key);
    call->Reply(response);
  };
  key_value::ReadPrefixPage(bucket, request.prefix(), request.keys_only(), position.last_key,
                            std::move(reply));
}

}  // namespace

void Serve(const CallPointer& call, kv::v1::ListRequest request) {
  const std::string name = request.bucket();
  call->OpenBucket(name, std::bind_front(&ListInBucket, call, std::move(request)));
}

}  // namespace ringleader::gateway
