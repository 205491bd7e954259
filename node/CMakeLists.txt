file(GLOB_RECURSE sources CONFIGURE_DEPENDS *.cc)
list(FILTER sources EXCLUDE REGEX "/(main|process|leveldb_overrides|memtable|memtable_overrides|version_skipper)\\.cc$")
# LevelDB is linked statically, because its shared library does not let us replace functions. Naming our checksum as
# undefined makes every linker take it first.
find_library(LEVELDB_ARCHIVE libleveldb.a)
ringleader_library(leveldb SOURCES storage/leveldb_overrides.cc storage/memtable/memtable.cc storage/versions/version_skipper.cc
  DEPS ringleader::common absl::btree)
if(LEVELDB_ARCHIVE)
  target_sources(ringleader_leveldb PRIVATE storage/memtable/memtable_overrides.cc)
  target_link_libraries(ringleader_leveldb PUBLIC ${LEVELDB_ARCHIVE} snappy)
  target_link_options(ringleader_leveldb INTERFACE -Wl,--undefined=_ZN7leveldb6crc32c6ExtendEjPKcm
                      -Wl,--undefined=__wrap__ZN7leveldb8MemTableD1Ev)
  foreach(symbol _ZN7leveldb7Version11UpdateStatsERKNS0_8GetStatsE _ZN7leveldb11NewLRUCacheEm
                 _ZN7leveldb13NewDBIteratorEPNS_6DBImplEPKNS_10ComparatorEPNS_8IteratorEmj
                 _ZN7leveldb8MemTableC1ERKNS_21InternalKeyComparatorE _ZN7leveldb8MemTableD1Ev
                 _ZN7leveldb8MemTable3AddEmNS_9ValueTypeERKNS_5SliceES4_ _ZN7leveldb8MemTable11NewIteratorEv
                 _ZN7leveldb8MemTable3GetERKNS_9LookupKeyEPNSt7__cxx1112basic_stringIcSt11char_traitsIcESaIcEEEPNS_6StatusE
                 _ZN7leveldb8MemTable22ApproximateMemoryUsageEv
                 _ZN7leveldb10BuildTableERKNSt7__cxx1112basic_stringIcSt11char_traitsIcESaIcEEEPNS_3EnvERKNS_7OptionsEPNS_10TableCacheEPNS_8IteratorEPNS_12FileMetaDataE)
    # The linker does not report a wrapped symbol that no longer exists.
    file(STRINGS ${LEVELDB_ARCHIVE} found REGEX ${symbol} LIMIT_COUNT 1)
    if(NOT found)
      message(FATAL_ERROR "${LEVELDB_ARCHIVE} lacks ${symbol}. Adapt the overrides in node/storage/ to it")
    endif()
    target_link_options(ringleader_leveldb INTERFACE -Wl,--wrap=${symbol})
  endforeach()
else()
  message(WARNING "libleveldb.a is missing. With the shared LevelDB, reads cause compactions and step over old versions")
  target_link_libraries(ringleader_leveldb PUBLIC leveldb::leveldb ${CMAKE_DL_LIBS})
  target_compile_definitions(ringleader_leveldb PUBLIC RINGLEADER_SHARED_LEVELDB)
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
