#include "client/key_value/prefixes/prefix_pages.h"

#include <algorithm>
#include <map>
#include <memory>
#include <optional>
#include <utility>

#include "absl/strings/strip.h"
#include "client/calls/client_request.h"
#include "client/key_value/bucket_items.h"
#include "client/key_value/bucket_lifetimes.h"
#include "client/key_value/prefixes/bucket_prefix.h"
#include "common/probes/mutants.h"
#include "model/item_codec.h"

namespace ringleader::key_value {
namespace {

constexpr uint32_t kPageEntriesMax = 10'000;
constexpr uint64_t kPageEntriesBytes = 1 << 20;
// A page of keys ends early once it has passed this much of their values.
constexpr uint64_t kListedScanBytesMax = 8 << 20;
constexpr int kPageRestartsMax = 8;
// It begins the token of a hashed bucket's sorted keys. Any other token is a plain key.
constexpr absl::string_view kSortedMark =
    "\x01"
    "after:";

void AskOnlyForKeys(data::v1::Expressions& expressions) {
  expressions.set_projection(absl::StrCat("#key, ", kBucketExpiry));
  (*expressions.mutable_names())["#key"] = kBucketKey;
}

// PageMerge keeps the first live entries that it has seen, and one more, the **witness**, which
// shows that the page is not the last. It reads on until no part can have a key before the witness.
class PageMerge : public std::enable_shared_from_this<PageMerge> {
 public:
  // The first page of keys is empty if the bucket is not sorted.
  using Done = Callback<std::optional<BucketPage>>;

  PageMerge(OpenedTable bucket, BucketPrefix prefix, BucketPageOptions options, bool keys_only,
            Done done)
      : bucket_(std::move(bucket)),
        prefix_(std::move(prefix)),
        options_(std::move(options)),
        keys_only_(keys_only),
        done_(std::move(done)) {}

  void Start() {
    const std::string& after = options_.after;
    const bool is_within = !after.empty() && after.starts_with(prefix_.text);
    if (!after.empty() && !is_within && precedes_(prefix_.text, after))
      return done_(std::optional(BucketPage()));
    parts_.clear();
    has_split_ = false;
    for (const PrefixPart& tokens : prefix_.Parts(runtime_.router().map())) {
      data::v1::Request request = prefix_.Query(tokens.first_token);
      data::v1::Query& query = *request.mutable_query();
      query.set_backward(options_.reverse);
      if (is_within) query.set_exclusive_start_key(model::EncodeItem(BucketItem(bucket_, after)));
      if (keys_only_) AskOnlyForKeys(*query.mutable_expressions());
      parts_.push_back({tokens, std::move(request)});
    }
    ReadMore();
  }

 private:
  struct Part {
    PrefixPart tokens;
    std::optional<data::v1::Request> next_page;
    std::optional<std::string> passed = std::nullopt;  // it has no unread key up to this one
  };
  struct Order {
    bool operator()(const std::string& a, const std::string& b) const {
      return is_reverse ? b < a : a < b;
    }
    bool is_reverse = false;
  };

  uint64_t BytesOfLast() const {
    return entries_.rbegin()->first.size() + entries_.rbegin()->second.value.size();
  }
  bool HasWitness() const {
    return entries_.size() > options_.limit ||
           (!entries_.empty() && bytes_ - BytesOfLast() >= kPageEntriesBytes);
  }
  bool IsNeeded(const Part& part) const {
    if (!part.next_page.has_value()) return false;
    if (!part.passed.has_value()) return true;
    return !HasWitness() ||
           (precedes_(*part.passed, entries_.rbegin()->first) && !MUTANT("page-trusts-one-wave"));
  }

  // The keys are spread evenly, so a little more than its share is nearly always enough of a part.
  // Each further wave asks for twice as much, because the items may have expired.
  void ReadMore() {
    const uint32_t wanted = options_.limit + 1;
    const auto share = static_cast<uint32_t>(wanted / parts_.size());
    const uint32_t limit = std::min(wanted, share + share / 2 + 4) << std::min(waves_++, 12);
    const auto read = [self = shared_from_this(), limit](size_t number, PartDone done) {
      self->ReadPart(self->parts_[number], limit, std::move(done));
    };
    ForEachPart(parts_.size(), read, [self = shared_from_this()] { self->EndWave(); });
  }

