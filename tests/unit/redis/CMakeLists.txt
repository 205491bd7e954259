file(GLOB sources CONFIGURE_DEPENDS *_test.cc)
ringleader_test(unit_redis
  SOURCES ${sources} ${CMAKE_SOURCE_DIR}/node/partition/background/eviction.cc
          ${CMAKE_SOURCE_DIR}/node/partition/state/key_tally.cc ${CMAKE_SOURCE_DIR}/gateway/redis/storage/room.cc
  DEPS ringleader::redis_items)
