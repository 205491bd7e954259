// Reads a file of JSON or YAML into a tree. A YAML::Node is a reference: assigning to one changes
// the tree, and reset() makes it refer to another node.
#ifndef RINGLEADER_CTL_APPLY_TEMPLATE_FILE_H_
#define RINGLEADER_CTL_APPLY_TEMPLATE_FILE_H_

#include <functional>
#include <map>
#include <string>

#include "absl/status/statusor.h"
#include "yaml-cpp/yaml.h"

namespace ringleader::ctl {

using TemplateParameters = std::map<std::string, std::string>;
using TemplateWarn = std::function<void(absl::string_view)>;

// Aliases, variables and conditions can refer to themselves, or multiply. Work is counted in bytes.
inline constexpr int kTemplateDepthMax = 64;
inline constexpr size_t kTemplateWorkMax = 16 << 20;
inline constexpr size_t kWorkOfNode = 64;
absl::Status TemplateExpandsTooFar();

// Returns the text of a UTF-8 file of at most 4 MiB.
absl::StatusOr<std::string> ReadTemplateText(const std::string& path);
// Parses JSON or YAML, and resolves merge keys. The last of two equal keys applies, with a warning.
absl::StatusOr<YAML::Node> ParseTemplate(
    const std::string& text, const TemplateWarn& warn = [](absl::string_view) {});

// Returns a null node unless `node` is a map with that member.
YAML::Node MemberOf(const YAML::Node& node, const std::string& name);
// Returns a null node unless `list` is a list with that element.
YAML::Node ElementOf(const YAML::Node& list, size_t index);

}  // namespace ringleader::ctl

#endif  // RINGLEADER_CTL_APPLY_TEMPLATE_FILE_H_
