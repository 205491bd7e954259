// Searches the audit files of one process.
#ifndef RINGLEADER_ACCESS_AUDIT_SEARCH_H_
#define RINGLEADER_ACCESS_AUDIT_SEARCH_H_

#include <string>

#include "absl/status/statusor.h"
#include "common/env/file_system.h"
#include "ringleader/audit/v1/audit.pb.h"

namespace ringleader::access {

// Returns the newest matches. It skips torn lines, holds one file in memory at a time, and blocks.
absl::StatusOr<audit::v1::SearchResponse> SearchTrail(FileSystem& file_system,
                                                      const std::string& directory,
                                                      const audit::v1::SearchRequest& request);

// Sorts the events by time, and keeps the newest ones that fit the request's limit and 2 MiB.
void KeepNewest(const audit::v1::SearchRequest& request, audit::v1::SearchResponse& response);

}  // namespace ringleader::access

#endif  // RINGLEADER_ACCESS_AUDIT_SEARCH_H_
