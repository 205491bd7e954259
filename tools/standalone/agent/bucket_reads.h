// BucketReads answers Get, BatchGet and List of kv.proto through a client's cache. It returns no
// API error: it declines the request, and a server reports the error.
//
// Threads: the connection's executor.
#ifndef RINGLEADER_STANDALONE_AGENT_BUCKET_READS_H_
#define RINGLEADER_STANDALONE_AGENT_BUCKET_READS_H_

#include <functional>
#include <map>
#include <optional>
#include <string>
#include <utility>
#include <vector>

#include "client/connection/connection.h"
#include "client/key_value/opened_table.h"
#include "client/key_value/prefixes/bucket_prefix.h"
#include "standalone/agent/ticketed_path.h"

namespace ringleader::agent {

class BucketReads {
 public:
  struct Answer {
    absl::string_view declined = {};  // a constant reason, or empty if there is a body
    std::string body = {};
    Duration expires_boot = Duration::max();  // the lifetimes of its values last until then
  };
  using Done = std::function<void(Answer)>;

  // Any thread may call it.
  static bool Serves(absl::string_view operation);

  // Calls `done` once, which must keep `path` alive. `body` is the serialized request.
  void Read(client::Connection& connection, TicketedPath& path, absl::string_view operation,
            const std::string& body, Done done);

 private:
  void ReadPrefix(const key_value::OpenedTable& bucket, TicketedPath& path, const std::string& text,
                  Done done);
  void ReadEntries(const key_value::OpenedTable& bucket, const key_value::BucketPrefix& prefix,
                   const Done& done);

  // By bucket and prefix: until when each counts as too large for an answer. A server must read
  // such a prefix, so a read here would only double the work.
  std::map<std::pair<std::string, std::string>, Duration> large_until_;
};

}  // namespace ringleader::agent

#endif  // RINGLEADER_STANDALONE_AGENT_BUCKET_READS_H_
