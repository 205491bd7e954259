// Parses ringctl's command line, and keeps values and numbers as they were typed.
//
// CLI11 alone drops the word "++", takes "[a,b]" apart, gives "--option=" the next word, reads 0100
// as octal and an empty number as 0, and finds options among the words of another program.
#ifndef RINGLEADER_CTL_FRAME_COMMAND_LINE_H_
#define RINGLEADER_CTL_FRAME_COMMAND_LINE_H_

#include <string>
#include <vector>

#include "CLI/CLI.hpp"

namespace ringleader::ctl {

// Adds a last, required argument that takes a program and all words after it. They are in the
// results() of the returned option.
const CLI::Option* AddProgramArgument(CLI::App& command, const std::string& name,
                                      const std::string& description);

class CommandLine {
 public:
  // `app` must have all its commands and options, and must outlive this object.
  CommandLine(CLI::App& app, int argc, char** argv);

  // Throws CLI::ParseError. Pass its message through Restore.
  void Parse() const;
  // Returns the last value of a global option without the parser, which sets no variable when it
  // fails. Returns `fallback` if the option is missing.
  std::string Peek(const std::string& option, std::string fallback) const;
  // Removes the marks that protect words from the parser.
  static std::string Restore(std::string text);

 private:
  CLI::App& app_;
  std::vector<std::string> words_;
};

}  // namespace ringleader::ctl

#endif  // RINGLEADER_CTL_FRAME_COMMAND_LINE_H_
