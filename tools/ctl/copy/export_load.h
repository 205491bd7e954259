// ExportLoad reads the items of a copy from DynamoDB's exports, in a bucket or a folder, instead of
// a scan. Methods block.
#ifndef RINGLEADER_CTL_COPY_EXPORT_LOAD_H_
#define RINGLEADER_CTL_COPY_EXPORT_LOAD_H_

#include <memory>
#include <string>

#include "common/object_store/s3_bucket.h"
#include "ctl/copy/progress.h"
#include "ctl/copy/source.h"
#include "ctl/copy/target.h"
#include "ctl/copy/workers.h"
#include "ctl/transfer/export_set.h"

namespace ringleader::ctl {

struct ExportLocation {
  std::string location;     // a folder or s3://BUCKET/PREFIX
  std::string s3_endpoint;  // empty: that of the source's region
  S3Protection protection;
};

class ExportLoad {
 public:
  // Reads the manifests. Returns an error unless they hold all of the table that is `described`.
  static absl::StatusOr<std::unique_ptr<ExportLoad>> Open(const ExportLocation& where,
                                                          const SourceOptions& source,
                                                          absl::string_view described);

  // Returns an error if the source states that an export has a filter, which AWS's manifests do not
  // show. A source that cannot tell is an error too, unless the copy `is_verified` afterwards.
  absl::Status CheckUnfiltered(CopySource& source, bool is_verified) const;

  size_t files() const { return set_.files.size(); }
  // Returns the moment of the table that the exports hold, in seconds since 1970.
  double time() const { return static_cast<double>(absl::ToUnixMillis(set_.end)) / 1000; }
  // Writes the files whose segments are not done.
  absl::Status Run(CopyTarget& target, CopyProgress& progress, CopyWorkers& workers);

 private:
  ExportLoad() = default;
  absl::StatusOr<std::optional<ExportSet>> ReadBucket(const ExportLocation& where,
                                                      const SourceOptions& source);
  records::ReadBytes ReadObject(const std::string& path);
  absl::Status Load(const DataFile& file, CopyTarget& target, const CopyWorkers& workers);

  std::string root_;               // with a final slash
  std::unique_ptr<AwsClient> s3_;  // both are null for a folder
  std::unique_ptr<S3Bucket> bucket_;
  ExportSet set_;
};

}  // namespace ringleader::ctl

#endif  // RINGLEADER_CTL_COPY_EXPORT_LOAD_H_
