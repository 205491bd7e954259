# These are separate libraries, so that ringctl, the triggers and the parser's fuzz target each link little.
file(GLOB sources CONFIGURE_DEPENDS request/*.cc errors.cc)
ringleader_library(dynamodb_request SOURCES ${sources} DEPS ringleader::model ringleader::proto absl::time)

file(GLOB sources CONFIGURE_DEPENDS tables/*.cc)
ringleader_library(table_definition PLAIN SOURCES ${sources} DEPS ringleader::dynamodb_request)

ringleader_library(stream_json SOURCES stream_json.cc DEPS ringleader::model ringleader::proto)
ringleader_library(statement_page SOURCES statement_page.cc DEPS ringleader::model ringleader::proto)
