// Removes the tags and the resource policies of tables from what a client receives. They are part
// of a table's settings, which the DynamoDB API shows only through actions of their own.
//
// Thread-safe.
#ifndef RINGLEADER_COORDINATOR_AUTH_TABLE_VISIBILITY_H_
#define RINGLEADER_COORDINATOR_AUTH_TABLE_VISIBILITY_H_

#include <cstdint>
#include <string>

#include "absl/strings/string_view.h"
#include "access/authorizer.h"

namespace ringleader::coordinator {

// Takes and returns a serialized MapUpdate. Every client gets the map, and none routes by settings.
std::string WithoutTableSettings(std::string update);

// Takes and returns the serialized response to a method of the Cluster service.
std::string WithReadableSettings(const access::Caller& caller, int64_t now_s,
                                 absl::string_view method, std::string response);

}  // namespace ringleader::coordinator

#endif  // RINGLEADER_COORDINATOR_AUTH_TABLE_VISIBILITY_H_
