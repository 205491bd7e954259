file(GLOB file_system_sources CONFIGURE_DEPENDS env/simulated_file_*.cc)
ringleader_library(simulated_file_system
  SOURCES ${file_system_sources}
  DEPS ringleader::common)

# Virtual time, network and the replication world.
file(GLOB simulation_sources CONFIGURE_DEPENDS env/*.cc checkers/*.cc run/*.cc raft/*.cc)
list(FILTER simulation_sources EXCLUDE REGEX "/(simulated_file_.*|blocking_waits|seed_workers)\\.cc$")
ringleader_library(simulation
  SOURCES ${simulation_sources}
  DEPS ringleader::simulated_file_system ringleader::replication)

# The whole cluster: with the above all of ring-sim but its main.
file(GLOB_RECURSE cluster_sources CONFIGURE_DEPENDS cluster/*.cc env/blocking_waits.cc run/seed_workers.cc)
ringleader_library(cluster_simulation PLAIN
  SOURCES ${cluster_sources}
  DEPS ringleader::simulation ringleader::coordinator ringleader::backup ringleader::node ringleader::client)

# Gateways beside that cluster.
file(GLOB gateway_sources CONFIGURE_DEPENDS gateways/*.cc)
ringleader_library(gateway_simulation PLAIN
  SOURCES ${gateway_sources}
  DEPS ringleader::cluster_simulation ringleader::gateway)

# Those with one sick machine or link.
file(GLOB sick_sources CONFIGURE_DEPENDS sick/*.cc)
ringleader_library(sick_simulation PLAIN SOURCES ${sick_sources} DEPS ringleader::gateway_simulation)
# Several such clusters as the regions of a global table.
file(GLOB region_sources CONFIGURE_DEPENDS regions/*.cc)
ringleader_library(region_simulation PLAIN SOURCES ${region_sources} DEPS ringleader::cluster_simulation)
# Buckets, watches and locks. The nemesis runs the same load.
ringleader_library(key_value_load PLAIN
  SOURCES key_value/key_value_history.cc key_value/key_value_worker.cc
  DEPS ringleader::client)
ringleader_library(key_value_simulation PLAIN
  SOURCES key_value/exchange_client.cc key_value/key_value_faults.cc key_value/key_value_run.cc
    key_value/key_value_scenes.cc key_value/prefix_scenes.cc
    key_value/prefix_checker.cc key_value/prefix_run.cc key_value/service_worker.cc key_value/write_chain.cc
  DEPS ringleader::key_value_load ringleader::cluster_simulation)
set(worlds ringleader::sick_simulation ringleader::region_simulation ringleader::key_value_simulation)

# The server's allocator: a sixth less time a seed.
ringleader_server(ring-sim SOURCES ring_sim.cc DEPS ${worlds})
add_dependencies(checks ring-sim)
ringleader_check(worlds simulation python3 tests/simulation/tools/worlds.py $<TARGET_FILE:ring-sim> 1 3)

# The same with deliberate faults in the production code, one of which can be switched on: docs/internals/testing.md.
ringleader_mutants(mutated_objects DEPS ${worlds})
ringleader_server(ring-sim-mutants SOURCES ring_sim.cc DEPS mutated_objects)
# The unit tests that tools/mutants.py names for the mutants that seeds rarely find.
set(sources cluster/interrupted_work_test.cc coordinator/metadata_test.cc node/cache/lease_gate_test.cc
  node/cache/partition_cache_test.cc node/checked_time_test.cc node/lost_terms_test.cc node/partition_world.cc)
list(TRANSFORM sources PREPEND ${PROJECT_SOURCE_DIR}/tests/unit/)
add_executable(unit-mutants ${sources})
ringleader_profile(unit-mutants test)
target_link_libraries(unit-mutants PRIVATE mutated_objects GTest::gmock GTest::gtest_main)
set_target_properties(ring-sim-mutants unit-mutants PROPERTIES RUNTIME_OUTPUT_DIRECTORY ${CMAKE_BINARY_DIR}/bin/mutants
                      EXCLUDE_FROM_ALL ON)
