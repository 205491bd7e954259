file(GLOB sources CONFIGURE_DEPENDS agent/*.cc)
ringleader_library(agent PLAIN SOURCES ${sources} DEPS ringleader::gateway ringleader::client ringleader::board)

file(GLOB sources CONFIGURE_DEPENDS *.cc)
ringleader_server(ringleader SOURCES ${sources}
  DEPS ringleader::agent ringleader::coordinator_process ringleader::node_process ringleader::ctl)
add_dependencies(ringleader board_library board_addon)
