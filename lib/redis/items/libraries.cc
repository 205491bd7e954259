#include "redis/items/libraries.h"

#include "common/base/coding.h"

namespace ringleader::redis {
namespace {

constexpr char kLibrariesFormat = 1;

}  // namespace

std::string EncodeLibraries(const Libraries& libraries) {
  std::string bytes = {kLibrariesFormat};
  for (const auto& [name, library] : libraries) {
    PutLengthPrefixed(name, bytes);
    PutLengthPrefixed(library.code, bytes);
    PutVarint(library.functions.size(), bytes);
    for (const auto& [function_name, function] : library.functions) {
      PutLengthPrefixed(function_name, bytes);
      PutLengthPrefixed(function.description, bytes);
      PutLengthPrefixed(function.flags, bytes);
    }
  }
  return bytes;
}

std::optional<Libraries> DecodeLibraries(absl::string_view bytes) {
  Decoder decoder(bytes);
  if (decoder.Byte() != kLibrariesFormat) return std::nullopt;
  const auto text = [&decoder] { return std::string(decoder.LengthPrefixed()); };
  Libraries libraries;
  while (decoder.remaining() > 0) {
    Library& library = libraries[text()];
    library.code = text();
    for (size_t left = decoder.VarintUpTo(decoder.remaining()); left > 0; --left) {
      Library::Function& function = library.functions[text()];
      function = {text(), text()};
    }
  }
  if (!decoder.ok()) return std::nullopt;
  return libraries;
}

}  // namespace ringleader::redis
