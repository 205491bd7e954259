file(GLOB_RECURSE sources CONFIGURE_DEPENDS *.cc)
list(FILTER sources EXCLUDE REGEX "/(main|process)\\.cc$")
ringleader_library(coordinator PLAIN
  SOURCES ${sources}
  DEPS ringleader::data_door ringleader::backup ringleader::triggers ringleader::regions ringleader::replication ringleader::admin_server ringleader::iam)

ringleader_library(coordinator_process PLAIN
  SOURCES process.cc
  DEPS ringleader::coordinator ringleader::gateway ringleader::grpc_network ringleader::in_process_calls)
ringleader_server(ring-coordinator SOURCES main.cc DEPS ringleader::coordinator_process)
