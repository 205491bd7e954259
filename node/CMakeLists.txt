file(GLOB_RECURSE sources CONFIGURE_DEPENDS *.cc)
list(FILTER sources EXCLUDE REGEX "/(main|process|leveldb_overrides)\\.cc$")
# LevelDB is linked statically, because its shared library does not let us replace functions. Naming our checksum as
# undefined makes every linker take it first.
find_library(LEVELDB_ARCHIVE libleveldb.a)
ringleader_library(leveldb SOURCES storage/leveldb_overrides.cc DEPS ringleader::common)
if(LEVELDB_ARCHIVE)
  target_link_libraries(ringleader_leveldb PUBLIC ${LEVELDB_ARCHIVE} snappy)
  target_link_options(ringleader_leveldb INTERFACE -Wl,--undefined=_ZN7leveldb6crc32c6ExtendEjPKcm
                      -Wl,--wrap=_ZN7leveldb7Version11UpdateStatsERKNS0_8GetStatsE)
else()
  message(WARNING "libleveldb.a is missing. With the shared LevelDB, gets cause compactions and checksums may be slower")
  target_link_libraries(ringleader_leveldb PUBLIC leveldb::leveldb)
  target_compile_definitions(ringleader_leveldb PUBLIC RINGLEADER_SHARED_LEVELDB)  # only a test reads it
endif()

# Fused multiplication and addition would make scores depend on the instruction set. The kernels need -O2 in any preset.
set_source_files_properties(nearest/kernels.cc PROPERTIES COMPILE_OPTIONS "-O2;-ffp-contract=off"
                            SKIP_PRECOMPILE_HEADERS ON SKIP_UNITY_BUILD_INCLUSION ON)
file(GLOB nearest_sources CONFIGURE_DEPENDS nearest/*.cc)
list(REMOVE_ITEM sources ${nearest_sources})
ringleader_library(nearest SOURCES ${nearest_sources} DEPS ringleader::common absl::hash absl::strings)

ringleader_library(node
  SOURCES ${sources}
  DEPS ringleader::data_server ringleader::routing ringleader::replication ringleader::model ringleader::proto ringleader::common
       ringleader::admin_server ringleader::redis_items ringleader::nearest
       ringleader::leveldb absl::btree absl::flat_hash_map absl::node_hash_map absl::status absl::statusor absl::strings absl::str_format absl::span)
ringleader_library(node_process PLAIN SOURCES process.cc DEPS ringleader::node ringleader::grpc_network ringleader::in_process_calls)
ringleader_server(ring-node SOURCES main.cc DEPS ringleader::node_process)
