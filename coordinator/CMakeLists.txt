# IAM and STS without the network and the metadata, so that fuzz targets and unit tests link little.
file(GLOB sources CONFIGURE_DEPENDS iam/*.cc)
ringleader_library(iam SOURCES ${sources} DEPS ringleader::access)

file(GLOB_RECURSE sources CONFIGURE_DEPENDS *.cc)
list(FILTER sources EXCLUDE REGEX "/main\\.cc$|/coordinator/(gateway/dynamodb|iam)/|/coordinator/backup")
ringleader_library(coordinator
  SOURCES ${sources}
  DEPS ringleader::routing ringleader::cached_reads ringleader::data_server ringleader::common ringleader::model ringleader::proto
       ringleader::replication ringleader::admin_server ringleader::iam)

file(GLOB sources CONFIGURE_DEPENDS backup/*.cc backup_host.cc)
ringleader_library(backup SOURCES ${sources} DEPS ringleader::coordinator ringleader::object_store ringleader::records
  ringleader::crypto)

# The request parser is a library of its own, so that its fuzz target links neither gRPC nor LevelDB.
file(GLOB sources CONFIGURE_DEPENDS gateway/dynamodb/request/*.cc gateway/dynamodb/errors.cc
     gateway/dynamodb/json_writer.cc)
ringleader_library(dynamodb_request SOURCES ${sources} DEPS ringleader::model ringleader::proto absl::time)

find_package(ZLIB REQUIRED)
file(GLOB_RECURSE sources CONFIGURE_DEPENDS gateway/dynamodb/*.cc)
list(FILTER sources EXCLUDE REGEX "/dynamodb/(request/|errors\\.cc|json_writer\\.cc)")
ringleader_library(dynamodb
  SOURCES ${sources}
  DEPS ringleader::dynamodb_request ringleader::statement_page ringleader::coordinator ringleader::http_server ZLIB::ZLIB)

ringleader_server(ring-coordinator
  SOURCES main.cc
  DEPS ringleader::coordinator ringleader::backup ringleader::dynamodb ringleader::grpc_network)
