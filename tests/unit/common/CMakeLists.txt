file(GLOB sources CONFIGURE_DEPENDS *_test.cc)
list(FILTER sources EXCLUDE REGEX "/(grpc_network|aws_credentials|power_cut)_test\\.cc$")
# Of its own: Boost's fences are nothing that the thread sanitizer understands.
set(http_sources http_server_test.cc admin_server_test.cc connection_pacer_test.cc processor_meter_test.cc)
list(FILTER sources EXCLUDE REGEX "/(http_server|admin_server|connection_pacer|processor_meter)_test\\.cc$")
ringleader_test(unit_http SOURCES ${http_sources} DEPS ringleader::common ringleader::admin_server)
ringleader_test(unit_aws SOURCES aws_credentials_test.cc DEPS ringleader::object_store ringleader::simulation)
ringleader_test(unit_power_cut LABELS grpc SOURCES power_cut_test.cc DEPS ringleader::ctl ringleader::simulation)
ringleader_test(unit_common LABELS threaded SOURCES ${sources} DEPS ringleader::common ringleader::metrics)
ringleader_test(unit_grpc_network LABELS grpc SOURCES grpc_network_test.cc
  DEPS ringleader::grpc_network ringleader::in_process_calls)
