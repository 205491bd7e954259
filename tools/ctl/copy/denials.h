// Keeps a copy from opening its items to the callers that the source's resource policy or tags
// deny. The functions are pure, except the last.
#ifndef RINGLEADER_CTL_COPY_DENIALS_H_
#define RINGLEADER_CTL_COPY_DENIALS_H_

#include <string>

#include "client/connection/connection.h"
#include "ctl/copy/source.h"
#include "ringleader/dynamodb/v1/settings.pb.h"

namespace ringleader::ctl {

// Makes the source's `settings` those of its copy `target`, which gets the table's policy under its
// own name. Returns an error if the copy would lack a Deny, or the caller cannot see them all.
absl::Status KeepDenials(const coordinator::v1::Table& source, const std::string& target,
                         dynamodb::v1::TableSettings& settings);

// Returns an error unless a target that exists has each Deny of `wanted`. With `compares_tags`, it
// must also have each tag.
absl::Status CheckHasDenials(const coordinator::v1::Table& target,
                             const dynamodb::v1::TableSettings& wanted, bool compares_tags);

// Returns an error if a table at an endpoint has a Deny, or refuses to show its policy. The
// principals of that policy are those of another account, so it cannot be copied.
absl::Status CheckHasNoDenials(CopySource& source, absl::string_view described);

}  // namespace ringleader::ctl

#endif  // RINGLEADER_CTL_COPY_DENIALS_H_
