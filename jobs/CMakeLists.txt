# Files of items, for ringctl and the coordinators' imports and exports.
find_package(ZLIB REQUIRED)
find_library(ZSTD_LIBRARY zstd REQUIRED)
find_library(DEFLATE_LIBRARY deflate REQUIRED)
file(GLOB sources CONFIGURE_DEPENDS formats/*.cc)
ringleader_library(records SOURCES ${sources} DEPS ringleader::model ringleader::common absl::str_format ZLIB::ZLIB ${ZSTD_LIBRARY} ${DEFLATE_LIBRARY})
target_compile_definitions(ringleader_records PRIVATE ZLIB_CONST)

file(GLOB sources CONFIGURE_DEPENDS snapshot/*.cc)
ringleader_library(snapshot_pages SOURCES ${sources} DEPS ringleader::records ringleader::routing)

file(GLOB sources CONFIGURE_DEPENDS runner/*.cc)
ringleader_library(job_runner PLAIN SOURCES ${sources} DEPS ringleader::cached_reads ringleader::metrics)

file(GLOB sources CONFIGURE_DEPENDS *.cc steps/*.cc backup/*.cc transfer/*.cc calls/*.cc)
ringleader_library(backup PLAIN SOURCES ${sources} DEPS ringleader::job_runner ringleader::object_store
  ringleader::records ringleader::snapshot_pages ringleader::crypto ringleader::access absl::time)

file(GLOB sources CONFIGURE_DEPENDS triggers/*.cc)
ringleader_library(triggers PLAIN SOURCES ${sources} DEPS ringleader::job_runner ringleader::access ringleader::object_store
  ringleader::records ringleader::stream_json)

file(GLOB sources CONFIGURE_DEPENDS regions/*.cc)
ringleader_library(regions PLAIN SOURCES ${sources} DEPS ringleader::job_runner ringleader::access ringleader::object_store)
