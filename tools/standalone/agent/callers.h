// Callers verifies the credentials of programs with the coordinators, and remembers their verdict
// classes (access/verdict_class.h).
//
// Threads: the executor that it is given, which is stopped before it is destroyed.
#ifndef RINGLEADER_STANDALONE_AGENT_CALLERS_H_
#define RINGLEADER_STANDALONE_AGENT_CALLERS_H_

#include <functional>
#include <map>
#include <memory>
#include <string>
#include <vector>

#include "common/net/unary_client.h"
#include "standalone/agent/connect.h"

namespace ringleader::agent {

// The default value is that of every caller in an open cluster.
struct Caller {
  Credentials credentials;
  std::string class_id = {};
  // False if the coordinators are too old for classes. The class then has only these credentials.
  bool are_reads_alike = false;
  Duration expires_boot = Duration::max();
};

class Callers {
 public:
  // An error for which IsRefusal is true means that the credentials are not valid.
  using Found = std::function<void(const absl::StatusOr<Caller>&)>;

  Callers(const ClusterSettings& settings, Executor& executor);

  // Calls `found` at once if the credentials are known.
  void Find(const Credentials& credentials, Found found);
  // Asks the coordinators in any case, and remembers nothing.
  void Describe(const Credentials& credentials, Found found) {
    Ask(credentials, coordinators_.size(), std::move(found));
  }
  // Makes Find ask again for the callers of a class.
  void Forget(const std::string& class_id);

 private:
  struct Known {
    absl::StatusOr<Caller> caller;
    Duration until_boot;
  };

  void Ask(const Credentials& credentials, size_t attempts, Found found);

  const std::vector<std::string> coordinators_;
  size_t coordinator_ = 0;
  // The keys of both are the three parts of the credentials.
  std::map<std::string, Known> known_;
  std::map<std::string, std::vector<Found>> waiting_;
  const std::unique_ptr<Network> network_;
  UnaryClient calls_;
};

}  // namespace ringleader::agent

#endif  // RINGLEADER_STANDALONE_AGENT_CALLERS_H_
