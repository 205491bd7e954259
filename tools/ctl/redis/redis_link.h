// RedisLink is a blocking connection to a Redis server or gateway, in RESP2 and optionally over
// TLS. Debian 12's hiredis has no TLS, which a secured cluster requires. Thread-compatible.
#ifndef RINGLEADER_CTL_REDIS_REDIS_LINK_H_
#define RINGLEADER_CTL_REDIS_REDIS_LINK_H_

#include <memory>
#include <string>
#include <vector>

#include "absl/status/statusor.h"
#include "redis/protocol/request_parser.h"

struct bio_st;  // OpenSSL's BIO

namespace ringleader::ctl {

struct RedisEndpoint {
  std::string address;  // host:port
  bool has_tls = false;
  std::string authority_file;  // empty: the system's authorities
  std::string user;
  std::string password;  // empty: no AUTH
};
// Reads redis://[[USER]:PASSWORD@]HOST[:PORT], or rediss:// for TLS.
absl::StatusOr<RedisEndpoint> ParseRedisUrl(absl::string_view url);

struct RedisReply {
  bool is_error = false;
  bool is_null = false;
  std::string text;  // also of an integer or an error
  std::vector<RedisReply> elements;

  int64_t number() const;
  // Both return a null reply if there is no such element. Names and values alternate in an array.
  const RedisReply& At(size_t index) const;
  const RedisReply& Named(absl::string_view name) const;
};

// Returns the value of a field in the reply to INFO, or an empty string.
std::string InfoValue(absl::string_view info, absl::string_view name);

class RedisLink {
 public:
  static absl::StatusOr<RedisLink> Open(const RedisEndpoint& endpoint);

  // Sends the commands as a pipeline. An error status means that the connection has failed.
  absl::StatusOr<std::vector<RedisReply>> CallAll(const std::vector<redis::Arguments>& commands);
  // Returns an error reply as INVALID_ARGUMENT.
  absl::StatusOr<RedisReply> Call(redis::Arguments command);
  // The two halves of CallAll, for replies that are too large to hold together.
  absl::Status Send(const std::vector<redis::Arguments>& commands);
  absl::StatusOr<RedisReply> Receive(int depth = 0);

 private:
  absl::Status Connect(const RedisEndpoint& endpoint);
  absl::Status Fill();
  absl::Status Failure(absl::string_view cause) const;

  std::string address_;
  std::shared_ptr<bio_st> stream_;
  std::string input_;
  size_t taken_ = 0;  // of the input
};

}  // namespace ringleader::ctl

#endif  // RINGLEADER_CTL_REDIS_REDIS_LINK_H_
