#include "node/membership/peers.h"

#include <vector>

#include "absl/strings/numbers.h"
#include "absl/strings/str_cat.h"
#include "absl/strings/str_split.h"
#include "common/base/checksummed.h"
#include "common/base/logging.h"

namespace ringleader {
namespace {

constexpr absl::string_view kPeersMagic = "ringleader-peers 1";
constexpr absl::string_view kPeersFile = "peers";
constexpr absl::string_view kAddressFile = "address";
constexpr uint64_t kPeersBytesMax = 1 << 20;

}  // namespace

std::string EncodePeers(const PeerAddresses& peers) {
  std::string text = absl::StrCat(kPeersMagic, "\n");
  for (const auto& [node, address] : peers) {
    absl::StrAppend(&text, "node ", node, " ", address, "\n");
  }
  return AddChecksumLine(text);
}

PeerAddresses LoadPeers(FileSystem& file_system, absl::string_view directory) {
  const auto text = ReadFile(file_system, JoinPath(directory, kPeersFile), kPeersBytesMax);
  if (absl::IsNotFound(text.status())) return {};
  if (!text.ok()) {
    LogWarning("the file of peers: ", text.status().ToString());
    return {};
  }
  PeerAddresses peers;
  for (const absl::string_view line : absl::StrSplit(*text, '\n')) {
    const std::vector<absl::string_view> words = absl::StrSplit(line, ' ');
    uint64_t node = 0;
    if (words.size() == 3 && words[0] == "node" && absl::SimpleAtoi(words[1], &node)) {
      peers[node] = std::string(words[2]);
    }
  }
  // Whatever was damaged, or is not known here, does not come out again.
  if (EncodePeers(peers) == *text) return peers;
  LogWarning(
      "the peers file is damaged or newer than this build; the addresses will come from the "
      "coordinators");
  return {};
}

absl::Status SavePeers(FileSystem& file_system, absl::string_view directory,
                       const PeerAddresses& peers) {
  return ReplaceFile(file_system, JoinPath(directory, kPeersFile), EncodePeers(peers));
}

std::string EncodeOwnAddress(absl::string_view address) {
  return AddChecksumLine(absl::StrCat("ringleader-address 1\naddress ", address, "\n"));
}

bool IsStoredAddress(FileSystem& file_system, absl::string_view directory,
                     absl::string_view address) {
  const auto text = ReadFile(file_system, JoinPath(directory, kAddressFile), kPeersBytesMax);
  return text.ok() && *text == EncodeOwnAddress(address);
}

absl::Status SaveOwnAddress(FileSystem& file_system, absl::string_view directory,
                            absl::string_view address) {
  return ReplaceFile(file_system, JoinPath(directory, kAddressFile), EncodeOwnAddress(address));
}

}  // namespace ringleader
