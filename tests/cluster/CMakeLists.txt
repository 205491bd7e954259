# ring-history: what clients of a real cluster see, recorded and checked.
ringleader_program(ring-history
  SOURCES programs/ring_history.cc programs/history.cc
  DEPS ringleader::client ringleader::model ringleader::simulation absl::str_format)

# forked-client: what a client is worth in a forked child.
ringleader_program(forked-client SOURCES programs/forked_client.cc DEPS ringleader::client)

# transaction-client: checks the client library's transactions and stream reader, for tests/cluster/dynamodb.
ringleader_program(transaction-client SOURCES programs/transaction_client.cc DEPS ringleader::client)

# table-client: the tests of ringleader/table.h that need a cluster. table_test.py starts one and runs them.
add_executable(table-client programs/table_client.cc)
ringleader_profile(table-client test)
target_link_libraries(table-client PRIVATE ringleader::client GTest::gmock GTest::gtest_main)

# Buckets, watches and locks: the nemesis's load and the examples.
ringleader_program(key-value-worker SOURCES key_value/checked_worker.cc DEPS ringleader::key_value_load)
ringleader_program(example-worker SOURCES ${PROJECT_SOURCE_DIR}/examples/cpp/worker.cc DEPS ringleader::client)
ringleader_program(example-registry SOURCES ${PROJECT_SOURCE_DIR}/examples/cpp/registry.cc DEPS ringleader::client)

# raise-format: state that only a newer program can read.
ringleader_program(raise-format
  SOURCES programs/raise_format.cc
  DEPS ringleader::node)

# replay-metadata: the states that a coordinator's log leads through.
ringleader_program(replay-metadata SOURCES programs/replay_metadata.cc DEPS ringleader::coordinator)

# disk_faults: preloaded into a process to make its disk fail.
add_library(disk_faults SHARED programs/disk_faults.cc)
# fast_clock: preloaded to make its clocks exceed the drift bound.
add_library(fast_clock SHARED programs/fast_clock.cc)
# network_disk: preloaded to make its reads wait.
add_library(network_disk SHARED programs/network_disk.cc)
# many_cores: preloaded to report more cores than the machine has.
add_library(many_cores SHARED programs/many_cores.cc)
set_target_properties(disk_faults fast_clock network_disk many_cores
  PROPERTIES LIBRARY_OUTPUT_DIRECTORY ${CMAKE_BINARY_DIR}/bin)

# The servers as builds of other cluster versions: bin/claimed/, for upgrade_test.py.
foreach(server node coordinator)
  ringleader_program(claimed-${server}
    SOURCES ${CMAKE_SOURCE_DIR}/${server}/main.cc
    DEPS ringleader::${server}_process)
  set_target_properties(claimed-${server} PROPERTIES
    RUNTIME_OUTPUT_DIRECTORY ${CMAKE_BINARY_DIR}/bin/claimed OUTPUT_NAME ring-${server})
  ringleader_claimed_versions(claimed-${server})
endforeach()

# Calls the S3 client for jobs/s3_client_test.py.
ringleader_program(s3-client SOURCES jobs/s3_client.cc DEPS ringleader::object_store)

# The programs that most tests of real processes start, and the libraries that they preload.
add_custom_target(cluster_programs)
add_dependencies(cluster_programs ring-node ring-coordinator ring-gateway ringleader ringctl claimed-node
  claimed-coordinator access-client s3-client transaction-client ring-history network_disk many_cores
  disk_faults fast_clock)

# Those, and the remaining programs and libraries that tests of real processes use.
add_custom_target(cluster_tests)
add_dependencies(cluster_tests cluster_programs ring-bench volume-client forked-client table-client raise-format
  replay-metadata fleet-client board_library board_addon
  key-value-client key-value-worker example-worker example-registry)
