#include "ctl/key_value/descendants.h"

#include <dirent.h>
#include <fcntl.h>
#include <unistd.h>

#include <algorithm>
#include <array>
#include <string>

#include "absl/strings/numbers.h"
#include "absl/strings/str_cat.h"
#include "absl/strings/str_split.h"

namespace ringleader::ctl {
namespace {

std::string ReadProcFile(const std::string& path) {
  const int file = open(path.c_str(), O_RDONLY | O_CLOEXEC);
  std::string text;
  if (file < 0) return text;
  std::array<char, 4096> bytes{};
  for (ssize_t count = 0; (count = read(file, bytes.data(), bytes.size())) > 0;)
    text.append(bytes.data(), count);
  close(file);
  return text;
}

// The parent's lists also name the children that /proc hides under the option `hidepid`.
std::vector<pid_t> ChildrenOf(pid_t parent) {
  const std::string threads = absl::StrCat("/proc/", parent, "/task/");
  DIR* const folder = opendir(threads.c_str());
  if (folder == nullptr) return {};
  std::vector<pid_t> children;
  while (const dirent* thread = readdir(folder)) {
    if (thread->d_name[0] == '.') continue;
    const std::string list = ReadProcFile(absl::StrCat(threads, thread->d_name, "/children"));
    for (const absl::string_view word : absl::StrSplit(list, ' ')) {
      if (pid_t id = 0; absl::SimpleAtoi(word, &id)) children.push_back(id);
    }
  }
  closedir(folder);
  return children;
}

}  // namespace

bool CanFindDescendants() {
  std::array<char, 32> self{};
  return readlink("/proc/self", self.data(), self.size() - 1) > 0 &&
         absl::StrCat(getpid()) == self.data() &&
         access(absl::StrCat("/proc/self/task/", getpid(), "/children").c_str(), R_OK) == 0;
}

std::vector<Descendant> DescendantsOf(pid_t root, const std::vector<Descendant>& skipped) {
  std::vector<Descendant> found;
  for (size_t i = 0; i <= found.size(); ++i) {
    for (const pid_t id : ChildrenOf(i == 0 ? root : found[i - 1].id)) {
      if (std::ranges::count(skipped, id, &Descendant::id) == 0)
        found.push_back({.id = id, .group = getpgid(id)});
    }
  }
  return found;
}

}  // namespace ringleader::ctl
