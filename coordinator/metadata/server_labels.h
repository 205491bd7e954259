// How alarms, errors and logs refer to servers, for example as "node-1 (id 2)". A server without a
// name, or one that the metadata does not know, is "node 2".
#ifndef RINGLEADER_COORDINATOR_METADATA_SERVER_LABELS_H_
#define RINGLEADER_COORDINATOR_METADATA_SERVER_LABELS_H_

#include <cstdint>
#include <string>

#include "common/process/server_name.h"
#include "coordinator/metadata/metadata.h"

namespace ringleader::coordinator {

inline std::string NodeLabel(const Metadata& metadata, uint64_t id) {
  const v1::NodeRecord* const record = metadata.FindNode(id);
  return ServerLabel("node", id, record == nullptr ? "" : record->node().name());
}

// Takes the id in the metadata. Operators count coordinators from 0, so the label shows one less.
inline std::string CoordinatorLabel(const Metadata& metadata, uint64_t id) {
  const auto found = metadata.coordinators().find(id);
  return ServerLabel("coordinator", id - 1,
                     found == metadata.coordinators().end() ? "" : found->second.name());
}

// Returns a label for the start of a sentence. A name keeps its case.
inline std::string Capitalized(std::string label) {
  if (label.starts_with("node ") || label.starts_with("coordinator "))
    label[0] = absl::ascii_toupper(static_cast<unsigned char>(label[0]));
  return label;
}

// Returns the subject of an alarm about a node, such as "Node db3 (id 2) at db3:7100".
inline std::string NodeSubject(const v1::Node& node) {
  return absl::StrCat(Capitalized(ServerLabel("node", node.id(), node.name())), " at ",
                      node.address());
}

}  // namespace ringleader::coordinator

#endif  // RINGLEADER_COORDINATOR_METADATA_SERVER_LABELS_H_
