file(GLOB sources CONFIGURE_DEPENDS *_test.cc)
ringleader_test(unit_encryption SOURCES ${sources} DEPS ringleader::log ringleader::tls ringleader::simulated_file_system)
