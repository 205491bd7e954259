file(GLOB sources CONFIGURE_DEPENDS *.cc)
ringleader_test(unit_access THREADED SOURCES ${sources} DEPS ringleader::iam ringleader::simulation)
