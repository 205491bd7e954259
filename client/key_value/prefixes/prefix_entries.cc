#include "client/key_value/prefixes/prefix_entries.h"

#include <algorithm>
#include <memory>
#include <utility>
#include <vector>

#include "client/cache/page_forms.h"
#include "client/key_value/bucket_items.h"
#include "client/key_value/bucket_lifetimes.h"
#include "client/key_value/prefixes/prefix_reader.h"

namespace ringleader::key_value {
namespace {

// CollectedEntries holds the newest value of each key, also an expired one.
class CollectedEntries {
 public:
  void Put(std::string key, std::optional<StoredValue> stored) {
    auto place =
        values_.empty() || values_.rbegin()->first < key ? values_.end() : values_.lower_bound(key);
    if (place != values_.end() && place->first == key) {
      bytes_ -= key.size() + place->second.size() + kBesideEntryBytes;
      expiries_.erase(key);
      place = values_.erase(place);
    }
    if (!stored.has_value()) return;
    bytes_ += key.size() + stored->value.size() + kBesideEntryBytes;
    if (stored->expires_ms.has_value()) expiries_.emplace(key, *stored->expires_ms);
    values_.emplace_hint(place, std::move(key), std::move(stored->value));
  }

  // Gives up the live values, unless a lifetime is in doubt.
  std::optional<PrefixEntries> TakeLive(Lifetimes lifetimes) {
    std::vector<const std::string*> expired;
    for (const auto& [key, expires_ms] : expiries_) {
      if (!lifetimes.IsLive(expires_ms)) expired.push_back(&key);
    }
    if (lifetimes.is_in_doubt()) return std::nullopt;
    for (const std::string* key : expired) values_.erase(*key);
    return PrefixEntries{std::move(values_), lifetimes.certain_for()};
  }

  uint64_t bytes() const { return bytes_; }

 private:
  std::map<std::string, std::string> values_;
  std::map<std::string, int64_t> expiries_;
  uint64_t bytes_ = 0;
};

class EntriesRead final : public PrefixReader::Owner,
                          public std::enable_shared_from_this<EntriesRead> {
 public:
  EntriesRead(const OpenedTable& bucket, const BucketPrefix& prefix, EntriesSizeCheck may_hold,
              Callback<PrefixEntries> done)
      : bucket_(bucket),
        may_hold_(std::move(may_hold)),
        done_(std::move(done)),
        reader_(prefix, *this, runtime_.router(), runtime_.clock(), runtime_.NewId(),
                /*uses_cache=*/true) {}

  void Read() { reader_.Read(std::bind_front(&EntriesRead::Judge, shared_from_this())); }

 private:
  // A second read asks the nodes for changes, and so for their time.
  void Judge(const absl::StatusOr<PrefixReader::Effort>& read) {
    if (!read.ok()) return done_(InBucket(bucket_, read.status()));
    std::optional<PrefixEntries> live = collected_.TakeLive(Lifetimes(runtime_.clock()));
    if (live.has_value()) return done_(*std::move(live));
    if (!by_node_.has_value()) return Read();
    live = collected_.TakeLive(*by_node_);
    live->certain_for = Duration(0);
    done_(*std::move(live));
  }

  void Send(data::v1::Request request, PrefixReader::Reply reply) override {
    if (request.wants_time()) {
      return ReadWithTime(bucket_, std::move(request),
                          [self = shared_from_this(), take = std::move(reply)](
                              const data::v1::Response& response, Lifetimes& lifetimes) {
                            self->by_node_ = lifetimes;
                            take(response);
                          });
    }
    client::CachedReads* const cache = bucket_.sender().cached_reads();
    cache == nullptr ? bucket_.Execute(std::move(request), std::move(reply))
                     : cache->ReadPage(std::move(request), std::move(reply));
  }
  void Pause(Duration pause, std::function<void()> then) override {
    runtime_.Pause(pause).OnReady([next = std::move(then)](bool) { next(); });
  }
  void Clear() override { collected_ = {}; }
  absl::Status Take(std::string key, std::optional<StoredValue> value) override {
    collected_.Put(std::move(key), std::move(value));
    return may_hold_(collected_.bytes());
  }

  const OpenedTable bucket_;
  Runtime& runtime_ = bucket_.runtime();
  const EntriesSizeCheck may_hold_;
  Callback<PrefixEntries> done_;
  PrefixReader reader_;
  CollectedEntries collected_;
  std::optional<Lifetimes> by_node_;  // of the latest response with a time
};

}  // namespace

absl::Status EntriesExceed(absl::string_view limit) {
  return InvalidForBucket("the entries exceed ", limit, "; read them with `page`");
}

// Each page names the end of its part, so the pages lead around the ring without a map. They are
// one state if all were leased at one instant, which the second look at each shows.
std::optional<PrefixEntries> EntriesFromCache(const OpenedTable& bucket,
                                              const BucketPrefix& prefix) {
  client::CachedReads* const cache = bucket.sender().cached_reads();
  if (cache == nullptr || bucket.runtime().IsForked()) return std::nullopt;
  const ClusterClock& clock = bucket.runtime().clock();
  CollectedEntries collected;
  std::vector<std::pair<data::v1::Request, uint64_t>> earlier;  // with their log indexes
  for (data::v1::Request query = CachedPageQuery(prefix, 0);;) {
    data::v1::Page page;
    QueryPage found;
    const auto unpack = [&](absl::string_view packed) {
      found = client::UnpackPage(packed, &page);
    };
    if (!cache->FindPage(query, unpack) || page.more_changes()) return std::nullopt;
    for (Item& item : found.items) {
      absl::StatusOr<StoredEntry> entry = TakeStoredEntry(item, clock);
      if (!entry.ok()) return std::nullopt;
      collected.Put(std::move(entry->first), std::move(entry->second));
    }
    const bool ends_part = page.last_evaluated_key().empty() && page.scan_next() == 0;
    if (ends_part && (prefix.is_ordered || page.last_token() == UINT64_MAX)) break;
    earlier.emplace_back(query, page.position().index());
    if (!ContinueAfter(page, query)) query = CachedPageQuery(prefix, page.last_token() + 1);
  }
  for (const auto& [query, index] : earlier) {
    if (!cache->HoldsPage(query, index)) return std::nullopt;
  }
  return collected.TakeLive(Lifetimes(clock));
}

void ReadEntries(const OpenedTable& bucket, const BucketPrefix& prefix, EntriesSizeCheck may_hold,
                 Callback<PrefixEntries> done) {
  std::make_shared<EntriesRead>(bucket, prefix, std::move(may_hold), std::move(done))->Read();
}

}  // namespace ringleader::key_value
