# These parts of the client library need no gRPC, so the sanitizers can run them.
set(library ${PROJECT_SOURCE_DIR}/client/table)
ringleader_test(unit_client_table LABELS threaded
  SOURCES attributes_test.cc future_test.cc ${library}/attributes.cc ${library}/future.cc ${library}/value_codec.cc
  DEPS ringleader::cached_reads)
