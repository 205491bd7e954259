file(GLOB_RECURSE sources CONFIGURE_DEPENDS *.cc)
list(FILTER sources EXCLUDE REGEX "/model/policy/")
ringleader_library(model
  SOURCES ${sources}
  DEPS ringleader::common absl::status absl::statusor absl::strings absl::cord absl::flat_hash_map
       absl::flat_hash_set absl::inlined_vector absl::span simdjson::simdjson)

# Only the servers evaluate policies.
if(PROJECT_IS_TOP_LEVEL)
  file(GLOB sources CONFIGURE_DEPENDS policy/*.cc)
  ringleader_library(policy SOURCES ${sources} DEPS ringleader::model absl::time)
endif()
