file(GLOB_RECURSE sources CONFIGURE_DEPENDS *.cc)
list(FILTER sources EXCLUDE REGEX "/(main|process)\\.cc$")
ringleader_library(node
  SOURCES ${sources}
  DEPS ringleader::data_server ringleader::routing ringleader::replication ringleader::model ringleader::proto ringleader::common
       ringleader::admin_server ringleader::redis_items
       leveldb::leveldb absl::btree absl::flat_hash_map absl::node_hash_map absl::status absl::statusor absl::strings absl::str_format absl::span)
ringleader_library(node_process PLAIN SOURCES process.cc DEPS ringleader::node ringleader::grpc_network ringleader::in_process_calls)
ringleader_server(ring-node SOURCES main.cc DEPS ringleader::node_process)
