#include "gateway/dynamodb/operations/operation_table.h"

#include "dynamodb/request/inputs.h"
#include "gateway/dynamodb/operations/operations.h"

namespace ringleader::dynamodb {

const std::vector<Operation>& Operations() {
  static const auto* const all = [] {
    auto* rows = new std::vector<Operation>();
#define OPERATION(name, permission, traits, ...) \
  rows->push_back({#name, OperationInputs()[rows->size()], permission, traits, name});
#include "dynamodb/request/operation_list.inc"
#undef OPERATION
    return rows;
  }();
  return *all;
}

}  // namespace ringleader::dynamodb
