file(GLOB sources CONFIGURE_DEPENDS *.cc)
ringleader_test(unit_replication_core LABELS core SOURCES ${sources} DEPS ringleader::simulation)
target_compile_definitions(unit_replication_core PRIVATE
  RINGLEADER_SCENARIOS="${CMAKE_SOURCE_DIR}/tests/scenarios/raft")
