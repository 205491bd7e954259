file(GLOB sources CONFIGURE_DEPENDS *.cc)
# The client library brings gRPC along, though these tests run on the simulated network.
ringleader_test(unit_client LABELS grpc
  SOURCES ${sources}
  DEPS ringleader::client ringleader::ctl_key_value ringleader::data_server ringleader::simulation)
