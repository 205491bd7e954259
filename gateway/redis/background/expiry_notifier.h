// While "expired" or "hexpired" notifications are on, every write of a key with an expiry adds a
// record to kExpiryQueue. This task reads each key whose time has come. The transaction that finds
// it expired deletes it and sends the notification, so that happens once however many gateways try.
#ifndef RINGLEADER_GATEWAY_REDIS_BACKGROUND_EXPIRY_NOTIFIER_H_
#define RINGLEADER_GATEWAY_REDIS_BACKGROUND_EXPIRY_NOTIFIER_H_

#include "gateway/redis/execution/scheduler.h"

namespace ringleader::redis {

// Runs on the engine's executor from now on. A round reads up to twice as many records as were due
// in the last one.
void FollowExpiries(Engine& engine, Scheduler& scheduler, size_t last_due = 0);

}  // namespace ringleader::redis

#endif  // RINGLEADER_GATEWAY_REDIS_BACKGROUND_EXPIRY_NOTIFIER_H_
