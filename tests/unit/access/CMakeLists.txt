file(GLOB sources CONFIGURE_DEPENDS *.cc)
ringleader_test(unit_access LABELS threaded SOURCES ${sources} DEPS ringleader::iam ringleader::simulation)
