file(GLOB sources CONFIGURE_DEPENDS *_test.cc)
ringleader_test(unit_replication LABELS core threaded SOURCES ${sources} DEPS ringleader::replication ringleader::simulation)
