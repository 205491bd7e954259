ringleader_test(unit_bench NO_SANITIZER
  SOURCES load_test.cc
  DEPS ringleader::bench)
