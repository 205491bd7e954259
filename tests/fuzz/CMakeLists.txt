# libFuzzer's targets, one program each: build-fuzz/bin/fuzz/NAME. Only the preset `fuzz` makes them: everything
# they link is compiled for it. What they need of folders whose libraries bring gRPC or LevelDB is named by file.
if(NOT RINGLEADER_SANITIZER STREQUAL "fuzzer")
  return()
endif()
add_custom_target(fuzz_targets)

function(ringleader_fuzz_target name)
  cmake_parse_arguments(arg "" "" "SOURCES;DEPS" ${ARGN})
  list(TRANSFORM arg_SOURCES PREPEND ${CMAKE_SOURCE_DIR}/)
  add_executable(fuzz_${name} ${name}.cc ${arg_SOURCES})
  set_target_properties(fuzz_${name} PROPERTIES OUTPUT_NAME ${name} UNITY_BUILD OFF
    RUNTIME_OUTPUT_DIRECTORY ${CMAKE_BINARY_DIR}/bin/fuzz)
  target_include_directories(fuzz_${name} PRIVATE ${RINGLEADER_INCLUDE_ROOTS} ${CMAKE_SOURCE_DIR}/client/include)
  target_link_libraries(fuzz_${name} PRIVATE ${arg_DEPS})
  ringleader_profile(fuzz_${name} plain)
  target_link_options(fuzz_${name} PRIVATE -fsanitize=fuzzer)
  add_dependencies(fuzz_targets fuzz_${name})
endfunction()

ringleader_fuzz_target(messages SOURCES replication/transport/snapshot_chunk.cc DEPS ringleader::raft ringleader::log)
ringleader_fuzz_target(records
  SOURCES node/partition/state/effects.cc node/storage/records.cc node/lease/eras.cc node/membership/identity.cc node/storage/leveldb_manifest.cc
  DEPS ringleader::model ringleader::raft absl::str_format)
ringleader_fuzz_target(items DEPS ringleader::model)
ringleader_fuzz_target(keys DEPS ringleader::model)
ringleader_fuzz_target(expressions DEPS ringleader::model)
ringleader_fuzz_target(partiql DEPS ringleader::model)
ringleader_fuzz_target(json
  SOURCES tools/ctl/frame/item_text.cc client/calls/error.cc
  DEPS ringleader::records ringleader::model ringleader::proto absl::any_invocable)
ringleader_fuzz_target(ion DEPS ringleader::records)
ringleader_fuzz_target(dynamodb_request DEPS ringleader::dynamodb_request)
ringleader_fuzz_target(redis_requests DEPS ringleader::redis_commands)
ringleader_fuzz_target(redis_dumps DEPS ringleader::redis_commands)
ringleader_fuzz_target(policies DEPS ringleader::policy)
ringleader_fuzz_target(signatures DEPS ringleader::iam)
ringleader_fuzz_target(tokens DEPS ringleader::iam)
ringleader_fuzz_target(web_tokens DEPS ringleader::oidc)
ringleader_fuzz_target(options DEPS ringleader::common)
ringleader_fuzz_target(log
  SOURCES tests/unit/replication/log/log_fixture.cc
  DEPS ringleader::log ringleader::simulated_file_system)
