// AccessControl holds the parts that nodes and coordinators have in common, and their options. Only
// a secured process has one. It outlives the servers that use it.
#ifndef RINGLEADER_ACCESS_ACCESS_CONTROL_H_
#define RINGLEADER_ACCESS_ACCESS_CONTROL_H_

#include <cstdint>
#include <string>

#include "access/audit/trail.h"
#include "access/audit/trail_service.h"
#include "access/authorizer.h"
#include "common/options/options.h"

namespace ringleader::access {

struct AccessSettings {
  std::string audit_dir;
  int64_t audit_bytes = 192 << 20;
  int64_t stale_max_s = 900;
  std::string region;

  void Define(OptionSet& options);
  // Defines only the options of a process that writes no audit files.
  void DefineWithoutFiles(OptionSet& options);
};

class AccessControl {
 public:
  // `process` names this process in audit events and errors.
  AccessControl(const AccessSettings& settings, const std::string& data_directory,
                const std::string& process, FileSystem& file_system, Threads& threads,
                Clock& clock);

  Authorizer& authorizer() { return authorizer_; }
  TrailService& trail_service() { return trail_service_; }

 private:
  AuditTrail trail_;
  TrailService trail_service_;
  Authorizer authorizer_;
};

}  // namespace ringleader::access

#endif  // RINGLEADER_ACCESS_ACCESS_CONTROL_H_
