file(GLOB sources CONFIGURE_DEPENDS *_test.cc)
ringleader_test(unit_simulation SOURCES ${sources} DEPS ringleader::gateway_simulation)
