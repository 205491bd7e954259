// LocalCluster is a private, empty cluster for tests: a `ringleader start` on free loopback ports.
// It ends with this object, or with this process, and deletes its data. ringleader/gtest.h makes it
// a fixture of GoogleTest. Thread-safe.
#ifndef RINGLEADER_CLIENT_INCLUDE_RINGLEADER_LOCAL_CLUSTER_H_
#define RINGLEADER_CLIENT_INCLUDE_RINGLEADER_LOCAL_CLUSTER_H_

#include <memory>
#include <string>
#include <vector>

#include "absl/status/statusor.h"

namespace ringleader {

class LocalCluster {
 public:
  // Runs the program `ringleader` from the folder RINGLEADER_BIN, or else from the PATH, and waits
  // until it is ready. `arguments` are further options of `ringleader start`.
  static absl::StatusOr<std::unique_ptr<LocalCluster>> Start(
      const std::vector<std::string>& arguments = {});
  ~LocalCluster();
  LocalCluster(const LocalCluster&) = delete;
  LocalCluster& operator=(const LocalCluster&) = delete;

  // Returns the address for ClientOptions::coordinators.
  const std::string& address() const { return address_; }

 private:
  LocalCluster() = default;

  int process_ = 0;
  int socket_ = -1;  // the standard input and output of the process
  std::string address_;
};

}  // namespace ringleader

#endif  // RINGLEADER_CLIENT_INCLUDE_RINGLEADER_LOCAL_CLUSTER_H_
