// A program for the tests of access control.
//
//   access-client expired-token FOLDER KEY_ID   prints credentials that expired in 1970
//   access-client connect COORDINATOR FOLDER    runs a caching client with the environment's keys
//   access-client relay COORDINATORS FOLDER     the same, without connections to nodes
//   access-client node|coordinator|gateway ADDRESS FOLDER METHOD [KEY=VALUE...]
//                                               sends its input as one message with that metadata;
//                                               prints the first answer and exits with the status
//
// The client prints one line for each command on its input: `get TABLE KEY [PROJECTION]`,
// `query TABLE KEY`, `entries`, `metrics` (with tabs for line breaks), and
// `credentials KEY_ID SECRET TOKEN`.
#include <future>
#include <iostream>
#include <iterator>
#include <string>
#include <utility>
#include <vector>

#include "absl/strings/str_cat.h"
#include "absl/strings/str_replace.h"
#include "absl/strings/str_split.h"
#include "access/iam/secrets.h"
#include "common/base/check.h"
#include "common/base/mutex.h"
#include "common/net/grpc_network.h"
#include "common/net/tls/tls_identity.h"
#include "common/net/unary_client.h"
#include "ringleader/client.h"

namespace ringleader {
namespace {

int PrintExpiredToken(const std::string& folder, const std::string& key_id) {
  const auto secrets = iam::Secrets::Read(PosixFileSystem(), folder);
  CHECK_OK(secrets);
  access::v1::SessionToken token;
  token.set_secret("expired-secret");
  token.mutable_identity()->set_key_id(key_id);
  token.mutable_identity()->set_temporary_key_id("ASIAEXPIREDEXPIRED22");
  token.mutable_identity()->set_expires_s(1);
  std::cout << token.identity().temporary_key_id() << " " << token.secret() << " "
            << secrets->SealToken(token) << "\n";
  return 0;
}

// Takes the first map of a watch, which never ends by itself.
class FirstMap : public CallHandler {
 public:
  explicit FirstMap(std::promise<absl::StatusOr<std::string>>& answered) : answered_(&answered) {}
  void OnMessage(std::string message) override { Answer(std::move(message)); }
  void OnEnd(const absl::Status& status) override {
    Answer(status.ok() ? absl::UnavailableError("the watch ended without a map") : status);
  }

 private:
  void Answer(absl::StatusOr<std::string> answer) {
    if (answered_ != nullptr) std::exchange(answered_, nullptr)->set_value(std::move(answer));
  }

  std::promise<absl::StatusOr<std::string>>* answered_;
};

int MakeRawCall(const std::vector<std::string>& words) {
  const auto identity = TlsIdentity::OpenFolder(PosixFileSystem(), SystemClock(), words.at(3));
  CHECK_OK(identity);
  const auto network = NewGrpcNetwork({.policy = {.tls = *identity}});
  CallOptions options{.timeout = std::chrono::seconds(60),
                      .server_role = words[1] == "node"      ? PeerRole::kNode
                                     : words[1] == "gateway" ? PeerRole::kGateway
                                                             : PeerRole::kCoordinator};
  for (size_t at = 5; at < words.size(); ++at) {
    options.metadata.push_back(absl::StrSplit(words[at], absl::MaxSplits('=', 1)));
  }
  std::promise<absl::StatusOr<std::string>> answered;
  const auto executor = SystemThreads().Start("call");
  UnaryClient calls(*network, *executor);
  std::string request(std::istreambuf_iterator<char>(std::cin), {});
  if (words.at(4).ends_with("Cluster/Watch")) {
    network->Start(words.at(2), words[4], options, std::make_unique<FirstMap>(answered))
        ->Send(std::move(request));
  } else {
    calls.Call(words.at(2), words[4], std::move(request), options,
               [&](absl::StatusOr<std::string> answer) { answered.set_value(std::move(answer)); });
  }
  const absl::StatusOr<std::string> answer = answered.get_future().get();
  std::cout << answer.value_or("");
  return static_cast<int>(answer.status().code());
}

int RunClient(const std::string& coordinators, const std::string& certificates, RoutePolicy route) {
  Mutex mutex;
  Credentials credentials = CredentialsFromEnvironment();
  const auto client = Client::Connect({.coordinators = absl::StrSplit(coordinators, ','),
                                       .route = route,
                                       .cache = {.bytes_max = 1 << 20},
                                       .certificates = certificates,
                                       .credentials = [&] {
                                         MutexLock lock(mutex);
                                         return credentials;
                                       }});
  std::cout << KindName(KindOf(client.status())) << std::endl;
  for (std::string line; client.ok() && std::getline(std::cin, line);) {
    const std::vector<std::string> words = absl::StrSplit(line, ' ');
    if (words.at(0) == "get") {
      Item key;
      key.Set("id", AttributeValue::String(words.at(2)));
      std::cout << KindName(
          KindOf((*client)
                     ->Get(words.at(1), key, {.projection = words.size() > 3 ? words[3] : ""})
                     .status()));
    } else if (words.at(0) == "query") {
      QueryOptions query{.key_condition = "id = :id"};
      query.values.Set(":id", AttributeValue::String(words.at(2)));
      std::cout << KindName(KindOf((*client)->Query(words.at(1), query).status()));
    } else if (words.at(0) == "metrics") {
      std::cout << absl::StrReplaceAll(PrometheusText((*client)->metrics()), {{"\n", "\t"}});
    } else if (words.at(0) == "entries") {
      std::cout << (*client)->cache_statistics().entries;
    } else {
      MutexLock lock(mutex);
      credentials = {words.at(1), words.at(2), words.at(3)};
    }
    std::cout << std::endl;
  }
  return 0;
}

}  // namespace
}  // namespace ringleader

int main(int argc, char** argv) {
  const std::vector<std::string> words(argv, argv + argc);
  if (words.size() > 4) return ringleader::MakeRawCall(words);
  if (words.size() != 4) return 2;
  using enum ringleader::RoutePolicy;
  if (words[1] == "relay") return ringleader::RunClient(words[2], words[3], kCoordinators);
  return words[1] == "connect" ? ringleader::RunClient(words[2], words[3], kAuto)
                               : ringleader::PrintExpiredToken(words[2], words[3]);
}
