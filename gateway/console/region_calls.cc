#include "gateway/console/region_calls.h"

#include <utility>

#include "gateway/console/message_json.h"
#include "ringleader/coordinator/v1/regions.pb.h"

namespace ringleader::console {

void RunListRegions(gateway::Worker& worker, const ConsoleCall& call, CallDone done) {
  ForwardCall<coordinator::v1::RegionResponse>(worker, call,
                                               "/ringleader.coordinator.v1.Regions/ListRegions",
                                               {.action = kListRegions, .is_read_only = true},
                                               coordinator::v1::RegionRequest(), std::move(done));
}

}  // namespace ringleader::console
