file(GLOB_RECURSE sources CONFIGURE_DEPENDS *.cc)
# LevelDB is not instrumented: the thread sanitizer would report what it can't see.
ringleader_test(unit_node LABELS core
  SOURCES ${sources} ${PROJECT_SOURCE_DIR}/tests/simulation/env/blocking_waits.cc
  DEPS ringleader::node ringleader::simulation)
