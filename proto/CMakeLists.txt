# C++ for the wire contracts: messages only. Calls go through lib/common/net/network.h by method path, so that no
# gRPC header is needed where a message is. Included as "ringleader/data/v1/data.pb.h".
file(GLOB_RECURSE contracts CONFIGURE_DEPENDS *.proto)
add_library(ringleader_proto STATIC ${contracts})
add_library(ringleader::proto ALIAS ringleader_proto)
protobuf_generate(TARGET ringleader_proto LANGUAGE cpp IMPORT_DIRS ${CMAKE_CURRENT_SOURCE_DIR}
                  PROTOC_OUT_DIR ${CMAKE_CURRENT_BINARY_DIR})
target_include_directories(ringleader_proto SYSTEM PUBLIC $<BUILD_INTERFACE:${CMAKE_CURRENT_BINARY_DIR}>)
target_link_libraries(ringleader_proto PUBLIC protobuf::libprotobuf)
target_compile_options(ringleader_proto PRIVATE -w)
set_target_properties(ringleader_proto PROPERTIES UNITY_BUILD OFF)  # generated code gives its globals the same names
ringleader_profile(ringleader_proto fast)
# Only the item messages are on the path of a request.
get_target_property(generated ringleader_proto SOURCES)
list(FILTER generated INCLUDE REGEX "/(access|audit|backup|coordinator|dynamodb)/v1/[^/]*[.]pb[.]cc$")
if(RINGLEADER_SANITIZER STREQUAL "" AND NOT RINGLEADER_QUICK)
  set_source_files_properties(${generated} PROPERTIES COMPILE_OPTIONS $<$<CONFIG:RelWithDebInfo>:-O1>)
endif()
