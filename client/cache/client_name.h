// The default name of a caching client.
#ifndef RINGLEADER_CLIENT_CACHE_CLIENT_NAME_H_
#define RINGLEADER_CLIENT_CACHE_CLIENT_NAME_H_

#include <unistd.h>

#include <array>
#include <cerrno>
#include <cstdlib>
#include <string>

namespace ringleader::client {

inline std::string ProgramName() {
#ifdef __linux__
  return program_invocation_short_name;
#else
  return "program";
#endif
}

// Returns the variable RINGLEADER_CLIENT_NAME, or else PROGRAM@HOST.
inline std::string DefaultClientName(const std::string& program = ProgramName()) {
  const char* const given = std::getenv("RINGLEADER_CLIENT_NAME");
  if (given != nullptr && *given != 0) return given;
  std::array<char, 256> host = {};
  gethostname(host.data(), host.size() - 1);
  return program + "@" + host.data();
}

}  // namespace ringleader::client

#endif  // RINGLEADER_CLIENT_CACHE_CLIENT_NAME_H_
