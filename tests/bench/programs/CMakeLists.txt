# ring-bench, the load generator. Its etcd client is generated from the part of etcd's API that it speaks.
add_library(ringleader_etcd_proto STATIC etcd.proto)
protobuf_generate(TARGET ringleader_etcd_proto LANGUAGE cpp IMPORT_DIRS ${CMAKE_CURRENT_SOURCE_DIR}
                  PROTOC_OUT_DIR ${CMAKE_CURRENT_BINARY_DIR})
target_include_directories(ringleader_etcd_proto SYSTEM PUBLIC ${CMAKE_CURRENT_BINARY_DIR})
target_link_libraries(ringleader_etcd_proto PUBLIC protobuf::libprotobuf)
target_compile_options(ringleader_etcd_proto PRIVATE -w)
ringleader_profile(ringleader_etcd_proto fast)

file(GLOB bench_sources CONFIGURE_DEPENDS *.cc)
list(FILTER bench_sources EXCLUDE REGEX "/((ring|cache|get|hold|key_value|read|session|transaction)_bench|write_instructions|(volume|fleet)_client)\\.cc$")
ringleader_library(bench
  SOURCES ${bench_sources}
  DEPS ringleader::client ringleader_etcd_proto)
ringleader_program(ring-bench FAST SOURCES ring_bench.cc DEPS ringleader::bench absl::str_format)
ringleader_program(volume-client FAST SOURCES volume_client.cc DEPS ringleader::bench absl::str_format)
ringleader_program(fleet-client SOURCES fleet_client.cc DEPS ringleader::client absl::str_format)
ringleader_program(get-bench FAST SOURCES get_bench.cc DEPS ringleader::client absl::str_format)
ringleader_program(key-value-bench FAST SOURCES key_value_bench.cc
  DEPS ringleader::client ringleader_etcd_proto absl::str_format)
ringleader_program(hold-bench FAST SOURCES hold_bench.cc DEPS ringleader::bench absl::str_format)
ringleader_program(read-bench FAST SOURCES read_bench.cc DEPS ringleader::bench absl::str_format)
ringleader_program(session-bench FAST SOURCES session_bench.cc DEPS ringleader::client absl::str_format)
ringleader_program(transaction-bench FAST SOURCES transaction_bench.cc DEPS ringleader::client absl::str_format)
ringleader_program(cache-bench FAST SOURCES cache_bench.cc DEPS ringleader::item_cache)
ringleader_program(write-instructions SOURCES write_instructions.cc DEPS ringleader::cluster_simulation)
