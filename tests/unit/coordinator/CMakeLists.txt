file(GLOB sources CONFIGURE_DEPENDS *.cc)
ringleader_test(unit_coordinator LABELS core SOURCES ${sources}
  DEPS ringleader::coordinator ringleader::simulation ringleader::simulated_file_system)
