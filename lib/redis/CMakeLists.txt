# The protocol and the commands know nothing of the cluster, so their tests and fuzz target link little.
file(GLOB sources CONFIGURE_DEPENDS protocol/*.cc collections/*.cc commands/*.cc dump/*.cc)
ringleader_library(redis_commands SOURCES ${sources} DEPS ringleader::common absl::str_format
                   absl::flat_hash_map)

file(GLOB sources CONFIGURE_DEPENDS items/*.cc)
ringleader_library(redis_items
  SOURCES ${sources}
  DEPS ringleader::redis_commands ringleader::model ringleader::crypto ringleader::proto)
