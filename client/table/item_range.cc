#include "ringleader/item_range.h"

namespace ringleader {

PageCursor::Page PageCursor::Next() {
  if (!has_more_) return std::vector<Item>();
  return options_.ok() ? Advance(Read(*options_)) : Advance(options_.status());
}

Future<PageCursor::Page> PageCursor::NextAsync() {
  if (!has_more_ || !options_.ok()) return Future<Page>::Ready(Next());
  return Future<Page>::Start([this](auto done) {
    ReadAsync(*options_, [self = shared_from_this(), done](absl::StatusOr<QueryPage> page) {
      done(self->Advance(std::move(page)));
    });
  });
}

absl::StatusOr<QueryPage> PageCursor::Read(const QueryOptions& options) {
  return kind_ == Kind::kScan ? client_.Scan(table_, options) : client_.Query(table_, options);
}

void PageCursor::ReadAsync(const QueryOptions& options, Callback<QueryPage> done) {
  if (kind_ == Kind::kScan) return client_.ScanAsync(table_, options, std::move(done));
  if (auto cached = client_.QueryFromMemory(table_, options)) return done(*std::move(cached));
  client_.QueryAsync(table_, options, std::move(done));
}

PageCursor::Page PageCursor::Advance(absl::StatusOr<QueryPage> page) {
  has_more_ = page.ok() && !page->last_key.empty();
  if (!page.ok()) return page.status();
  options_->start_key = std::move(page->last_key);
  return std::move(page->items);
}

}  // namespace ringleader
