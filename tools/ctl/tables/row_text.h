// Prints the rows of a PartiQL statement as a table. Pure.
#ifndef RINGLEADER_CTL_TABLES_ROW_TEXT_H_
#define RINGLEADER_CTL_TABLES_ROW_TEXT_H_

#include <string>
#include <vector>

#include "model/item.h"

namespace ringleader::ctl {

// Returns a table with a column for each attribute. Those of `leading` that occur come first, and
// the others follow by name. A string is shown without quotes, unless it is empty or has control
// characters; every other value is shown as JSON. A missing attribute has an empty cell.
//
// Rows with more than 100 different attributes are shown as one line of JSON each.
std::string RowsText(const std::vector<model::Item>& rows, const std::vector<std::string>& leading);

}  // namespace ringleader::ctl

#endif  // RINGLEADER_CTL_TABLES_ROW_TEXT_H_
