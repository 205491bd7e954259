# Scenarios on a whole simulated cluster. The tests of the simulator itself are in ../simulation.
file(GLOB sources CONFIGURE_DEPENDS *_test.cc)
ringleader_test(unit_simulation_cluster SOURCES ${sources} DEPS ringleader::gateway_simulation ringleader::region_simulation)
