file(GLOB sources CONFIGURE_DEPENDS *_test.cc)
ringleader_test(unit_gateway SOURCES ${sources} ${CMAKE_SOURCE_DIR}/tests/unit/client/fake_cluster.cc
  DEPS ringleader::coordinator ringleader::dynamodb ringleader::simulation)
