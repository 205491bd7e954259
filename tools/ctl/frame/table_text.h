// Index definitions and table descriptions as ringctl reads and prints them. Pure.
#ifndef RINGLEADER_CTL_FRAME_TABLE_TEXT_H_
#define RINGLEADER_CTL_FRAME_TABLE_TEXT_H_

#include <map>
#include <string>
#include <vector>

#include "absl/status/statusor.h"
#include "ringleader/client.h"

namespace ringleader::ctl {

// Parses texts such as "by_day,key=day:S,sort=total:N,include=city". `key`, `sort` and `include`
// may be repeated. An index projects all attributes unless it has `include` or `keys-only`.
absl::StatusOr<std::vector<IndexDefinition>> ParseIndexes(const std::vector<std::string>& texts,
                                                          IndexKind kind);

// Parses texts such as "similar,vector=embedding,dimensions=768,key=tenant:S,filter=year:N".
absl::Status AppendVectorIndexes(const std::vector<std::string>& texts,
                                 std::vector<IndexDefinition>& indexes);

// Returns one row for the table and, if it has indexes, a second block with one row for each.
std::string DescriptionText(const TableDescription& table);

// Returns an array with one object, whose member "indexes" is an array of objects.
std::string DescriptionJson(const TableDescription& table);

// Reads the name, key, indexes and settings back from the members of those objects. `indexes` has
// one row for each index. Errors are kValidation.
using DescribedRow = std::map<std::string, std::string>;
absl::StatusOr<TableDescription> ParseDescription(DescribedRow table,
                                                  std::vector<DescribedRow> indexes);

// Returns the views of a stream by the names that --stream takes.
std::map<std::string, StreamView> StreamViewNames();

}  // namespace ringleader::ctl

#endif  // RINGLEADER_CTL_FRAME_TABLE_TEXT_H_
