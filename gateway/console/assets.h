// The console's files, which embed_assets.cmake compiles into the program.
#ifndef RINGLEADER_GATEWAY_CONSOLE_ASSETS_H_
#define RINGLEADER_GATEWAY_CONSOLE_ASSETS_H_

#include <span>
#include <string_view>

namespace ringleader::console {

struct Asset {
  std::string_view name;  // without a folder
  std::string_view content;
};

std::span<const Asset> Assets();

}  // namespace ringleader::console

#endif  // RINGLEADER_GATEWAY_CONSOLE_ASSETS_H_
