// The input of each supported operation, from the DynamoDB API reference (version 2012-08-10).
#ifndef RINGLEADER_DYNAMODB_REQUEST_INPUTS_H_
#define RINGLEADER_DYNAMODB_REQUEST_INPUTS_H_

#include <vector>

#include "dynamodb/request/shape.h"

namespace ringleader::dynamodb {

// Returns one structure for each row of operation_list.inc, in its order and named after the
// operation. Thread-safe; never destroyed.
const std::vector<Shape>& OperationInputs();

}  // namespace ringleader::dynamodb

#endif  // RINGLEADER_DYNAMODB_REQUEST_INPUTS_H_
