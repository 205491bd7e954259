#include "gateway/redis/execution/scans.h"

#include <algorithm>
#include <memory>
#include <tuple>
#include <utility>

#include "absl/strings/str_cat.h"
#include "gateway/workers/buffer_limits.h"
#include "redis/protocol/glob.h"

namespace ringleader::redis {
namespace {

absl::Status AddPageToList(const Store::Page& page, KeyList& list) {
  for (const ItemSummary& each : page.keys) list.AddIfMatching(each.key, each.type);
  if (list.bytes() <= KeyListBytesMax()) return absl::OkStatus();
  return absl::OutOfRangeError(absl::StrCat("ERR a reply may have at most ", KeyListBytesMax(),
                                            " bytes of keys; list them with SCAN"));
}

// KeysRun collects the reply to one KEYS, and claims its memory as it grows.
class KeysRun : public std::enable_shared_from_this<KeysRun> {
 public:
  KeysRun(const Listing& listing, KeyList empty, Callback<std::string> done)
      : listing_(listing), empty_(std::move(empty)), done_(std::move(done)) {}

  void ReadPage(uint64_t cursor) {
    listing_.store.Scan(listing_.database, cursor, kScanPageKeys,
                        [self = shared_from_this()](const absl::StatusOr<Store::Page>& page) {
                          self->TakePage(page);
                        });
  }

 private:
  void TakePage(const absl::StatusOr<Store::Page>& page) {
    const absl::Status status = page.ok() ? AddPageToList(*page, list_) : page.status();
    if (!status.ok()) return done_(status);
    if (listing_.charge.TryCover(list_.bytes()))
      return page->cursor == 0 ? done_(list_.TakeReply(0)) : ReadPage(page->cursor);
    // A read that waits may hold nothing, so it frees its list and later begins again.
    std::ignore = std::exchange(list_, empty_);
    listing_.charge.Await(listing_.executor, [self = shared_from_this()] { self->ReadPage(0); });
  }

  const Listing listing_;
  const KeyList empty_;
  Callback<std::string> done_;
  KeyList list_ = empty_;
};

}  // namespace

absl::StatusOr<KeyList> KeyList::Of(const Arguments& arguments, int protocol) {
  KeyList list;
  list.is_keys_ = IsWord(arguments[0], "keys");
  list.protocol_ = protocol;
  if (list.is_keys_) {
    RETURN_IF_ERROR(CheckPattern(arguments[1]));
    list.options_ = {.count = kScanPageKeys, .pattern = arguments[1]};
  } else {
    ASSIGN_OR_RETURN(list.options_, ScanOptionsOf(arguments, 1));
  }
  return list;
}

bool KeyList::Matches(const std::string& name, size_t type) const {
  return MatchesGlob(options_.pattern, name) &&
         (options_.type.empty() || options_.type == TypeName(type));
}

void KeyList::AddIfMatching(const std::string& name, size_t type) {
  if (!Matches(name, type)) return;
  ReplyWriter(keys_, 2).Bulk(name);
  ++count_;
}

std::string KeyList::TakeReply(uint64_t cursor) {
  std::string output;
  ReplyWriter reply(output, protocol_);
  if (!is_keys_) {
    reply.Array(2);
    reply.Bulk(std::to_string(cursor));
  }
  reply.Array(count_);
  return std::move(keys_.insert(0, output));
}

size_t KeyListBytesMax() { return gateway::BufferLimit(192 << 20, kReplyBytesMax); }

void VisitPages(Store& store, int database, uint64_t cursor, PageVisitor visit, Done done) {
  store.Scan(database, cursor, kScanPageKeys,
             [&store, database, visit = std::move(visit),
              done = std::move(done)](absl::StatusOr<Store::Page> page) mutable {
               if (!page.ok()) return done(page.status());
               visit(*page, [&store, database, next = page->cursor, visit,
                             done = std::move(done)](absl::Status status) mutable {
                 if (!status.ok() || next == 0) return done(std::move(status));
                 VisitPages(store, database, next, std::move(visit), std::move(done));
               });
             });
}

void ListKeys(const Listing& listing, Callback<std::string> done) {
  absl::StatusOr<KeyList> parsed = KeyList::Of(listing.arguments, listing.protocol);
  if (!parsed.ok()) return done(parsed.status());
  if (parsed->is_keys())
    return std::make_shared<KeysRun>(listing, *std::move(parsed), std::move(done))->ReadPage(0);
  const auto list = std::make_shared<KeyList>(*std::move(parsed));
  const ScanOptions& options = list->options();
  const auto count = static_cast<uint32_t>(std::min<int64_t>(options.count, kTransactionKeysMax));
  listing.store.Scan(
      listing.database, options.cursor, count,
      [list, then = std::move(done)](const absl::StatusOr<Store::Page>& page) mutable {
        const absl::Status status = page.ok() ? AddPageToList(*page, *list) : page.status();
        status.ok() ? then(list->TakeReply(page->cursor)) : then(status);
      });
}

}  // namespace ringleader::redis
