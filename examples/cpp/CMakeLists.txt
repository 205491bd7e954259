cmake_minimum_required(VERSION 3.25)
project(chat LANGUAGES CXX)

find_package(ringleader REQUIRED)
find_package(prometheus-cpp REQUIRED)
find_package(PkgConfig REQUIRED)
pkg_check_modules(httplib REQUIRED IMPORTED_TARGET cpp-httplib)

add_executable(chat chat.cc)
target_link_libraries(chat PRIVATE ringleader::client prometheus-cpp::pull PkgConfig::httplib)

add_executable(worker worker.cc)
target_link_libraries(worker PRIVATE ringleader::client)

add_executable(registry registry.cc)
target_link_libraries(registry PRIVATE ringleader::client)
