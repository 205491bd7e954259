file(GLOB sources CONFIGURE_DEPENDS *_test.cc)
list(FILTER sources EXCLUDE REGEX "protobuf_interop_test.cc$")
ringleader_test(unit_model SOURCES ${sources} DEPS ringleader::model)

# The codec against Protocol Buffers' own code: a test of its own, as only it links that library.
set(generated ${CMAKE_CURRENT_BINARY_DIR}/generated)
set(proto ${CMAKE_SOURCE_DIR}/proto/ringleader/model/v1/model.proto)
set(generated_source ${generated}/ringleader/model/v1/model.pb.cc)
file(MAKE_DIRECTORY ${generated})
add_custom_command(
  OUTPUT ${generated_source} ${generated}/ringleader/model/v1/model.pb.h
  COMMAND protobuf::protoc --cpp_out=${generated} -I${CMAKE_SOURCE_DIR}/proto ${proto}
  DEPENDS ${proto})
set_source_files_properties(${generated_source} PROPERTIES COMPILE_OPTIONS -w)
ringleader_test(unit_model_protobuf
  SOURCES protobuf_interop_test.cc ${generated_source}
  DEPS ringleader::model protobuf::libprotobuf)
target_include_directories(unit_model_protobuf SYSTEM PRIVATE ${generated})
