// The checks that keep foreign web pages away from a gateway without TLS. Pure functions. `names`
// are the trusted host names besides localhost and IP addresses.
#ifndef RINGLEADER_GATEWAY_DYNAMODB_BROWSER_ORIGINS_H_
#define RINGLEADER_GATEWAY_DYNAMODB_BROWSER_ORIGINS_H_

#include <string>
#include <vector>

#include "common/http/http_message.h"

namespace ringleader::dynamodb {

// Returns whether the request's Host is safe from DNS rebinding, in which the owner of a foreign
// name points it at this server and so makes the browser treat both as one origin.
bool HasTrustedHost(const HttpRequest& request, const std::vector<std::string>& names);

// Returns whether a browser has sent the request for a page of another server.
bool HasForeignOrigin(const HttpRequest& request, const std::vector<std::string>& names);

}  // namespace ringleader::dynamodb

#endif  // RINGLEADER_GATEWAY_DYNAMODB_BROWSER_ORIGINS_H_
