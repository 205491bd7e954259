#include "access/access_control.h"

namespace ringleader::access {

void AccessSettings::Define(OptionSet& options) {
  options.Add({.name = "audit-dir",
               .help = "The directory of a secured process's audit trail; by default audit/ in "
                       "--data."},
              &audit_dir);
  options.Add({.name = "audit",
               .unit = "bytes",
               .help = "The size of the audit trail, beyond which its oldest files are deleted."},
              1 << 20, int64_t{1} << 40, &audit_bytes);
  DefineWithoutFiles(options);
}

void AccessSettings::DefineWithoutFiles(OptionSet& options) {
  options.Add({.name = "access-stale-max",
               .unit = "s",
               .help = "Serve only root once the metadata leader has not confirmed the access "
                       "records for this long; 0 means no limit."},
              0, 30 * 86400, &stale_max_s);
  options.Add({.name = "access-region",
               .help = "The value of aws:RequestedRegion in policies; the same on all processes. "
                       "By default the cluster's --region, or us-east-1 without one."},
              &region);
}

AccessControl::AccessControl(const AccessSettings& settings, const std::string& data_directory,
                             const std::string& process, FileSystem& file_system, Threads& threads,
                             Clock& clock)
    : trail_({.directory = settings.audit_dir.empty() ? JoinPath(data_directory, "audit")
                                                      : settings.audit_dir,
              .process = process,
              .bytes_max = static_cast<uint64_t>(settings.audit_bytes)},
             file_system, threads, clock),
      trail_service_(file_system, trail_.options().directory, threads),
      authorizer_(std::chrono::seconds(settings.stale_max_s), clock, trail_, settings.region) {}

}  // namespace ringleader::access
