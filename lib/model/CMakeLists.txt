file(GLOB_RECURSE sources CONFIGURE_DEPENDS *.cc)
ringleader_library(model
  SOURCES ${sources}
  DEPS ringleader::common absl::status absl::statusor absl::strings absl::cord absl::flat_hash_map
       absl::flat_hash_set absl::inlined_vector absl::span simdjson::simdjson)
