file(GLOB_RECURSE sources CONFIGURE_DEPENDS *.cc)
# Libraries of their own, so that only who needs gRPC, HTTP or Prometheus compiles and links it.
list(FILTER sources EXCLUDE REGEX "/(grpc_network|name_cache|http_server|http_admission|metrics|request_metrics|admin_server|process_security|data_encryption|standard_services|lifecycle|heap|processor_meter|huge_pages|in_process_calls)\\.cc$")
list(FILTER sources EXCLUDE REGEX "/common/(crypto|encryption|aws|object_store|net/tls)/")
list(FILTER sources EXCLUDE REGEX "/(http_client|url_prefixes)\\.cc$")
ringleader_library(common
  SOURCES ${sources} aws/profiles.cc
  DEPS absl::status absl::statusor absl::strings spdlog::spdlog absl::flat_hash_map absl::flat_hash_set 
       absl::any_invocable absl::span absl::core_headers Threads::Threads)
if(RINGLEADER_SANITIZER STREQUAL "fuzzer")
  # Clang 14 cannot compile coroutines with this check.
  target_compile_options(ringleader_common PRIVATE -fno-sanitize=function)
endif()

file(GLOB sources CONFIGURE_DEPENDS net/tls/*.cc)
ringleader_library(tls PLAIN SOURCES ${sources} DEPS ringleader::common OpenSSL::SSL)

ringleader_library(grpc_network SOURCES net/grpc_network.cc net/name_cache.cc DEPS ringleader::tls gRPC::grpc++ absl::synchronization)
if(gRPC_VERSION VERSION_GREATER_EQUAL 1.65)
  target_link_libraries(ringleader_grpc_network PUBLIC absl::log_globals absl::log_initialize absl::log_sink_registry)
endif()

set_source_files_properties(net/arrival_guard.cc PROPERTIES SKIP_UNITY_BUILD_INCLUSION ON)  # <linux/tcp.h>
set_source_files_properties(process/cluster_version.cc PROPERTIES SKIP_UNITY_BUILD_INCLUSION ON)  # ringleader_claimed_versions
# Every build looks the commit up. The header changes only with it, and only build_info.cc includes it.
set(revision_header ${CMAKE_CURRENT_BINARY_DIR}/revision/ringleader_revision.h)
add_custom_target(ringleader_revision BYPRODUCTS ${revision_header}
  COMMAND ${CMAKE_COMMAND} -DSOURCE=${PROJECT_SOURCE_DIR} -DHEADER=${revision_header}
          -P ${PROJECT_SOURCE_DIR}/cmake/revision.cmake)
add_dependencies(ringleader_common ringleader_revision)
set_source_files_properties(base/build_info.cc PROPERTIES
  COMPILE_DEFINITIONS "RINGLEADER_VERSION=\"${PROJECT_VERSION}\"" SKIP_UNITY_BUILD_INCLUSION ON
  SKIP_PRECOMPILE_HEADERS ON INCLUDE_DIRECTORIES ${CMAKE_CURRENT_BINARY_DIR}/revision)

# The remaining libraries are for the servers.
if(NOT PROJECT_IS_TOP_LEVEL)
  return()
endif()

file(GLOB sources CONFIGURE_DEPENDS crypto/*.cc)
ringleader_library(crypto SOURCES ${sources} DEPS ringleader::common OpenSSL::Crypto)

file(GLOB sources CONFIGURE_DEPENDS encryption/*.cc)
ringleader_library(encryption SOURCES ${sources} DEPS ringleader::crypto)

file(GLOB sources CONFIGURE_DEPENDS aws/*.cc object_store/*.cc)
list(FILTER sources EXCLUDE REGEX "/profiles\\.cc$")
find_package(CURL 7.86 REQUIRED)
ringleader_library(object_store PLAIN SOURCES ${sources} DEPS ringleader::url_fetcher ringleader::crypto Boost::headers absl::time simdjson::simdjson)
ringleader_library(url_fetcher PLAIN SOURCES http/http_client.cc http/url_prefixes.cc DEPS ringleader::common CURL::libcurl)

# Boost is headers only; they stand in this one file, as they take long to compile.
ringleader_library(http_server SOURCES http/http_server.cc http/http_admission.cc DEPS ringleader::tls Boost::headers)

ringleader_library(in_process_calls SOURCES net/in_process_calls.cc DEPS ringleader::common)

ringleader_library(metrics
  SOURCES metrics/metrics.cc metrics/request_metrics.cc
  DEPS ringleader::common prometheus-cpp::core)

ringleader_library(admin_server PLAIN
  SOURCES server/admin_server.cc server/process_security.cc server/data_encryption.cc
          server/standard_services.cc process/lifecycle.cc process/heap.cc process/processor_meter.cc
  DEPS protobuf::libprotobuf ringleader::encryption ringleader::http_server ringleader::metrics)
