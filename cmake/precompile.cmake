# Optimization levels and precompiled headers. A header must be compiled with the flags of its users, so each target
# has one of three profiles:
#
#   fast    the build type's optimization, for code on the path of a request
#   plain   -O1 in a release build, which compiles in about half the time
#   test    as plain, without debug information and with GoogleTest

function(ringleader_profile_flags target profile)
  if(RINGLEADER_SANITIZER STREQUAL "address" OR profile STREQUAL "fast")
    return()
  endif()
  target_compile_options(${target} PRIVATE $<$<CONFIG:RelWithDebInfo>:-O1>)
  if(profile STREQUAL "test" AND RINGLEADER_SANITIZER STREQUAL "")
    target_compile_options(${target} PRIVATE $<$<CONFIG:RelWithDebInfo>:-g0>)  # CHECK and EXPECT name their lines
  endif()
endfunction()

# Defines the target that compiles the headers of a profile. It is built when a user needs it.
function(ringleader_precompiled_headers profile)
  set(target ringleader_headers_${profile})
  set(empty ${PROJECT_BINARY_DIR}/headers_${profile}.cc)
  file(CONFIGURE OUTPUT ${empty} CONTENT "")
  add_library(${target} OBJECT EXCLUDE_FROM_ALL ${empty})
  set_target_properties(${target} PROPERTIES UNITY_BUILD OFF)
  target_include_directories(${target} PRIVATE ${RINGLEADER_INCLUDE_ROOTS})
  target_link_libraries(${target} PRIVATE absl::base protobuf::libprotobuf)
  if(Protobuf_VERSION VERSION_LESS 4)
    target_precompile_headers(${target} PRIVATE <cmake/precompiled.h>)
  else()
    # Current versions of Protobuf lack one of the headers.
    file(STRINGS ${PROJECT_SOURCE_DIR}/cmake/precompiled.h headers REGEX "^#include")
    list(TRANSFORM headers REPLACE "#include " "")
    list(FILTER headers EXCLUDE REGEX map_field_inl)
    target_precompile_headers(${target} PRIVATE ${headers})
  endif()
  if(profile STREQUAL "test")
    target_link_libraries(${target} PRIVATE GTest::gmock)
    target_precompile_headers(${target} PRIVATE <gmock/gmock.h> <gtest/gtest.h>)
  endif()
  ringleader_profile_flags(${target} ${profile})
endfunction()

# ringleader_profile(TARGET fast|plain|test)
function(ringleader_profile target profile)
  # The quick preset optimizes nothing fully, and the address sanitizer has one level for all code.
  if(profile STREQUAL "fast" AND (RINGLEADER_QUICK OR RINGLEADER_SANITIZER STREQUAL "address"))
    set(profile plain)
  endif()
  ringleader_profile_flags(${target} ${profile})
  if(CMAKE_UNITY_BUILD)
    target_include_directories(${target} PRIVATE ${RINGLEADER_INCLUDE_ROOTS})
    # The header includes these libraries, even for a target that does not link them.
    foreach(library absl::base protobuf::libprotobuf)
      target_include_directories(${target} SYSTEM PRIVATE $<TARGET_PROPERTY:${library},INTERFACE_INCLUDE_DIRECTORIES>)
    endforeach()
    target_precompile_headers(${target} REUSE_FROM ringleader_headers_${profile})
  endif()
endfunction()

if(CMAKE_UNITY_BUILD)
  ringleader_precompiled_headers(fast)
  ringleader_precompiled_headers(plain)
  if(PROJECT_IS_TOP_LEVEL)
    ringleader_precompiled_headers(test)
  endif()
endif()
