#include "gateway/redis/background/page_sweeper.h"

#include <utility>

namespace ringleader::redis {
namespace {

constexpr Duration kSweepPassPause = std::chrono::seconds(3);
constexpr Duration kLiveSpacePause = std::chrono::milliseconds(20);
constexpr uint32_t kSweptPagesMax = 500;  // in one transaction

}  // namespace

void PageSweeper::ContinueAfter(Duration pause) {
  engine_.executor.PostAfter(pause, [this] { FindNextOwner(); });
}

void PageSweeper::FindNextOwner() {
  while (database_ <= kMessageDatabase && !engine_.store.shared().databases[database_].exists)
    ++database_;
  if (database_ > kMessageDatabase || !engine_.store.CheckVersion("").ok()) {
    database_ = 0;
    after_.clear();
    return ContinueAfter(kSweepPassPause);
  }
  engine_.store.ReadRecords({.prefix = {database_, kOwnerQueue}, .after = after_, .count = 1},
                            [this](const absl::StatusOr<Store::Records>& owners) {
                              if (owners.ok() && !owners->records.empty())
                                return Inspect(owners->records.front());
                              ++database_;
                              after_.clear();
                              FindNextOwner();
                            });
}

void PageSweeper::Inspect(const Record& owner) {
  after_ = owner.name;
  engine_.store.Load({{owner.database, owner.data}}, {owner},
                     [this, owner](const absl::StatusOr<Store::Snapshot>& snapshot) {
                       if (!snapshot.ok()) return ContinueAfter(kLiveSpacePause);
                       const std::optional<Record>& current = snapshot->records.front();
                       const std::optional<Value>& value = snapshot->slots.front().value;
                       const bool is_used =
                           value.has_value() && value->space() == SpaceOfOwner(owner);
                       if (is_used || !current.has_value() || current->data != owner.data)
                         return ContinueAfter(kLiveSpacePause);
                       ErasePages(owner);
                     });
}

// The owner record goes last, so that another pass finishes the work after a failure.
void PageSweeper::ErasePages(const Record& owner) {
  const Store::RecordQuery query{
      .prefix = PageRecord({SpaceOfOwner(owner)}), .count = kSweptPagesMax, .wants_data = false};
  engine_.store.ReadRecords(query, [this, owner](absl::StatusOr<Store::Records> pages) {
    if (!pages.ok()) return ContinueAfter(kLiveSpacePause);
    const bool has_more = pages->has_more;
    if (!has_more) pages->records.push_back(owner);
    engine_.store.EraseRecords(
        std::move(pages->records), [this, owner, has_more](const absl::Status& status) {
          status.ok() && has_more ? ErasePages(owner)
                                  : ContinueAfter(status.ok() ? Duration(0) : kLiveSpacePause);
        });
  });
}

}  // namespace ringleader::redis
