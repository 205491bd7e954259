# Every library is a Debian package; deploy/install-packages installs them.
find_package(Threads REQUIRED)
find_package(absl REQUIRED)
# Release builds of some newer versions of Abseil lack a function that their headers call unless NDEBUG is defined.
# CHECK does not depend on that macro.
try_compile(absl_links SOURCE_FROM_CONTENT mutex.cc
            "#include <absl/synchronization/mutex.h>\nint main() { absl::Mutex mutex; }"
            LINK_LIBRARIES absl::synchronization NO_CACHE)
if(NOT absl_links)
  message(STATUS "This Abseil links only with NDEBUG, so the libraries' assertions are off")
  add_compile_definitions(NDEBUG)
endif()
# gRPC loads Protobuf's own package where there is one, and that conflicts with CMake's module.
find_package(Protobuf CONFIG QUIET)
if(NOT Protobuf_FOUND)
  find_package(Protobuf 3.21 REQUIRED)
endif()
# gRPC asks pkg-config about RE2, which takes a minute on Debian 13, where RE2 depends on Abseil's many small libraries.
if(absl_VERSION VERSION_GREATER 20220623)
  find_package(re2 CONFIG QUIET)
  find_library(RE2_LIBRARY re2)
  if(RE2_LIBRARY AND NOT TARGET re2::re2)
    add_library(re2::re2 UNKNOWN IMPORTED)
    set_target_properties(re2::re2 PROPERTIES IMPORTED_LOCATION ${RE2_LIBRARY})
  endif()
endif()
find_package(gRPC 1.51 REQUIRED)
find_package(OpenSSL 3.0 REQUIRED)
find_package(Boost 1.81 CONFIG REQUIRED)
# simdjson's package accepts a request only for its own minor version, so the minimum is checked here.
find_package(simdjson REQUIRED)
if(simdjson_VERSION VERSION_LESS 3.0)
  message(FATAL_ERROR "simdjson ${simdjson_VERSION} is too old: Ringleader needs 3.0 or later")
endif()
find_package(spdlog 1.10 REQUIRED)
find_path(CLI11_INCLUDE_DIR CLI/CLI.hpp REQUIRED)
find_path(XXHASH_INCLUDE_DIR xxhash.h REQUIRED)

# The client library needs none of these.
if(PROJECT_IS_TOP_LEVEL)
  find_package(leveldb 1.23 REQUIRED)
  find_package(prometheus-cpp REQUIRED)  # its package does not state a version
  find_package(GTest 1.12 REQUIRED)
  find_library(TCMALLOC_LIBRARY tcmalloc_minimal REQUIRED)
endif()
