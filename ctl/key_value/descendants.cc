#include "ctl/key_value/descendants.h"

#include <dirent.h>
#include <fcntl.h>
#include <unistd.h>

#include <algorithm>
#include <array>
#include <map>
#include <optional>
#include <string>

#include "absl/strings/numbers.h"
#include "absl/strings/str_cat.h"
#include "absl/strings/str_split.h"

namespace ringleader::ctl {
namespace {

// The file begins with "ID (NAME) STATE PARENT GROUP". The name may contain any character.
std::optional<Descendant> ReadProcess(pid_t id) {
  const int file = open(absl::StrCat("/proc/", id, "/stat").c_str(), O_RDONLY | O_CLOEXEC);
  if (file < 0) return std::nullopt;
  std::array<char, 256> bytes{};
  const absl::string_view text(bytes.data(),
                               std::max<ssize_t>(read(file, bytes.data(), bytes.size()), 0));
  close(file);
  const std::vector<absl::string_view> fields =
      absl::StrSplit(text.substr(text.rfind(')') + 1), ' ', absl::SkipEmpty());
  Descendant process{.id = id};
  if (fields.size() < 3 || !absl::SimpleAtoi(fields[1], &process.parent) ||
      !absl::SimpleAtoi(fields[2], &process.group)) {
    return std::nullopt;
  }
  return process;
}

}  // namespace

bool CanFindDescendants() {
  std::array<char, 32> self{};
  return readlink("/proc/self", self.data(), self.size() - 1) > 0 &&
         absl::StrCat(getpid()) == self.data();
}

std::vector<Descendant> DescendantsOf(pid_t root, const std::vector<Descendant>& skipped) {
  DIR* const folder = opendir("/proc");
  if (folder == nullptr) return {};
  std::map<pid_t, std::vector<Descendant>> children;
  while (const dirent* entry = readdir(folder)) {
    pid_t id = 0;
    if (!absl::SimpleAtoi(entry->d_name, &id) ||
        std::ranges::count(skipped, id, &Descendant::id) > 0) {
      continue;
    }
    if (const auto process = ReadProcess(id)) children[process->parent].push_back(*process);
  }
  closedir(folder);
  std::vector<Descendant> found = std::move(children[root]);
  for (size_t i = 0; i < found.size(); ++i) {
    const auto below = children.extract(found[i].id);
    if (!below.empty()) found.insert(found.end(), below.mapped().begin(), below.mapped().end());
  }
  return found;
}

}  // namespace ringleader::ctl
