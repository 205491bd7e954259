#include "gateway/redis/execution/scans.h"

#include <algorithm>
#include <memory>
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
  const auto list = std::make_shared<KeyList>(*std::move(parsed));
  if (list->is_keys()) {
    return VisitPages(
        listing.store, listing.database, 0,
        [list](const Store::Page& page, Done next) { next(AddPageToList(page, *list)); },
        [list, then = std::move(done)](const absl::Status& status) mutable {
          status.ok() ? then(list->TakeReply(0)) : then(status);
        });
  }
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
