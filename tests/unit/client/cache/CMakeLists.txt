# Both ends of the client cache together: the node's gate and the client's memory.
ringleader_test(unit_cache LABELS core
  SOURCES lease_world.cc lease_world_test.cc
  DEPS ringleader::node ringleader::item_cache)
# Its readers take no lock: the thread sanitizer has a look.
ringleader_test(unit_item_cache LABELS first core threaded
  SOURCES item_cache_test.cc item_cache_memory_test.cc board_test.cc
  DEPS ringleader::item_cache ringleader::board)
