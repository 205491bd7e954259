// BorrowedMetadata gives a coordinator's own gateway the map and the access records of the other
// coordinators, while its copy of the metadata does not follow. Its disk may hang, or its link to
// the metadata leader may be cut. Its clients would otherwise miss every split and every new table.
//
// Threads: the control executor, which is stopped before the object is destroyed.
#ifndef RINGLEADER_COORDINATOR_BORROWED_METADATA_H_
#define RINGLEADER_COORDINATOR_BORROWED_METADATA_H_

#include <functional>
#include <memory>
#include <string>
#include <vector>

#include "access/records_watcher.h"
#include "client/routing/map_watcher.h"
#include "replication/runtime/runtime.h"

namespace ringleader::coordinator {

class BorrowedMetadata {
 public:
  using TakeMap = std::function<void(const v1::MapUpdate&)>;

  // The references outlive the object. `authorizer` is null in an open cluster.
  BorrowedMetadata(const replication::RuntimeSeams& seams, Executor& control, Random random,
                   access::Authorizer* authorizer, TakeMap take_map)
      : seams_(seams),
        control_(control),
        random_(random),
        authorizer_(authorizer),
        take_map_(std::move(take_map)) {}

  // Watches these coordinators, unless it does already. `others` is not empty.
  void Start(const std::vector<std::string>& others, uint64_t formation);
  void Stop();

 private:
  const replication::RuntimeSeams seams_;
  Executor& control_;
  Random random_;
  access::Authorizer* const authorizer_;
  const TakeMap take_map_;
  std::unique_ptr<client::LiveMap> map_;
  std::shared_ptr<client::MapWatcher> map_watcher_;
  std::unique_ptr<access::RecordsWatcher> records_watcher_;
};

}  // namespace ringleader::coordinator

#endif  // RINGLEADER_COORDINATOR_BORROWED_METADATA_H_
