#include "client/key_value/stamped_scan.h"

#include <utility>

#include "client/calls/client_request.h"
#include "client/key_value/bucket_items.h"
#include "client/key_value/bucket_prefixes.h"
#include "client/key_value/opened_table.h"
#include "common/probes/mutants.h"
#include "model/item_codec.h"

namespace ringleader::key_value {
namespace {

// A small bucket takes a millisecond a pass, so it can find a gap between frequent writes.
constexpr uint64_t kScanPassesMin = 4;
constexpr uint64_t kScanPassesMax = 64;
constexpr Duration kScanRepeatsFor = std::chrono::seconds(1);

Future<absl::StatusOr<PrefixPage>> ReadStampedPage(const OpenedTable& bucket,
                                                   data::v1::Request request,
                                                   const ScanProgress& progress) {
  request.set_validated_later(true);
  data::v1::Scan& scan = *request.mutable_scan();
  scan.set_count_only(progress.passes == 0);
  if (!progress.last_key.empty())
    scan.set_exclusive_start_key(model::EncodeItem(BucketItem(bucket, progress.last_key)));
  return Future<absl::StatusOr<PrefixPage>>::Start([&](auto done) {
    ReadWithTime(bucket, std::move(request),
                 [done](const data::v1::Response& response, Lifetimes& lifetimes) {
                   absl::StatusOr<PrefixPage> page =
                       PrefixPageOf(client::QueryPageOf(response), lifetimes);
                   if (page.ok() && response.page().has_position())
                     page->stamps = response.page().position().series();
                   done(std::move(page));
                 });
  });
}

absl::Status ScanIsTorn(ErrorKind kind) {
  return MakeError(kind,
                   "the entries were not read as one state, because the prefix was written during "
                   "the scan of this hashed bucket; use an ordered bucket, or list the keys and "
                   "get each");
}

}  // namespace

Future<absl::StatusOr<ScannedPart>> ScanOneState(
    OpenedTable bucket, std::string prefix, ScanProgress progress,
    std::function<bool(uint64_t bytes, Duration elapsed)> is_enough) {
  const absl::StatusOr<data::v1::Request> request = PrefixScan(bucket, prefix);
  if (!request.ok()) co_return InBucket(bucket, request.status());
  const Clock& clock = bucket.runtime().clock();
  const Instant began = clock.Now();
  ScannedPart part;
  for (uint64_t bytes = 0;;) {
    auto reading = ReadStampedPage(bucket, *request, progress);
    absl::StatusOr<PrefixPage> page = co_await reading;
    if (!page.ok()) co_return InBucket(bucket, page.status());
    if (!page->stamps.has_value())
      co_return absl::InternalError("a page of the scan has no stamps");
    for (auto& [key, value] : page->entries) {
      bytes += key.size() + value.size() + kBesideEntryBytes;
      part.values.emplace(std::move(key), std::move(value));
    }
    if (const absl::Status fits = CheckEntriesBytes(bytes); !fits.ok())
      co_return InBucket(bucket, fits);
    progress.stamps += *page->stamps;
    progress.last_key = page->last_key;
    const Duration elapsed = HolderElapsed(began, clock.Now());
    if (progress.last_key.empty()) {
      if (progress.passes > 0 &&
          (progress.stamps == progress.expected || MUTANT("entries-trust-one-scan")))
        co_return part;
      if (progress.has_returned_entries)
        co_return InBucket(bucket, ScanIsTorn(ErrorKind::kConditionFailed));
      progress.expected = std::exchange(progress.stamps, 0);
      if (++progress.passes >= (elapsed < kScanRepeatsFor ? kScanPassesMax : kScanPassesMin))
        co_return InBucket(bucket, ScanIsTorn(ErrorKind::kThrottled));
      part.values.clear();
      bytes = 0;
    }
    if (is_enough(bytes, elapsed)) break;
  }
  progress.has_returned_entries |= !part.values.empty();
  part.rest = std::move(progress);
  co_return part;
}

}  // namespace ringleader::key_value
