// ItemRange<T> is the result of a query or a scan: an input range that reads pages when needed.
//
//   for (absl::StatusOr<Message> message : messages.Scan<Message>()) ...
//
// A failed request is the last element. An item that is not a valid T is an error element, and the
// range continues after it. Each page is one read, so several pages are not a snapshot.
//
// Use either the elements (begin, Collect) or the pages (NextPageAsync) of one range.
// Thread-compatible. The client must outlive it.
#ifndef RINGLEADER_CLIENT_INCLUDE_RINGLEADER_ITEM_RANGE_H_
#define RINGLEADER_CLIENT_INCLUDE_RINGLEADER_ITEM_RANGE_H_

#include <cstddef>
#include <cstdint>
#include <iterator>
#include <memory>
#include <optional>
#include <string>
#include <utility>
#include <vector>

#include "ringleader/client.h"
#include "ringleader/future.h"
#include "ringleader/mapping.h"

namespace ringleader {

// The position of a query or a scan between its pages. It must be owned by a std::shared_ptr.
class PageCursor : public std::enable_shared_from_this<PageCursor> {
 public:
  enum class Kind { kQuery, kScan };
  using Page = absl::StatusOr<std::vector<Item>>;

  // An error in `options` becomes the first and only page.
  PageCursor(Client& client, std::string table, Kind kind, absl::StatusOr<QueryOptions> options)
      : client_(client), table_(std::move(table)), kind_(kind), options_(std::move(options)) {}

  virtual ~PageCursor() = default;

  bool has_more() const { return has_more_; }
  // These return an empty page after the last one.
  Page Next();
  Future<Page> NextAsync();

  template <typename T>
  static absl::StatusOr<std::vector<T>> Decode(Page page) {
    if (!page.ok()) return page.status();
    std::vector<T> items;
    for (Item& each : *page) {
      absl::StatusOr<T> item = FromItem<T>(std::move(each));
      if (!item.ok()) return item.status();
      items.push_back(*std::move(item));
    }
    return items;
  }

 private:
  // These read the page that follows `options.start_key`.
  virtual absl::StatusOr<QueryPage> Read(const QueryOptions& options);
  virtual void ReadAsync(const QueryOptions& options, Callback<QueryPage> done);
  Page Advance(absl::StatusOr<QueryPage> page);

  Client& client_;
  const std::string table_;
  const Kind kind_;
  absl::StatusOr<QueryOptions> options_;
  bool has_more_ = true;
};

template <typename T>
class [[nodiscard]] ItemRange {
 public:
  // Incrementing reads nothing, so std::views::take requests no page beyond its last element.
  class iterator {
   public:
    using value_type = absl::StatusOr<T>;
    using difference_type = std::ptrdiff_t;

    explicit iterator(ItemRange& range) : range_(&range) {}
    value_type& operator*() const { return *range_->Current(); }
    value_type* operator->() const { return &**this; }
    iterator& operator++() {
      range_->Current().reset();
      return *this;
    }
    void operator++(int) { ++*this; }
    bool operator==(std::default_sentinel_t) const { return !range_->Current().has_value(); }

   private:
    ItemRange* range_;
  };

  explicit ItemRange(std::shared_ptr<PageCursor> cursor) : cursor_(std::move(cursor)) {}
  ItemRange(ItemRange&&) = default;
  ItemRange& operator=(ItemRange&&) = default;

  iterator begin() { return iterator(*this); }
  std::default_sentinel_t end() { return {}; }

  // Returns the next `items_max` items, or all that remain, or the first error.
  absl::StatusOr<std::vector<T>> Collect(size_t items_max = SIZE_MAX) {
    std::vector<T> items;
    while (items.size() < items_max && Current().has_value()) {
      absl::StatusOr<T> item = *std::exchange(current_, std::nullopt);
      if (!item.ok()) return item.status();
      items.push_back(*std::move(item));
    }
    return items;
  }

  bool has_more_pages() const { return cursor_->has_more(); }
  // Reads one page, which a filter may leave empty. Await it before the next call of this range.
  Future<absl::StatusOr<std::vector<T>>> NextPageAsync() {
    return cursor_->NextAsync().Then(&PageCursor::Decode<T>);
  }

 private:
  // Returns the current element, which is empty at the end.
  std::optional<absl::StatusOr<T>>& Current() {
    while (!current_.has_value() && (next_ < page_.size() || cursor_->has_more())) {
      if (next_ < page_.size()) {
        current_.emplace(FromItem<T>(std::move(page_[next_++])));
      } else if (PageCursor::Page page = cursor_->Next(); page.ok()) {
        page_ = *std::move(page);
        next_ = 0;
      } else {
        current_.emplace(page.status());
      }
    }
    return current_;
  }

  std::shared_ptr<PageCursor> cursor_;
  std::vector<Item> page_;
  size_t next_ = 0;
  std::optional<absl::StatusOr<T>> current_;
};

}  // namespace ringleader

#endif  // RINGLEADER_CLIENT_INCLUDE_RINGLEADER_ITEM_RANGE_H_