  void ReadPart(Part& part, uint32_t limit, PartDone done) {
    if (!IsNeeded(part) || !status_.ok()) return done();
    data::v1::Request request = *part.next_page;
    request.mutable_query()->set_limit(limit);
    request.mutable_query()->mutable_prefix()->set_bytes_max(
        PageBytesOfPart(2 * kPageEntriesBytes, parts_.size()));
    ReadWithTime(bucket_, std::move(request),
                 [this, &part, done](const data::v1::Response& response, Lifetimes& lifetimes) {
                   status_.Update(TakePage(part, response, lifetimes));
                   done();
                 });
  }

  absl::Status TakePage(Part& part, const data::v1::Response& response, Lifetimes& lifetimes) {
    RETURN_IF_ERROR(prefix_.StatusOf(response, runtime_.router().map()));
    const data::v1::Page& page = response.page();
    has_split_ |= prefix_.HasSplit(part.tokens, page);
    is_unsorted_ |= page.is_unsorted();
    scanned_bytes_ += page.scanned_bytes();
    part.passed.reset();
    for (int i = 0; i < page.items_size(); ++i) {
      ASSIGN_OR_RETURN(StoredEntry entry, DecodeStoredEntry(page.items(i), runtime_.clock()));
      auto& [key, stored] = entry;
      if (i + 1 == page.items_size() && !page.is_unsorted()) part.passed = key;
      if (!lifetimes.IsLive(stored.expires_ms)) continue;
      const ReadResult read{.found = true,
                            .item_version = i < page.versions_size() ? page.versions(i) : 0,
                            .incarnation = response.incarnation()};
      const std::optional<ExpiryTime> expires_at = stored.expires_at();
      Add(std::move(key), {std::move(stored.value), read.version(), expires_at});
    }
    if (!ContinueAfter(page, *part.next_page)) part.next_page.reset();
    return absl::OkStatus();
  }

  // A key keeps its first value, so an entry that was dropped is never needed again.
  void Add(std::string key, BucketEntry entry) {
    if (!options_.after.empty() && !precedes_(options_.after, key)) return;
    const uint64_t bytes = key.size() + entry.value.size();
    if (entries_.try_emplace(std::move(key), std::move(entry)).second) bytes_ += bytes;
    while (HasWitness()) {
      bytes_ -= BytesOfLast();
      auto last = entries_.extract(std::prev(entries_.end()));
      if (HasWitness()) continue;
      entries_.insert(entries_.end(), std::move(last));
      bytes_ += BytesOfLast();
      break;
    }
  }

  void EndWave() {
    if (!status_.ok()) return done_(InBucket(bucket_, status_));
    if (has_split_) return Restart();
    if (keys_only_ && is_unsorted_ && options_.after.empty())
      return done_(std::optional<BucketPage>());
    const Part* hindmost = nullptr;
    for (const Part& part : parts_) {
      if (!IsNeeded(part)) continue;
      if (!keys_only_ || scanned_bytes_ < kListedScanBytesMax || !part.passed.has_value())
        return ReadMore();
      if (hindmost == nullptr || precedes_(*part.passed, *hindmost->passed)) hindmost = &part;
    }
    BucketPage page;
    if (hindmost != nullptr) {
      page.next = *hindmost->passed;
      entries_.erase(entries_.upper_bound(page.next), entries_.end());
    } else if (HasWitness()) {
      entries_.erase(std::prev(entries_.end()));
      page.next = entries_.rbegin()->first;
    }
    page.entries.reserve(entries_.size());
    while (!entries_.empty()) {
      auto first = entries_.extract(entries_.begin());
      page.entries.emplace_back(std::move(first.key()), std::move(first.mapped()));
    }
    done_(std::optional(std::move(page)));
  }

  void Restart() {
    if (++restarts_ > kPageRestartsMax)
      return done_(
          InBucket(bucket_, MakeError(ErrorKind::kUnavailable, "a partition is splitting")));
    runtime_.Pause(kSplitPause * restarts_).OnReady([self = shared_from_this()](bool) {
      self->Start();
    });
  }

