#include "ringleader/item_range.h"

namespace ringleader {

PageCursor::Page PageCursor::Next() {
  if (!has_more_) return std::vector<Item>();
  if (!options_.ok()) return Advance(options_.status());
  return Advance(kind_ == Kind::kScan ? client_.Scan(table_, *options_)
                                      : client_.Query(table_, *options_));
}

Future<PageCursor::Page> PageCursor::NextAsync() {
  if (!has_more_ || !options_.ok()) return Future<Page>::Ready(Next());
  return Future<Page>::Start([this](auto done) {
    auto advance = [self = shared_from_this(), done](absl::StatusOr<QueryPage> page) {
      done(self->Advance(std::move(page)));
    };
    if (kind_ == Kind::kScan) return client_.ScanAsync(table_, *options_, std::move(advance));
    if (auto cached = client_.QueryFromMemory(table_, *options_))
      return advance(*std::move(cached));
    client_.QueryAsync(table_, *options_, std::move(advance));
  });
}

PageCursor::Page PageCursor::Advance(absl::StatusOr<QueryPage> page) {
  has_more_ = page.ok() && !page->last_key.empty();
  if (!page.ok()) return page.status();
  options_->start_key = std::move(page->last_key);
  return std::move(page->items);
}

}  // namespace ringleader
