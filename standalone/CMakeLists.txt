file(GLOB sources CONFIGURE_DEPENDS *.cc)
ringleader_server(ringleader SOURCES ${sources} DEPS ringleader::coordinator_process ringleader::node_process ringleader::ctl)
