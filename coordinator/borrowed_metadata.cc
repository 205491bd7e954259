#include "coordinator/borrowed_metadata.h"

#include "common/base/logging.h"
#include "common/probes/mutants.h"
#include "common/probes/rare_branches.h"

namespace ringleader::coordinator {

void BorrowedMetadata::Start(const std::vector<std::string>& others, uint64_t formation) {
  if (map_ != nullptr || MUTANT("keeps-stale-map")) return;
  RARE_BRANCH("coordinator: it borrows the map");
  LogInfo("this coordinator applies no metadata, so its clients are served by the others' map");
  map_ = std::make_unique<client::LiveMap>(control_, seams_.clock);
  map_watcher_ =
      std::make_shared<client::MapWatcher>(*map_, others, seams_.network, control_, random_.Fork());
  map_watcher_->Observe([this, formation](const absl::StatusOr<v1::MapUpdate>& update) {
    if (update.ok() && update->formation() == formation) take_map_(*update);
  });
  map_watcher_->Start();
  if (authorizer_ == nullptr) return;
  records_watcher_ = std::make_unique<access::RecordsWatcher>(
      others, seams_.network, seams_.threads, *authorizer_, /*takes_keys=*/false);
}

void BorrowedMetadata::Stop() {
  records_watcher_ = nullptr;
  map_watcher_ = nullptr;
  map_ = nullptr;
}

}  // namespace ringleader::coordinator
