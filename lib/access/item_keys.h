// Derives the condition keys of DynamoDB from a native request, with the parsers that evaluation
// uses. Thread-safe.
#ifndef RINGLEADER_ACCESS_ITEM_KEYS_H_
#define RINGLEADER_ACCESS_ITEM_KEYS_H_

#include "absl/status/status.h"
#include "access/policy/context.h"
#include "ringleader/access/v1/access.pb.h"
#include "ringleader/data/v1/data.pb.h"

namespace ringleader::access {

// Adds dynamodb:Select, dynamodb:ReturnValues and dynamodb:FullTableScan, which need no parsing.
void AddOptionKeys(const data::v1::Request& request, policy::Context& context);

// Adds dynamodb:LeadingKeys and dynamodb:Attributes. `keys` describes the table or the index that
// the request names. If it is null, the request counts as reaching all keys and attributes. Returns
// a ValidationException if the request is malformed.
absl::Status AddItemKeys(const data::v1::Request& request, const v1::Catalog::Keys* keys,
                         policy::Context& context);

// Returns the key of the request's item in DynamoDB's JSON, or nothing if it names no single item.
std::string KeyJsonOf(const data::v1::Request& request, const v1::Catalog::Keys& keys);

}  // namespace ringleader::access

#endif  // RINGLEADER_ACCESS_ITEM_KEYS_H_
