// Every operation writes its response with the model's JsonWriter.
#ifndef RINGLEADER_DYNAMODB_JSON_WRITER_H_
#define RINGLEADER_DYNAMODB_JSON_WRITER_H_

#include "model/json/writer.h"

namespace ringleader::dynamodb {

using JsonWriter = model::JsonWriter;

}  // namespace ringleader::dynamodb

#endif  // RINGLEADER_DYNAMODB_JSON_WRITER_H_
