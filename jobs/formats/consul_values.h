// Decides whether the values in a file of Consul's keys are Base64, as Consul writes them. A script
// may have written plain text instead, and a word such as "true" is valid Base64 too. A value
// without padding is therefore decoded only if the whole file shows that it is Base64.
#ifndef RINGLEADER_JOBS_FORMATS_CONSUL_VALUES_H_
#define RINGLEADER_JOBS_FORMATS_CONSUL_VALUES_H_

#include <memory>

#include "jobs/formats/record_reader.h"

namespace ringleader::records {

// Returns the records of `reader`, and breaks those whose value may be plain text. From the first
// such record on, it keeps the file in a ScratchFile until its end.
std::unique_ptr<RecordReader> CheckingConsulValues(std::unique_ptr<RecordReader> reader);

}  // namespace ringleader::records

#endif  // RINGLEADER_JOBS_FORMATS_CONSUL_VALUES_H_
