#!/bin/sh
# Tests that an application can include the committed repository with FetchContent, without the dependencies of the
# servers and the tests, and that it keeps its own build type and target names.
set -eu
root=$(realpath "$(dirname "$0")/../../..")
work=$(mktemp -d)
trap 'rm -rf "$work"' EXIT
cat > "$work/CMakeLists.txt" <<END
cmake_minimum_required(VERSION 3.25)
project(app LANGUAGES CXX)
add_custom_target(checks)
include(FetchContent)
FetchContent_Declare(ringleader GIT_REPOSITORY "file://$root" GIT_TAG $(git -C "$root" rev-parse HEAD))
FetchContent_MakeAvailable(ringleader)
if(CMAKE_BUILD_TYPE OR TARGET ring-node OR TARGET ringctl)
  message(FATAL_ERROR "the subproject set the build type or defined programs")
endif()
add_executable(app main.cc)
target_link_libraries(app PRIVATE ringleader::client)
END
cat > "$work/main.cc" <<'END'
#include <ringleader/client.h>
int main() {
  const auto no_port = ringleader::Client::Connect({.coordinators = {"127.0.0.1"}});
  return ringleader::KindOf(no_port.status()) == ringleader::ErrorKind::kValidation ? 0 : 1;
}
END
cmake -S "$work" -B "$work/build" -G Ninja -DCMAKE_UNITY_BUILD=ON -DCMAKE_DISABLE_FIND_PACKAGE_leveldb=ON \
  -DCMAKE_DISABLE_FIND_PACKAGE_GTest=ON -DCMAKE_DISABLE_FIND_PACKAGE_prometheus-cpp=ON > "$work/log" 2>&1 ||
  { cat "$work/log"; exit 1; }
if grep -q -e -Werror "$work/build/build.ninja"; then
  echo "the subproject compiles with -Werror"
  exit 1
fi
cmake --build "$work/build" > "$work/log" || { cat "$work/log"; exit 1; }
"$work/build/app"
echo "1 passed, 0 failed"
