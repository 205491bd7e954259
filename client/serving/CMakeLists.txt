# The serving end of the data service, for nodes and gateways.
file(GLOB sources CONFIGURE_DEPENDS data_server.cc activity/*.cc)
ringleader_library(data_server
  SOURCES ${sources}
  DEPS ringleader::routing ringleader::proto ringleader::common ringleader::metrics ringleader::access absl::any_invocable)

# The agent's end of the shared memory of the SDK cache.
ringleader_library(board SOURCES board_writer.cc ../board/reader.cc DEPS ringleader::item_cache)
