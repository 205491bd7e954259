# The pure Raft core: no I/O, no threads, no gRPC.
file(GLOB raft_sources CONFIGURE_DEPENDS raft/*.cc)
ringleader_library(raft SOURCES ${raft_sources} DEPS ringleader::common absl::span absl::function_ref)

# The durable log of a node.
file(GLOB log_sources CONFIGURE_DEPENDS log/*.cc)
ringleader_library(log
  SOURCES ${log_sources}
  DEPS ringleader::common ringleader::encryption absl::status absl::statusor absl::strings absl::str_format absl::span
       absl::btree absl::flat_hash_map absl::flat_hash_set absl::inlined_vector absl::any_invocable)

# Replicas at work: the core with its log, its peers and its state machine.
file(GLOB runtime_sources CONFIGURE_DEPENDS lease/*.cc replica/*.cc runtime/*.cc transport/*.cc)
ringleader_library(replication SOURCES ${runtime_sources} DEPS ringleader::raft ringleader::log ringleader::metrics)
