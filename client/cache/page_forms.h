// A page is cached in the form that its reader needs. A gateway keeps the serialized Page. The
// library keeps packed items, which become Items several times faster. The first byte of a page's
// key names the form. Neither form leaves the process.
#ifndef RINGLEADER_CLIENT_CACHE_PAGE_FORMS_H_
#define RINGLEADER_CLIENT_CACHE_PAGE_FORMS_H_

#include <optional>
#include <string>

#include "absl/strings/string_view.h"
#include "ringleader/client.h"
#include "ringleader/data/v1/data.pb.h"

namespace ringleader::client {

// Turns the key of a page into that of its packed form. An empty key stays empty.
std::string PackedPageKey(std::string key);

// Returns nothing if an item is malformed.
std::optional<std::string> CachedFormOf(absl::string_view key, const data::v1::Page& page);
void RestorePage(absl::string_view key, absl::string_view cached, data::v1::Page& page);
// `rest` gets the fields other than the items, unless it is null.
QueryPage UnpackPage(absl::string_view packed, data::v1::Page* rest = nullptr);

}  // namespace ringleader::client

#endif  // RINGLEADER_CLIENT_CACHE_PAGE_FORMS_H_
