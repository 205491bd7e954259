file(GLOB sources CONFIGURE_DEPENDS policy/*.cc)
ringleader_library(policy SOURCES ${sources} DEPS ringleader::model absl::time)

file(GLOB sources CONFIGURE_DEPENDS *.cc audit/*.cc identity/*.cc)
ringleader_library(access
  SOURCES ${sources}
  DEPS ringleader::policy ringleader::crypto ringleader::proto ringleader::metrics absl::time)

file(GLOB sources CONFIGURE_DEPENDS oidc/*.cc)
ringleader_library(oidc PLAIN SOURCES ${sources} DEPS ringleader::access ringleader::url_fetcher)

# IAM and STS without the network and the metadata, so that fuzz targets and unit tests link little.
file(GLOB sources CONFIGURE_DEPENDS iam/*.cc)
ringleader_library(iam SOURCES ${sources} DEPS ringleader::access ringleader::oidc)
# g++ 12 takes the copy of a short string for one beyond its buffer, when it inlines the move of Secrets.
target_compile_options(ringleader_iam PRIVATE "$<$<CXX_COMPILER_ID:GNU>:-Wno-array-bounds;-Wno-stringop-overread>")

# g++ 12 reports an impossible length in simdjson's at_pointer at -O2 (PR 105329).
target_compile_options(ringleader_access PRIVATE $<$<CXX_COMPILER_ID:GNU>:-Wno-stringop-overflow>)
