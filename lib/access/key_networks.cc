#include "access/key_networks.h"

#include <algorithm>

#include "absl/strings/match.h"
#include "absl/strings/str_join.h"
#include "absl/strings/str_split.h"

namespace ringleader::access {
namespace {

constexpr size_t kRememberedKeysMax = 10000;
constexpr size_t kNetworksPerKeyMax = 32;

std::string NetworkOf(absl::string_view ip) {
  if (!absl::StrContains(ip, ':')) return std::string(ip.substr(0, ip.rfind('.')));
  // The groups that "::" stands for are zeros.
  std::vector<absl::string_view> groups = absl::StrSplit(ip.substr(0, ip.find("::")), ':');
  groups.resize(3, "0");
  return absl::StrJoin(groups, ":");
}

}  // namespace

bool KeyNetworks::NoteUse(const std::string& key_id, absl::string_view ip) {
  const std::string network = NetworkOf(ip);
  MutexLock lock(mutex_);
  if (networks_.size() > kRememberedKeysMax) networks_.clear();
  std::vector<std::string>& known = networks_[key_id];
  if (std::find(known.begin(), known.end(), network) != known.end()) return false;
  if (known.size() == kNetworksPerKeyMax) known.erase(known.begin());
  known.push_back(network);
  return known.size() > 1;
}

}  // namespace ringleader::access
