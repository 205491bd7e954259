// PagedScan is a background scan of a table that can be stored and resumed between its pages. It
// does no I/O, and uses no capacity of the table. A parallel scan is one PagedScan for each
// segment. A value.
//
//   for (PagedScan scan{table}; !scan.is_done;) Handle(scan.Take(Execute(scan.Next())));
#ifndef RINGLEADER_CLIENT_ROUTING_READS_PAGED_SCAN_H_
#define RINGLEADER_CLIENT_ROUTING_READS_PAGED_SCAN_H_

#include <string>
#include <utility>

#include "common/base/check.h"
#include "ringleader/data/v1/data.pb.h"

namespace ringleader::client {

struct PagedScan {
  using Items = google::protobuf::RepeatedPtrField<std::string>;

  uint64_t table = 0;
  std::string after = {};   // the key after which it continues; empty at its beginning and its end
  uint32_t page_items = 0;  // 0: as many as fit in a page
  uint32_t timeout_ms = 0;  // of a page; 0: the router's
  bool is_done = false;
  uint32_t segment = 0;
  uint32_t segments = 0;  // equal parts of the ring; 0: it scans the whole table

  data::v1::Request Next() const {
    CHECK(!is_done) << "the scan would begin again";
    data::v1::Request request;
    request.set_table_id(table);
    request.set_unmetered(true);
    request.set_timeout_ms(timeout_ms);
    request.mutable_scan()->set_limit(page_items);
    request.mutable_scan()->set_exclusive_start_key(after);
    request.mutable_scan()->set_segment(segment);
    request.mutable_scan()->set_segments(segments);
    return request;
  }

  // Advances behind a page, and returns its items.
  Items Take(data::v1::Response page) {
    CHECK(page.error() == data::v1::ERROR_NONE) << "a failed page would end the scan";
    after = page.page().last_evaluated_key();
    is_done = after.empty();
    return std::move(*page.mutable_page()->mutable_items());
  }
};

}  // namespace ringleader::client

#endif  // RINGLEADER_CLIENT_ROUTING_READS_PAGED_SCAN_H_
