// ServerlessVariables evaluates the variables of a serverless.yml, such as ${opt:stage, 'dev'}. It
// evaluates only the ones that it is asked for, so a secret of a function needs no value. It runs
// no code and calls no service. Not thread-safe.
#ifndef RINGLEADER_CTL_APPLY_SERVERLESS_VARIABLES_H_
#define RINGLEADER_CTL_APPLY_SERVERLESS_VARIABLES_H_

#include <map>
#include <optional>
#include <string>
#include <utility>

#include "ctl/apply/template_file.h"

namespace ringleader::ctl {

class ServerlessVariables {
 public:
  // `folder` holds the file. `parameters` are the options of the framework's command line, or the
  // values of whole variables such as "ssm:/shop/table".
  ServerlessVariables(const YAML::Node& root, std::string folder, TemplateParameters parameters,
                      TemplateWarn warn)
      : root_(root),
        folder_(std::move(folder)),
        parameters_(std::move(parameters)),
        warn_(std::move(warn)) {}

  // Replaces the variables of a text. The result may be a map or a list, whose members still have
  // their variables. Any other node is returned as it is. NOT_FOUND: a variable has no value.
  absl::StatusOr<YAML::Node> Expand(const YAML::Node& node);
  // Returns a copy of `earlier` in which `later` overrides maps by key and lists by position, as
  // the framework joins the parts of `resources`.
  absl::StatusOr<YAML::Node> Merge(const YAML::Node& earlier, const YAML::Node& later,
                                   int depth = 0);
  // Returns the value that provider.stackParameters gives to a parameter, or a null node.
  absl::StatusOr<YAML::Node> StackParameter(const std::string& name);

 private:
  absl::StatusOr<YAML::Node> ExpandText(const std::string& text);
  absl::StatusOr<YAML::Node> FirstWithValue(absl::string_view alternatives);
  absl::StatusOr<YAML::Node> Alternative(const std::string& text);
  absl::StatusOr<TemplateParameters> ReadDotenvFiles();
  // These return a null node if there is no value.
  absl::StatusOr<YAML::Node> Source(absl::string_view variable);
  absl::StatusOr<YAML::Node> Own(absl::string_view path);
  absl::StatusOr<YAML::Node> StageParameter(const std::string& name);
  absl::StatusOr<YAML::Node> Environment(const std::string& name);
  absl::StatusOr<YAML::Node> File(const std::string& name);
  absl::StatusOr<YAML::Node> Descend(const YAML::Node& start, absl::string_view path);

  const YAML::Node root_;
  const std::string folder_;
  const TemplateParameters parameters_;
  const TemplateWarn warn_;
  std::map<std::string, YAML::Node> files_;
  std::optional<TemplateParameters> dotenv_;
  int depth_ = 0;
  size_t work_ = 0;
};

}  // namespace ringleader::ctl

#endif  // RINGLEADER_CTL_APPLY_SERVERLESS_VARIABLES_H_
