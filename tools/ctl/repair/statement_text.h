// Writes a parsed PartiQL statement as text again. Statements that differ only in spacing,
// comments, the case of keywords or the use of parameters get the same text. Pure.
#ifndef RINGLEADER_CTL_REPAIR_STATEMENT_TEXT_H_
#define RINGLEADER_CTL_REPAIR_STATEMENT_TEXT_H_

#include <string>

#include "model/partiql/statement.h"

namespace ringleader::ctl {

// Takes an UPDATE, a DELETE, or a SELECT, which it writes as a count. Binary values have no
// literal, so for them a second line has the option --parameters.
std::string StatementText(const model::partiql::Statement& statement);

std::string TermText(const model::partiql::Term& term);

}  // namespace ringleader::ctl

#endif  // RINGLEADER_CTL_REPAIR_STATEMENT_TEXT_H_
