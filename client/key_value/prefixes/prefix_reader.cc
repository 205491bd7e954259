#include "client/key_value/prefixes/prefix_reader.h"

#include <algorithm>

#include "common/base/status.h"
#include "common/probes/mutants.h"
#include "common/probes/rare_branches.h"
#include "ringleader/error.h"

namespace ringleader::key_value {
namespace {

// Small items grow to over twice their size in a page, and a cache takes pages of 256 KiB.
constexpr uint32_t kCachedPrefixPageBytes = 96 << 10;
constexpr uint64_t kRoundPageBytes = 2 << 20;
// A split, an election or an overrun of a leader's memory makes a read start again.
constexpr int kPrefixRestartsMax = 8;
constexpr int kSpoiledRoundsBeforeHold = 2;
constexpr int kSpoiledRoundsMax = 256;
// No hold helps a round that takes longer than the longest one.
constexpr int kSlowRoundsMax = 8;
constexpr std::chrono::milliseconds kFirstHold{25};
constexpr std::chrono::milliseconds kLongestHold{500};

}  // namespace

struct PrefixReader::Progress {
  bool has_ended_round() const { return must_restart || !status.ok(); }

  Done done;
  Effort effort = {};
  int restarts = 0;
  int spoiled_rounds = 0;
  int slow_rounds = 0;  // of the latest spoiled ones, in a row
  std::chrono::milliseconds hold{0};
  Duration hold_ends = Duration::min();  // by the router's time
  // The rest is of the current round.
  Duration began{0};
  uint32_t new_hold_ms = 0;
  absl::Status status = absl::OkStatus();
  bool must_restart = false;
  bool has_split = false;
  bool has_pages = false;
  bool has_changes = false;
};

data::v1::Request CachedPageQuery(const BucketPrefix& prefix, uint64_t first_token) {
  data::v1::Request request = prefix.Query(first_token);
  request.mutable_query()->mutable_since();
  request.mutable_query()->mutable_prefix()->set_bytes_max(kCachedPrefixPageBytes);
  return request;
}

void PrefixReader::Read(Done done) {
  BeginRound(std::make_shared<Progress>(Progress{std::move(done)}));
}

void PrefixReader::BeginRound(const ProgressPointer& read) {
  if (parts_.empty()) {
    owner_.Clear();
    for (const PrefixPart& tokens : prefix_.Parts(router_.map()))
      parts_.push_back({tokens, CachedPageQuery(prefix_, tokens.first_token)});
  }
  read->must_restart = read->has_split = read->has_pages = read->has_changes = false;
  read->began = router_.Now();
  read->new_hold_ms = HoldIfNeeded(*read);
  const auto read_part = [this, read](size_t number, PartDone done) {
    if (read->has_ended_round()) return done();
    Part& part = parts_[number];
    part.next_page.has_value() ? ReadPage(read, part, std::move(done))
                               : ReadChanges(read, part, std::move(done));
  };
  ForEachPart(parts_.size(), read_part, [this, read] { EndRound(read); });
}

// Returns the length of the hold that this round begins, or 0.
uint32_t PrefixReader::HoldIfNeeded(Progress& read) {
  if (read.spoiled_rounds < kSpoiledRoundsBeforeHold || read.slow_rounds > 0 ||
      router_.Now() < read.hold_ends)
    return 0;
  RARE_BRANCH("prefix: a reader holds the writes");
  ++holder_;
  read.effort.has_held_writes = true;
  read.hold = std::clamp(2 * read.hold, kFirstHold, kLongestHold);
  read.hold_ends = router_.Now() + read.hold;
  return static_cast<uint32_t>(read.hold.count());
}

// The changes follow each page, so that the position stays within the leader's memory.
void PrefixReader::ReadPage(const ProgressPointer& read, Part& part, PartDone done) {
  read->has_pages = true;
  data::v1::Request request = *part.next_page;
  if (!uses_cache_ || parts_.size() > kCachedPartsMax ||
      read->effort.bytes >= kCachedPrefixBytesMax) {
    request.set_wants_time(true);
    request.mutable_query()->mutable_prefix()->set_bytes_max(
        PageBytesOfPart(kRoundPageBytes, parts_.size()));
  }
  owner_.Send(std::move(request), [this, read, &part, done](const data::v1::Response& response) {
    if (!Accepts(*read, part, response)) return done();
    const data::v1::Page& page = response.page();
    read->status = TakeKeys(page);
    if (!ContinueAfter(page, *part.next_page)) part.next_page.reset();
    const bool is_first = !part.position.has_value();
    if (is_first) part.position = page.position();
    part.is_current = !part.next_page.has_value() && !page.more_changes();
    const bool is_unchanged =
        page.has_position() && page.position().index() == part.position->index();
    if (is_first || is_unchanged || !read->status.ok() || MUTANT("entries-join-torn-pages"))
      return done();
    ReadChanges(read, part, done);
  });
}

// A node that does not know the position sends a first page instead, which is kept small.
void PrefixReader::ReadChanges(const ProgressPointer& read, Part& part, PartDone done) {
  part.is_current = false;
  data::v1::Request request = prefix_.Query(part.tokens.first_token);
  request.set_wants_time(true);
  *request.mutable_query()->mutable_since() = *part.position;
  data::v1::Prefix& asked = *request.mutable_query()->mutable_prefix();
  asked.set_bytes_max(1);
  asked.set_reader(holder_);
  asked.set_hold_ms(read->new_hold_ms);
  owner_.Send(std::move(request), [this, read, &part, done](const data::v1::Response& response) {
    if (!Accepts(*read, part, response)) return done();
    const data::v1::Page& page = response.page();
    if (page.only_changes()) {
      read->status = TakeKeys(page);
      part.position = page.position();
      part.is_current = !part.next_page.has_value() && !page.more_changes();
      read->has_changes |=
          page.more_changes() || !page.items().empty() || !page.deleted_keys().empty();
    } else {
      RARE_BRANCH("prefix: a node does not know a reader's position");
      read->must_restart = true;
    }
    done();
  });
}

// Returns false if this response, or an earlier one, has ended the round.
bool PrefixReader::Accepts(Progress& read, const Part& part,
                           const data::v1::Response& response) const {
  read.status.Update(prefix_.StatusOf(response, router_.map()));
  if (read.has_ended_round()) return false;
  read.effort.bytes +=
      std::max<uint64_t>(response.page().ByteSizeLong(), response.page().scanned_bytes());
  read.must_restart = read.has_split =
      prefix_.HasSplit(part.tokens, response.page()) && !MUTANT("prefix-misses-split");
  return !read.has_split;
}

absl::Status PrefixReader::TakeKeys(const data::v1::Page& page) {
  for (const std::string& item : page.items()) {
    ASSIGN_OR_RETURN(StoredEntry entry, DecodeStoredEntry(item, clock_));
    RETURN_IF_ERROR(owner_.Take(std::move(entry.first), std::move(entry.second)));
  }
  for (const std::string& key : page.deleted_keys()) {
    ASSIGN_OR_RETURN(StoredEntry entry, DecodeStoredEntry(key, clock_));
    if (!MUTANT("prefix-misses-deletes"))
      RETURN_IF_ERROR(owner_.Take(std::move(entry.first), std::nullopt));
  }
  return absl::OkStatus();
}

void PrefixReader::EndRound(const ProgressPointer& read) {
  if (read->must_restart) parts_.clear();
  if (!read->status.ok()) return Finish(*read, read->status);
  if (read->must_restart) return Restart(read);
  const bool is_one_state = parts_.size() == 1 || MUTANT("entries-trust-one-round")
                                ? std::ranges::all_of(parts_, &Part::is_current)
                                : !read->has_pages && !read->has_changes;
  if (is_one_state) return Finish(*read, absl::OkStatus());
  if (read->has_pages) return BeginRound(read);
  read->slow_rounds = router_.Now() - read->began > kLongestHold ? read->slow_rounds + 1 : 0;
  if (++read->spoiled_rounds < kSpoiledRoundsMax && read->slow_rounds < kSlowRoundsMax)
    return BeginRound(read);
  Finish(*read, MakeError(ErrorKind::kThrottled,
                          "the partitions have answered too slowly to read one state; try again"));
}

// A cached page may have a position that its leader has forgotten.
void PrefixReader::Restart(const ProgressPointer& read) {
  uses_cache_ = false;
  read->spoiled_rounds = 0;
  if (++read->restarts > kPrefixRestartsMax) {
    return Finish(*read, MakeError(ErrorKind::kUnavailable,
                                   "the prefix's partitions or their leaders keep changing"));
  }
  if (!read->has_split) return BeginRound(read);
  RARE_BRANCH("prefix: a reader meets a split");
  owner_.Pause(kSplitPause * read->restarts, [this, read] { BeginRound(read); });
}

void PrefixReader::Finish(Progress& read, const absl::Status& status) {
  for (size_t i = 0; i < parts_.size() && router_.Now() < read.hold_ends; ++i) {
    data::v1::Request release = prefix_.Probe(parts_[i].tokens.first_token);
    release.set_wants_time(true);
    release.mutable_query()->mutable_prefix()->set_purpose(data::v1::Prefix::PURPOSE_RELEASE);
    release.mutable_query()->mutable_prefix()->set_reader(holder_);
    owner_.Send(std::move(release), [](const data::v1::Response&) {});
  }
  status.ok() ? read.done(read.effort) : read.done(status);
}

}  // namespace ringleader::key_value
