ringleader_test(unit_bench LABELS grpc
  SOURCES load_test.cc
  DEPS ringleader::bench)
