# storage-faults: three whole nodes in virtual time, and one bad block on one of their disks.
ringleader_program(storage-faults
  SOURCES main.cc storage_run.cc damage.cc ${CMAKE_SOURCE_DIR}/tests/unit/node/partition_world.cc
  DEPS ringleader::node ringleader::simulation absl::str_format)
ringleader_check(storage-faults storage storage-faults --random 120 --aimed 160)
