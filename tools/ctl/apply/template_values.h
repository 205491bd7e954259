// TemplateValues evaluates the parts of a CloudFormation template that need no deployment:
// parameters, conditions, mappings and the functions on text. Not thread-safe.
#ifndef RINGLEADER_CTL_APPLY_TEMPLATE_VALUES_H_
#define RINGLEADER_CTL_APPLY_TEMPLATE_VALUES_H_

#include <map>
#include <string>

#include "absl/status/statusor.h"
#include "ctl/apply/serverless_variables.h"
#include "ctl/apply/template_file.h"

namespace ringleader::ctl {

bool IsTableResource(const YAML::Node& resource);

class TemplateValues {
 public:
  // `parameters` override the template's defaults. `variables` outlives the object, and is null
  // unless the template is part of a serverless.yml.
  TemplateValues(const YAML::Node& root, TemplateParameters parameters,
                 ServerlessVariables* variables = nullptr)
      : root_(root), parameters_(std::move(parameters)), variables_(variables) {}

  // Returns a copy without functions, and without the members whose value is AWS::NoValue.
  absl::StatusOr<YAML::Node> Resolve(const YAML::Node& node);
  // Returns an empty text for a null node.
  absl::StatusOr<std::string> Text(const YAML::Node& node);
  absl::StatusOr<bool> Condition(const std::string& name);
  // Replaces only a Serverless variable that stands for the node itself.
  absl::StatusOr<YAML::Node> Outline(const YAML::Node& node);

  // Sets the identifiers of the Fn::ForEach loops around the values that are evaluated next.
  void SetLoopValues(TemplateParameters values) { loop_values_ = std::move(values); }
  // Replaces ${Identifier} and &{Identifier} in a key.
  std::string KeyInLoop(const std::string& key) const;

 private:
  absl::StatusOr<YAML::Node> Expand(const YAML::Node& node);
  absl::StatusOr<YAML::Node> ResolveMembers(const YAML::Node& node);
  absl::StatusOr<YAML::Node> FindInMap(const YAML::Node& list);
  absl::StatusOr<YAML::Node> Call(const std::string& function, const YAML::Node& argument);
  absl::StatusOr<YAML::Node> Combine(const std::string& function, const YAML::Node& list);
  absl::StatusOr<YAML::Node> Reference(const std::string& name);
  absl::StatusOr<YAML::Node> Substitute(const YAML::Node& argument);

  const YAML::Node root_;
  const TemplateParameters parameters_;
  ServerlessVariables* const variables_;
  TemplateParameters loop_values_;
  int depth_ = 0;
  size_t work_ = 0;
};

}  // namespace ringleader::ctl

#endif  // RINGLEADER_CTL_APPLY_TEMPLATE_VALUES_H_
