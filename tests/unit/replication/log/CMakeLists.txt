file(GLOB sources CONFIGURE_DEPENDS *.cc)
ringleader_test(unit_replication_log LABELS first core threaded
  SOURCES ${sources}
  DEPS ringleader::log ringleader::simulated_file_system)
