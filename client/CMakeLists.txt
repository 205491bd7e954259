# What coordinators embed: the router, over any network.
file(GLOB routing_sources CONFIGURE_DEPENDS routing/*.cc routing/reads/*.cc
  protocol/table_description.cc protocol/transactions.cc)
ringleader_library(routing
  SOURCES ${routing_sources}
  DEPS ringleader::model ringleader::common ringleader::proto
       absl::flat_hash_map absl::flat_hash_set absl::any_invocable)

# The items in the application's own memory (docs/internals/cache-protocol.md).
ringleader_library(item_cache SOURCES cache/item_cache.cc
  DEPS ringleader::model ringleader::common absl::strings
       $<BUILD_INTERFACE:Boost::headers>)  # no header has it, so who installs the library needs none

# Reads from it, and the sessions with nodes that fill it; and calls of the metadata leader: over any network, for
# coordinators too.
set(cached_reads_sources cache/cached_reads.cc cache/cache_lane.cc cache/invalidation_notices.cc cache/item_watches.cc
  cache/cache_keys.cc cache/cache_routes.cc cache/lease_policy.cc cache/page_forms.cc cache/page_holds.cc
  calls/admin.cc calls/error.cc)
ringleader_library(cached_reads
  SOURCES ${cached_reads_sources}
  DEPS ringleader::routing ringleader::item_cache ringleader::model ringleader::common)
target_include_directories(ringleader_cached_reads PUBLIC
  $<BUILD_INTERFACE:${CMAKE_CURRENT_SOURCE_DIR}/include>)

# Tables, buckets, watches and locks over any BucketSender. The gateways' key-value service uses them too.
file(GLOB_RECURSE handles_sources CONFIGURE_DEPENDS RELATIVE ${CMAKE_CURRENT_SOURCE_DIR} table/*.cc key_value/*.cc)
ringleader_library(handles
  SOURCES ${handles_sources} calls/client.cc calls/client_request.cc calls/table_messages.cc
  DEPS ringleader::cached_reads)

# The library: the public interface over the router, and gRPC.
file(GLOB sources CONFIGURE_DEPENDS RELATIVE ${CMAKE_CURRENT_SOURCE_DIR} connection/*.cc)
ringleader_library(client
  SOURCES ${sources}
  DEPS ringleader::handles ringleader::routing ringleader::cached_reads ringleader::grpc_network)
target_include_directories(ringleader_client PUBLIC
  $<BUILD_INTERFACE:${CMAKE_CURRENT_SOURCE_DIR}/include>)

target_compile_features(ringleader_client INTERFACE cxx_std_20)

# Another project that includes this one gets only the library.
if(NOT PROJECT_IS_TOP_LEVEL)
  return()
endif()

# The shared memory of the SDK cache. Interpreters load the two modules, which therefore link only the C library.
add_library(board_library MODULE board/reader.cc)
add_library(board_addon MODULE board/reader.cc board/node_addon.cc)
foreach(module board_library board_addon)
  target_include_directories(${module} PRIVATE ${RINGLEADER_INCLUDE_ROOTS})
  target_compile_options(${module} PRIVATE -fno-exceptions -fno-sanitize=all)
  target_link_options(${module} PRIVATE -Wl,--as-needed -fno-sanitize=all)
  set_target_properties(${module} PROPERTIES
    PREFIX "" OUTPUT_NAME ringleader-board LIBRARY_OUTPUT_DIRECTORY ${PROJECT_BINARY_DIR}/bin)
endforeach()
set_target_properties(board_addon PROPERTIES SUFFIX .node)

# cmake --install build --component client: headers, static libraries, and find_package(ringleader).
# The public headers use the model's. Installed, these are ringleader/model/..., so that a program's own model/ and the
# system's <error.h> stay what they are.
set(installed ringleader_client ringleader_handles ringleader_routing ringleader_cached_reads ringleader_item_cache ringleader_model ringleader_common ringleader_proto ringleader_grpc_network ringleader_tls)
foreach(library ${installed})
  string(REPLACE ringleader_ "" exported ${library})
  set_target_properties(${library} PROPERTIES EXPORT_NAME ${exported})
endforeach()
install(TARGETS ${installed} EXPORT ringleader-targets
  ARCHIVE DESTINATION lib COMPONENT client
  INCLUDES DESTINATION include)
install(EXPORT ringleader-targets NAMESPACE ringleader:: DESTINATION lib/cmake/ringleader COMPONENT client)
include(CMakePackageConfigHelpers)
# The minor version is the cluster version. Each release keeps the interface of the earlier ones.
write_basic_package_version_file(ringleader-config-version.cmake COMPATIBILITY SameMajorVersion)
install(FILES ringleader-config.cmake ${CMAKE_CURRENT_BINARY_DIR}/ringleader-config-version.cmake
  DESTINATION lib/cmake/ringleader COMPONENT client)
file(GLOB public_headers CONFIGURE_DEPENDS RELATIVE ${PROJECT_SOURCE_DIR} include/ringleader/*.h)
foreach(header ${public_headers} lib/model/item.h lib/model/attribute_value.h lib/model/decimal.h lib/model/table_schema.h lib/model/json.h)
  string(REGEX REPLACE "^(client/include/ringleader|lib)/" "" installed_as ${header})
  set_property(DIRECTORY APPEND PROPERTY CMAKE_CONFIGURE_DEPENDS ${PROJECT_SOURCE_DIR}/${header})
  file(READ ${PROJECT_SOURCE_DIR}/${header} text)
  string(REPLACE "#include \"model/" "#include \"ringleader/model/" text "${text}")
  file(CONFIGURE OUTPUT include-installed/${installed_as} CONTENT "${text}" @ONLY)
endforeach()
install(DIRECTORY ${CMAKE_CURRENT_BINARY_DIR}/include-installed/ DESTINATION include/ringleader COMPONENT client)
