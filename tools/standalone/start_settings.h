// The options of `ringleader start`, and the settings of its coordinator and its node.
#ifndef RINGLEADER_STANDALONE_START_SETTINGS_H_
#define RINGLEADER_STANDALONE_START_SETTINGS_H_

#include <string>
#include <vector>

#include "absl/status/statusor.h"
#include "coordinator/process.h"
#include "ctl/apply/template_tables.h"
#include "node/process.h"
#include "standalone/port_claims.h"

namespace ringleader::standalone {

struct StartSettings {
  StartSettings();

  void Define(OptionSet& options);
  // Checks the options, chooses the ports, and derives the settings of both parts. `directory` is
  // the one that holds the data.
  absl::Status Complete(const std::string& directory, PortClaims& ports);

  std::string data;  // empty: temporary
  std::vector<std::string> join;
  std::string advertise;  // a host
  std::vector<std::string> tables;
  std::vector<std::string> parameters;
  std::vector<std::string> seeds;
  std::vector<ctl::TemplateTable> first_tables;  // read from `tables`
  bool stops_with_stdin = false;
  bool is_verbose = false;
  coordinator::ProcessSettings coordinator;
  NodeFlags node;
};

// Replaces the flags of DynamoDB Local with their equivalents.
absl::StatusOr<std::vector<std::string>> WithoutLocalFlags(const std::vector<std::string>& words);

}  // namespace ringleader::standalone

#endif  // RINGLEADER_STANDALONE_START_SETTINGS_H_
