# The tests of buckets, watches and locks. They use only the installed interface, so this folder is also a project of
# its own, which tests/compose/key_value_test.py builds outside the checkout.
if(CMAKE_SOURCE_DIR STREQUAL CMAKE_CURRENT_SOURCE_DIR)
  cmake_minimum_required(VERSION 3.25)
  project(key-value-client LANGUAGES CXX)
  find_package(ringleader REQUIRED)
  find_package(GTest REQUIRED)
endif()

add_executable(key-value-client library_client.cc)
target_link_libraries(key-value-client PRIVATE ringleader::client GTest::gmock GTest::gtest_main)
if(COMMAND ringleader_profile)
  ringleader_profile(key-value-client test)
endif()
