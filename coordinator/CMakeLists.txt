file(GLOB_RECURSE sources CONFIGURE_DEPENDS *.cc)
list(FILTER sources EXCLUDE REGEX "/main\\.cc$")
ringleader_library(coordinator
  SOURCES ${sources}
  DEPS ringleader::routing ringleader::cached_reads ringleader::data_server ringleader::common ringleader::model ringleader::proto
       ringleader::replication ringleader::admin_server)

ringleader_server(ring-coordinator
  SOURCES main.cc
  DEPS ringleader::coordinator ringleader::grpc_network)
