#include "ctl/redis/redis_link.h"

#include <openssl/err.h>
#include <openssl/ssl.h>
#include <sys/socket.h>

#include <cerrno>
#include <csignal>
#include <cstring>
#include <utility>

#include "absl/strings/ascii.h"
#include "absl/strings/escaping.h"
#include "absl/strings/str_cat.h"
#include "absl/strings/str_split.h"
#include "absl/strings/strip.h"
#include "common/base/environment.h"
#include "common/base/status.h"
#include "common/http/system_authorities.h"
#include "common/http/url_prefixes.h"
#include "redis/protocol/numbers.h"
#include "redis/protocol/reply_writer.h"
#include "ringleader/error.h"

namespace ringleader::ctl {
namespace {

constexpr timeval kRedisSilenceMax = {.tv_sec = 180, .tv_usec = 0};
constexpr int kRedisReadBytes = 256 << 10;
constexpr int kRedisReplyDepthMax = 8;

std::string OpenSslCause() {
  const auto error = ERR_get_error();
  if (ERR_SYSTEM_ERROR(error)) return std::strerror(ERR_GET_REASON(error));
  const char* const reason = ERR_reason_error_string(error);
  return reason != nullptr ? reason : "the connection has ended or timed out";
}

}  // namespace

absl::StatusOr<RedisEndpoint> ParseRedisUrl(absl::string_view url) {
  RedisEndpoint endpoint;
  endpoint.has_tls = absl::ConsumePrefix(&url, "rediss://");
  const bool has_scheme = endpoint.has_tls || absl::ConsumePrefix(&url, "redis://");
  if (const size_t at = url.rfind('@'); at != absl::string_view::npos) {
    const absl::string_view login = url.substr(0, at);
    const size_t colon = login.find(':');
    if (colon != absl::string_view::npos) endpoint.user = UriUnescape(login.substr(0, colon));
    endpoint.password = UriUnescape(login.substr(colon + 1));
    url.remove_prefix(at + 1);
  }
  if (!absl::ConsumeSuffix(&url, "/0")) absl::ConsumeSuffix(&url, "/");
  if (!has_scheme || url.empty() || url.find_first_of("/?") != absl::string_view::npos) {
    return MakeError(ErrorKind::kValidation,
                     "a Redis URL has the form redis://[USER:PASSWORD@]HOST[:PORT] or "
                     "rediss://..., without a database other than 0");
  }
  endpoint.address =
      absl::StrCat(url, url.back() == ']' || !absl::StrContains(url, ':') ? ":6379" : "");
  return endpoint;
}

int64_t RedisReply::number() const { return redis::ParseInteger(text).value_or(-1); }

const RedisReply& RedisReply::At(size_t index) const {
  static const auto* const kNull = new RedisReply{.is_null = true};
  return index < elements.size() ? elements[index] : *kNull;
}

const RedisReply& RedisReply::Named(absl::string_view name) const {
  size_t at = 0;
  while (at < elements.size() && elements[at].text != name) at += 2;
  return At(at + 1);
}

std::string InfoValue(absl::string_view info, absl::string_view name) {
  for (absl::string_view line : absl::StrSplit(info, '\n')) {
    if (absl::ConsumePrefix(&line, name) && absl::ConsumePrefix(&line, ":"))
      return std::string(absl::StripSuffix(line, "\r"));
  }
  return "";
}

absl::Status RedisLink::Failure(absl::string_view cause) const {
  return MakeError(ErrorKind::kUnavailable, absl::StrCat("Redis at ", address_, ": ", cause));
}

absl::Status RedisLink::Connect(const RedisEndpoint& endpoint) {
  address_ = endpoint.address;
  std::signal(SIGPIPE, SIG_IGN);
  std::unique_ptr<BIO, void (*)(BIO*)> plain(BIO_new_connect(address_.c_str()), BIO_free_all);
  if (plain == nullptr || BIO_do_connect(plain.get()) <= 0)
    return Failure("cannot connect: " + OpenSslCause());
  for (const int option : {SO_RCVTIMEO, SO_SNDTIMEO})
    setsockopt(static_cast<int>(BIO_get_fd(plain.get(), nullptr)), SOL_SOCKET, option,
               &kRedisSilenceMax, sizeof(kRedisSilenceMax));
  if (!endpoint.has_tls) {
    stream_ = std::move(plain);
    return absl::OkStatus();
  }
  const std::shared_ptr<SSL_CTX> context(SSL_CTX_new(TLS_client_method()), SSL_CTX_free);
  SSL_CTX_set_verify(context.get(), SSL_VERIFY_PEER, nullptr);
  SSL_CTX_set_min_proto_version(context.get(), TLS1_2_VERSION);
  std::string file = endpoint.authority_file;
  if (file.empty() && EnvironmentValue("SSL_CERT_FILE").empty() &&
      EnvironmentValue("SSL_CERT_DIR").empty())
    file = OtherSystemAuthorityFile();
  if ((file.empty() ? SSL_CTX_set_default_verify_paths(context.get())
                    : SSL_CTX_load_verify_file(context.get(), file.c_str())) != 1) {
    return Failure(absl::StrCat("cannot read the authorities in ", file, ": ", OpenSslCause()));
  }
  std::string host = BIO_get_conn_hostname(plain.get());
  stream_.reset(BIO_push(BIO_new_ssl(context.get(), /*client=*/1), plain.release()), BIO_free_all);
  SSL* session = nullptr;
  BIO_get_ssl(stream_.get(), &session);
  if (SSL_set1_host(session, host.c_str()) != 1 ||
      SSL_set_tlsext_host_name(session, host.data()) != 1 || BIO_do_handshake(stream_.get()) <= 0) {
    return Failure("TLS has failed: " + OpenSslCause());
  }
  return absl::OkStatus();
}

absl::StatusOr<RedisLink> RedisLink::Open(const RedisEndpoint& endpoint) {
  RedisLink link;
  RETURN_IF_ERROR(link.Connect(endpoint));
  redis::Arguments greeting = {"AUTH", endpoint.user, endpoint.password};
  if (endpoint.user.empty()) greeting = {"AUTH", endpoint.password};
  if (endpoint.password.empty()) greeting = {"PING"};
  RETURN_IF_ERROR(link.Call(std::move(greeting)).status());
  return link;
}

absl::Status RedisLink::Send(const std::vector<redis::Arguments>& commands) {
  std::string bytes;
  for (const redis::Arguments& command : commands) {
    redis::ReplyWriter(bytes, 2).Array(command.size());
    for (const std::string& word : command) redis::ReplyWriter(bytes, 2).Bulk(word);
  }
  for (size_t sent = 0, count = 0; sent < bytes.size(); sent += count) {
    if (BIO_write_ex(stream_.get(), bytes.data() + sent, bytes.size() - sent, &count) != 1)
      return Failure(OpenSslCause());
  }
  return absl::OkStatus();
}

absl::Status RedisLink::Fill() {
  const size_t kept = input_.erase(0, std::exchange(taken_, 0)).size();
  input_.resize(kept + kRedisReadBytes);
  const int count = BIO_read(stream_.get(), input_.data() + kept, kRedisReadBytes);
  input_.resize(kept + std::max(count, 0));
  return count > 0 ? absl::OkStatus() : Failure(OpenSslCause());
}

absl::StatusOr<RedisReply> RedisLink::Receive(int depth) {
  constexpr absl::string_view kMalformed = "it does not speak the Redis protocol";
  while (input_.find("\r\n", taken_ + 1) == std::string::npos) {
    if (input_.size() - taken_ > redis::RequestParser::kLineBytesMax) return Failure(kMalformed);
    RETURN_IF_ERROR(Fill());
  }
  const char type = input_[taken_++];
  RedisReply reply{.is_error = type == '-',
                   .text = input_.substr(taken_, input_.find("\r\n", taken_) - taken_)};
  taken_ += reply.text.size() + 2;
  if (type == '+' || type == '-' || type == ':') return reply;
  if ((type != '$' && type != '*') || depth == kRedisReplyDepthMax) return Failure(kMalformed);
  if (reply.number() < 0) return RedisReply{.is_null = true};
  const auto count = static_cast<size_t>(reply.number());
  while (type == '*' && reply.elements.size() < count) {
    ASSIGN_OR_RETURN(reply.elements.emplace_back(), Receive(depth + 1));
  }
  if (type == '*') return reply;
  while (input_.size() - taken_ < count + 2) RETURN_IF_ERROR(Fill());
  reply.text = input_.substr(taken_, count);
  taken_ += count + 2;
  return reply;
}

absl::StatusOr<std::vector<RedisReply>> RedisLink::CallAll(
    const std::vector<redis::Arguments>& commands) {
  RETURN_IF_ERROR(Send(commands));
  std::vector<RedisReply> replies(commands.size());
  for (RedisReply& reply : replies) {
    ASSIGN_OR_RETURN(reply, Receive());
  }
  return replies;
}

absl::StatusOr<RedisReply> RedisLink::Call(redis::Arguments command) {
  const std::string name = command.front();
  RETURN_IF_ERROR(Send({std::move(command)}));
  ASSIGN_OR_RETURN(RedisReply reply, Receive());
  if (!reply.is_error) return reply;
  return MakeError(ErrorKind::kValidation,
                   absl::StrCat("Redis at ", address_, " refuses ", name, ": ", reply.text));
}

}  // namespace ringleader::ctl
