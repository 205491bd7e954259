// Recognizes the folders that dynamodump writes. Each table has the output of DescribeTable in
// schema.json, and the pages of a scan in data/0001.json, data/0002.json and so on.
#ifndef RINGLEADER_CTL_TRANSFER_TABLE_DUMPS_H_
#define RINGLEADER_CTL_TRANSFER_TABLE_DUMPS_H_

#include <string>
#include <vector>

#include "ctl/transfer/export_set.h"

namespace ringleader::ctl {

// Removes the descriptions from `files`, and marks the pages. If there are dumps of several tables,
// keeps only those of `table`. Returns kValidation if there is none, or if a page is missing.
absl::Status SelectDumpedPages(const std::string& table, std::vector<DataFile>& files);

}  // namespace ringleader::ctl

#endif  // RINGLEADER_CTL_TRANSFER_TABLE_DUMPS_H_
