// Creates the table of `ringctl import --create`.
#ifndef RINGLEADER_CTL_TRANSFER_IMPORT_CREATE_H_
#define RINGLEADER_CTL_TRANSFER_IMPORT_CREATE_H_

#include <string>

#include "jobs/formats/record_reader.h"
#include "ringleader/client.h"

namespace ringleader::ctl {

// Creates `options.table` with the keys `key` and `sort`, which are written as name or name:type. A
// key without a type has that of the first item of `input` with these attributes. An existing table
// is used if it has the same key. Afterwards `input` yields its bytes from the start again.
absl::Status CreateTableForImport(Client& client, const std::string& key, const std::string& sort,
                                  records::ReadOptions options, records::ReadBytes& input);

}  // namespace ringleader::ctl

#endif  // RINGLEADER_CTL_TRANSFER_IMPORT_CREATE_H_
