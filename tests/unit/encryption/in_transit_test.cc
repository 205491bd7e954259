// The rules of encryption in transit: networks, roles, and which certificates a process loads.
#include <gmock/gmock.h>
#include <gtest/gtest.h>
#include <openssl/crypto.h>

#include <cstdlib>

#include "common/base/check.h"
#include "common/net/allowed_networks.h"
#include "common/net/tls/certificate_authority.h"
#include "common/net/tls/peer_role.h"
#include "common/net/tls/tls_identity.h"
#include "tests/simulation/env/simulated_file_system.h"

namespace ringleader {
namespace {

TEST(AllowedNetworksTest, MatchesByPrefixWithinOneFamily) {
  const auto networks = *AllowedNetworks::Parse({"10.128.0.0/9", "192.0.2.7", "fd00::/8"});
  for (const char* ip :
       {"10.128.0.0", "10.255.1.1", "::ffff:10.200.0.1", "192.0.2.7", "fd12::1%eth0"}) {
    EXPECT_TRUE(networks.Allows(ip)) << ip;
  }
  for (const char* ip : {"10.127.255.255", "192.0.2.6", "fe00::1", "253.0.0.1", "a80::", ""}) {
    EXPECT_FALSE(networks.Allows(ip)) << ip;
  }
  for (const char* bad :
       {"10.0.0.0/33", "::/129", "10.0.0.0/", "10.0.0/8", "host", "10.0.0.0/-1", ""}) {
    EXPECT_TRUE(absl::IsInvalidArgument(AllowedNetworks::Parse({bad}).status())) << bad;
  }
}

// Returns the first letters of the roles that may call `method` at `server`.
std::string CallersOf(PeerRole server, absl::string_view method) {
  std::string callers;
  for (const auto& [role, letter] : {std::pair(PeerRole::kNone, '?'),
                                     {PeerRole::kClient, 'c'},
                                     {PeerRole::kNode, 'n'},
                                     {PeerRole::kCoordinator, 'C'}}) {
    if (CheckRoleMayCall(role, server, method).ok()) callers.push_back(letter);
  }
  return callers;
}

TEST(PeerRoleTest, EachRoleCallsOnlyWhatItNeeds) {
  const std::vector<std::array<std::string, 3>> rows = {
      // The method, its callers at a node, and its callers at a coordinator.
      {"replication.v1.Replication/Append", "n", "C"},
      {"data.v1.Data/Exchange", "cnC", "cC"},
      {"cache.v1.Cache/Session", "cC", "cC"},
      {"coordinator.v1.Membership/Attend", "", "nC"},
      {"coordinator.v1.Formation/Hello", "", "nC"},
      {"coordinator.v1.Formation/Rejoin", "", "C"},
      {"coordinator.v1.Cluster/Watch", "", "cnC"},
      {"coordinator.v1.Cluster/WatchMore", "", "cC"},
      {"coordinator.v1.Cluster/RemoveNode", "", "cC"},
      {"access.v1.Access/Watch", "", "nC"},
      {"access.v1.Access/Ticket", "", "cC"},
      {"access.v1.Access/Forward", "", "C"},
      {"audit.v1.Trail/Search", "C", "C"},
      {"unknown.v1.Service/Method", "", "C"}};
  for (const auto& [method, at_node, at_coordinator] : rows) {
    EXPECT_EQ(CallersOf(PeerRole::kNode, "/ringleader." + method), at_node) << method;
    EXPECT_EQ(CallersOf(PeerRole::kCoordinator, "/ringleader." + method), at_coordinator) << method;
  }
}

class SettableClock : public Clock {
 public:
  Instant Now() const override {
    return {std::chrono::seconds(now_s), std::chrono::seconds(now_s)};
  }
  int64_t WallMicros() const override { return now_s * 1'000'000; }

  int64_t now_s = 1'800'000'000;
};

TEST(TlsIdentityTest, OnlyAValidCertificateOfTheSameRoleReplacesTheOneInUse) {
  SimulatedFileSystem disk(1);
  SettableClock clock;
  const auto authority = CertificateAuthority::Create(clock.now_s);
  const auto issue = [&](PeerRole role, int64_t at_s) {
    return *authority.Issue(role, {}, at_s, 1);
  };
  const std::string first = issue(PeerRole::kNode, clock.now_s);
  const std::string second = issue(PeerRole::kNode, clock.now_s);
  CHECK_OK(ReplaceFile(disk, "/ca.pem", authority.certificate_pem()));
  CHECK_OK(ReplaceFile(disk, "/identity.pem", first));
  const auto identity = *TlsIdentity::OpenFolder(disk, clock, "/");
  const auto after_writing = [&](const std::string& pem) {
    CHECK_OK(ReplaceFile(disk, "/identity.pem", pem));
    clock.now_s += 2;
    return identity->Current()->identity_pem;
  };
  for (const std::string& bad :
       {second.substr(0, second.size() - 40), authority.key_pem() + second,
        issue(PeerRole::kCoordinator, clock.now_s), issue(PeerRole::kNode, clock.now_s - 200'000),
        *CertificateAuthority::Create(clock.now_s).Issue(PeerRole::kNode, {}, clock.now_s, 1)}) {
    EXPECT_EQ(after_writing(bad), first);
  }
  EXPECT_EQ(after_writing(second), second);
  clock.now_s += 200'000;
  EXPECT_THAT(std::string(TlsIdentity::OpenFolder(disk, clock, "/").status().message()),
              ::testing::HasSubstr("has expired"));
}

// A handler that was registered before the first use of OpenSSL runs after OpenSSL's own would. It
// stands for a thread of gRPC that is still running at exit.
TEST(OpenSslDeathTest, StaysUsableWhileTheProcessExits) {
  GTEST_FLAG_SET(death_test_style, "threadsafe");
  const auto use_and_exit = [] {
    CHECK_EQ(std::atexit([] { std::_Exit(OPENSSL_init_crypto(0, nullptr) == 1 ? 0 : 1); }), 0);
    CertificateAuthority::Create(0);
    std::exit(2);
  };
  EXPECT_EXIT(use_and_exit(), testing::ExitedWithCode(0), "");
}

TEST(CertificateAuthorityTest, RenewalFindsTheHostsAgain) {
  const std::vector<std::string> hosts = {"db.example", "*.db.example", "192.0.2.1", "fd00::1"};
  const auto authority = CertificateAuthority::Create(0);
  EXPECT_EQ(CertificateAuthority::HostsOf(*authority.Issue(PeerRole::kCoordinator, hosts, 0, 1)),
            hosts);
  for (const char* bad : {"a,DNS:node.ringleader.internal", "*.Ringleader.internal", "", "a..b"}) {
    EXPECT_FALSE(authority.Issue(PeerRole::kCoordinator, {bad}, 0, 1).ok()) << bad;
  }
}

}  // namespace
}  // namespace ringleader
