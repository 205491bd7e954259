file(GLOB_RECURSE sources CONFIGURE_DEPENDS *.cc)
ringleader_library(access
  SOURCES ${sources}
  DEPS ringleader::policy ringleader::crypto ringleader::proto ringleader::metrics absl::time)