  const OpenedTable bucket_;
  Runtime& runtime_ = bucket_.runtime();
  const BucketPrefix prefix_;
  const BucketPageOptions options_;
  const bool keys_only_;
  const Order precedes_{options_.reverse};
  Done done_;
  std::vector<Part> parts_;
  std::map<std::string, BucketEntry, Order> entries_{precedes_};
  uint64_t bytes_ = 0;
  uint64_t scanned_bytes_ = 0;
  int waves_ = 0;
  absl::Status status_;
  bool has_split_ = false;
  bool is_unsorted_ = false;
  int restarts_ = 0;
};

absl::StatusOr<ListedKeys> KeysOfScan(const data::v1::Response& response, Lifetimes& lifetimes) {
  ASSIGN_OR_RETURN(const QueryPage page, client::QueryPageOf(response));
  ListedKeys listed{.next_token = Get<std::string>(page.last_key, kBucketKey).value_or("")};
  for (const Item& item : page.items) {
    if (!lifetimes.IsLive(item)) continue;
    ASSIGN_OR_RETURN(listed.keys.emplace_back(), Get<std::string>(item, kBucketKey));
  }
  return listed;
}

void ScanKeys(const OpenedTable& bucket, const BucketPrefix& prefix, const std::string& after,
              Callback<ListedKeys> done) {
  data::v1::Request request = prefix.Scan();
  data::v1::Scan& scan = *request.mutable_scan();
  AskOnlyForKeys(*scan.mutable_expressions());
  if (!after.empty()) scan.set_exclusive_start_key(model::EncodeItem(BucketItem(bucket, after)));
  ReadWithTime(bucket, std::move(request),
               [bucket, reply = std::move(done)](const data::v1::Response& response,
                                                 Lifetimes& lifetimes) mutable {
                 absl::StatusOr<ListedKeys> listed = KeysOfScan(response, lifetimes);
                 listed.ok() ? reply(std::move(listed)) : reply(InBucket(bucket, listed.status()));
               });
}

void ListKeysAfter(const OpenedTable& bucket, const BucketPrefix& prefix, absl::string_view token,
                   Callback<ListedKeys> done) {
  const bool is_sorted =
      prefix.is_ordered || absl::ConsumePrefix(&token, kSortedMark) ||
      (token.empty() && RequirePrefixes(bucket.runtime().router().map(), "").ok());
  if (!is_sorted) return ScanKeys(bucket, prefix, std::string(token), std::move(done));
  auto take = [bucket, prefix,
               reply = std::move(done)](absl::StatusOr<std::optional<BucketPage>> page) mutable {
    if (!page.ok()) return reply(page.status());
    if (!page->has_value()) return ScanKeys(bucket, prefix, "", std::move(reply));
    ListedKeys listed;
    for (auto& [key, entry] : (*page)->entries) listed.keys.push_back(std::move(key));
    if (!(*page)->next.empty())
      listed.next_token = absl::StrCat(prefix.is_ordered ? "" : kSortedMark, (*page)->next);
    reply(std::move(listed));
  };
  std::make_shared<PageMerge>(bucket, prefix,
                              BucketPageOptions{std::string(token), kPageEntriesMax},
                              /*keys_only=*/true, std::move(take))
      ->Start();
}

absl::Status CheckPage(const OpenedTable& bucket, const BucketPageOptions& options) {
  if (options.limit == 0 || options.limit > kPageEntriesMax)
    return InvalidForBucket("the limit of a page must be from 1 to 10,000");
  if (!options.after.empty()) RETURN_IF_ERROR(CheckBucketKey(bucket, options.after, "key `after`"));
  return RequirePrefixes(bucket.runtime().router().map(), "pages");
}

}  // namespace

Future<absl::StatusOr<BucketPage>> ReadBucketPage(const OpenedTable& bucket,
                                                  absl::string_view prefix,
                                                  const BucketPageOptions& options) {
  return bucket.runtime().OnExecutor<BucketPage>(
      [bucket, named = BucketPrefix::Of(bucket, prefix), options](auto done) {
        const absl::Status valid =
            named.ok() ? InBucket(bucket, CheckPage(bucket, options)) : named.status();
        if (!valid.ok()) return done(valid);
        const auto take = [done](absl::StatusOr<std::optional<BucketPage>> page) {
          page.ok() ? done(**std::move(page)) : done(page.status());
        };
        std::make_shared<PageMerge>(bucket, *named, options, /*keys_only=*/false, take)->Start();
      });
}

Future<absl::StatusOr<ListedKeys>> ListKeys(const OpenedTable& bucket, absl::string_view prefix,
                                            absl::string_view token) {
  return bucket.runtime().OnExecutor<ListedKeys>(
      [bucket, named = BucketPrefix::Of(bucket, prefix), after = std::string(token)](auto done) {
        named.ok() ? ListKeysAfter(bucket, *named, after, done) : done(named.status());
      });
}

}  // namespace ringleader::key_value
