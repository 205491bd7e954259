#include "tests/simulation/key_value/prefix_checker.h"

#include <algorithm>

#include "absl/strings/str_cat.h"
#include "client/calls/errors.h"

namespace ringleader::simulation {

PrefixChecker::PrefixChecker(client::Connection& connection, BucketHandle bucket, Truth& truth,
                             View& view, Random random)
    : connection_(connection),
      bucket_(std::move(bucket)),
      truth_(truth),
      view_(view),
      random_(random) {
  watch_ = bucket_.WatchPrefix(kPrefix, [this](const absl::StatusOr<BucketEntries>& entries) {
    if (!entries.ok()) return;
    ++truth_.counts["state of a watch"];
    watched_ = entries->values;
    if (!IsState(watched_, watched_numbers_))
      truth_.violation("prefixes: a watch has delivered no state, or an earlier one");
  });
  for (const auto loop :
       {&PrefixChecker::ReadEntries, &PrefixChecker::ReadPage, &PrefixChecker::OpenFeed})
    connection_.executor().Post([this, loop] { Later(100, loop); });
}

PrefixChecker::Numbers PrefixChecker::Acknowledged() const {
  Numbers numbers;
  for (const auto& chain : truth_.chains) numbers.push_back(chain->acknowledged());
  return numbers;
}

// Raises `first` to the states that it finds.
bool PrefixChecker::IsState(const WriteChain::State& read, Numbers& first) const {
  for (size_t i = 0; i < first.size(); ++i) {
    const std::optional<size_t> number = truth_.chains[i]->FindState(read, first[i]);
    if (!number.has_value()) return false;
    first[i] = *number;
  }
  return std::ranges::includes(read, truth_.padding) &&
         std::ranges::all_of(read,
                             [](const auto& entry) { return entry.first.starts_with(kPrefix); });
}

bool PrefixChecker::IsFinal(const WriteChain::State& read) const {
  Numbers last = Acknowledged();
  return IsState(read, last);
}

void PrefixChecker::Later(int64_t pause_ms_max, void (PrefixChecker::*step)()) {
  connection_.executor().PostAfter(std::chrono::milliseconds(random_.Between(1, pause_ms_max)),
                                   std::bind_front(step, this));
}

void PrefixChecker::ReadEntries() {
  auto read = bucket_.EntriesAsync(kPrefix);
  const char* const kind = read.is_ready() ? "entries from the cache" : "entries";
  read.OnReady(
      [this, kind, first = Acknowledged()](const absl::StatusOr<BucketEntries>& entries) mutable {
        if (entries.ok()) ++truth_.counts[kind];
        if (entries.ok() && !IsState(entries->values, first))
          truth_.violation(absl::StrCat("prefixes: the ", kind, " are no state of their call"));
        if (!entries.ok() && !client::IsTransient(entries.status()))
          truth_.violation("prefixes: the entries have failed: " + entries.status().ToString());
        Later(random_.Chance(0.5) ? 5 : 400, &PrefixChecker::ReadEntries);
      });
}

void PrefixChecker::ReadPage() {
  const std::vector<std::string> keys = truth_.chains[random_.Below(truth_.chains.size())]->Keys();
  const BucketPageOptions options{
      .after = random_.Chance(0.3) ? "" : keys[random_.Below(keys.size())],
      .limit = static_cast<uint32_t>(random_.Between(1, 25)),
      .reverse = random_.Chance(0.5)};
  bucket_.PageAsync(kPrefix, options)
      .OnReady([this, options, first = Acknowledged()](const absl::StatusOr<BucketPage>& page) {
        if (page.ok()) CheckPage(options, *page, first);
        Later(600, &PrefixChecker::ReadPage);
      });
}

// Each key of the page's range must have had its value in the call, or have been missing.
void PrefixChecker::CheckPage(const BucketPageOptions& options, const BucketPage& page,
                              const Numbers& first) {
  ++truth_.counts["page"];
  const auto precedes = [&](const std::string& a, const std::string& b) {
    return options.reverse ? b < a : a < b;
  };
  WriteChain::State values;
  std::string previous = options.after;
  bool is_right = page.next.empty() ? page.entries.size() <= options.limit
                                    : page.entries.size() == options.limit;
  for (const auto& [key, entry] : page.entries) {
    is_right &= key.starts_with(kPrefix) && (previous.empty() || precedes(previous, key));
    values[previous = key] = entry.value;
  }
  const auto is_covered = [&](const std::string& key) {
    return (options.after.empty() || precedes(options.after, key)) &&
           (page.next.empty() || !precedes(page.next, key));
  };
  for (size_t i = 0; i < first.size(); ++i) {
    for (const std::string& key : truth_.chains[i]->Keys()) {
      const auto value = values.contains(key) ? std::optional(values[key]) : std::nullopt;
      is_right &= !is_covered(key) || truth_.chains[i]->HadValue(key, value, first[i]);
    }
  }
  for (const auto& [key, value] : truth_.padding)
    is_right &= !is_covered(key) || values[key] == value;
  if (!is_right)
    truth_.violation("prefixes: a page is out of order, lacks a key or has an old value");
}

// Small batches make the start last through splits.
void PrefixChecker::OpenFeed() {
  feed_.reset();
  if (truth_.restarts_feeds && random_.Chance(0.5)) view_ = {};
  const auto limit = static_cast<uint32_t>(random_.Chance(0.8) ? random_.Between(1, 4) : 1000);
  bucket_.ChangesAsync(kPrefix, {view_.position, limit})
      .OnReady([this](absl::StatusOr<BucketFeed> feed) {
        if (KindOf(feed.status()) == ErrorKind::kTrimmed)
          truth_.violation("feeds: a position is refused: " + feed.status().ToString());
        if (!feed.ok()) return Later(300, &PrefixChecker::OpenFeed);
        ++truth_.counts[view_.position.empty() ? "feed started" : "feed continued"];
        feed_ = *std::move(feed);
        ReadFeed();
      });
}

void PrefixChecker::ReadFeed() {
  feed_->NextAsync(std::chrono::milliseconds(500))
      .OnReady([this](const absl::StatusOr<ChangeBatch>& batch) {
        if (batch.ok()) {
          for (const BucketChange& change : batch->changes) Apply(change);
          view_.position = batch->position;
        } else if (!client::IsTransient(batch.status())) {
          return truth_.violation("feeds: one has failed: " + batch.status().ToString());
        }
        const bool restarts = truth_.restarts_feeds && random_.Chance(0.03);
        const int64_t pause_ms_max = !truth_.restarts_feeds || random_.Chance(0.7) ? 2
                                     : random_.Chance(0.9)                         ? 200
                                                                                   : 2000;
        Later(pause_ms_max, restarts ? &PrefixChecker::OpenFeed : &PrefixChecker::ReadFeed);
      });
}

void PrefixChecker::Apply(const BucketChange& change) {
  ++truth_.counts["change of a feed"];
  const auto old = view_.values.extract(change.key);
  bool is_next = change.old_value == (old.empty() ? std::nullopt : std::optional(old.mapped()));
  if (is_next && change.old_value.has_value()) {
    is_next = std::ranges::any_of(truth_.chains, [&](const auto& chain) {
      return chain->Follows(change.key, *change.old_value, change.value);
    });
  }
  if (!is_next) {
    truth_.violation(absl::StrCat("feeds: a change of ", change.key,
                                  " is missing or repeated: ", old.empty() ? "none" : old.mapped(),
                                  " was followed by ", change.old_value.value_or("none"), " -> ",
                                  change.value.value_or("none")));
  }
  if (change.value.has_value()) view_.values[change.key] = *change.value;
}

}  // namespace ringleader::simulation
