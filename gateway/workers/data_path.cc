#include "gateway/workers/data_path.h"

#include <utility>

namespace ringleader::gateway {

void DataPath::AwaitMap(Duration timeout, MapTest is_reached, absl::AnyInvocable<void(bool)> done) {
  if (is_reached(router().map())) return done(true);
  if (timeout <= Duration(0)) return done(false);
  router().WhenMapChanges(timeout,
                          [this, deadline = router().Now() + timeout, test = std::move(is_reached),
                           then = std::move(done)]() mutable {
                            AwaitMap(deadline - router().Now(), std::move(test), std::move(then));
                          });
}

}  // namespace ringleader::gateway
