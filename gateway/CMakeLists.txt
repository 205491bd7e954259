# The gRPC services for items and buckets, and the router and cache that the other protocols use.
file(GLOB sources CONFIGURE_DEPENDS calls/*.cc data/*.cc grpc/*.cc key_value/*.cc workers/*.cc)
ringleader_library(data_door SOURCES ${sources} DEPS ringleader::handles ringleader::data_server)

find_package(ZLIB REQUIRED)
file(GLOB_RECURSE sources CONFIGURE_DEPENDS dynamodb/*.cc)
ringleader_library(dynamodb
  SOURCES ${sources}
  DEPS ringleader::table_definition ringleader::statement_page ringleader::stream_json ringleader::data_door ringleader::iam ringleader::http_server ringleader::records ZLIB::ZLIB)

# The web console. Its files, Chart.js and the licence of Chart.js (the file `copyright`) are compiled in.
option(RINGLEADER_CONSOLE "Build the pages of the web console, which need Chart.js" ON)
set(assets ${CMAKE_CURRENT_SOURCE_DIR}/console/left_out/index.html)
if(RINGLEADER_CONSOLE)
  find_file(CHART_JS chart.min.js PATHS /usr/share/javascript/chart.js NO_DEFAULT_PATH)
  find_file(CHART_JS_LICENSE copyright PATHS /usr/share/doc/libjs-chart.js NO_DEFAULT_PATH)
  if(NOT CHART_JS OR NOT CHART_JS_LICENSE)
    message(FATAL_ERROR "Chart.js is missing. Install libjs-chart.js, or add -DRINGLEADER_CONSOLE=OFF")
  endif()
  file(GLOB assets CONFIGURE_DEPENDS console/web/*.html console/web/*.css console/web/*.js console/web/*.svg)
  list(APPEND assets ${CHART_JS} ${CHART_JS_LICENSE})
endif()
set(embedded ${CMAKE_CURRENT_BINARY_DIR}/console_assets.cc)
add_custom_command(OUTPUT ${embedded} DEPENDS ${assets} console/embed_assets.cmake VERBATIM
  COMMAND ${CMAKE_COMMAND} -DOUTPUT=${embedded} "-DFILES=${assets}" -P ${CMAKE_CURRENT_SOURCE_DIR}/console/embed_assets.cmake)
file(GLOB sources CONFIGURE_DEPENDS console/*.cc)
ringleader_library(console PLAIN SOURCES ${sources} DEPS ringleader::dynamodb ringleader::redis)
target_sources(ringleader_console PRIVATE ${embedded})

option(RINGLEADER_LUA "Build Redis scripts and functions, which need Lua 5.1 and libseccomp" ON)
file(GLOB_RECURSE sources CONFIGURE_DEPENDS redis/*.cc)
if(NOT RINGLEADER_LUA)
  list(FILTER sources EXCLUDE REGEX "/scripts/(interpreter|lua_[a-z_]*|string_hash)\\.cc$")
endif()
ringleader_library(redis
  SOURCES ${sources}
  DEPS ringleader::redis_items ringleader::data_door ringleader::iam ringleader::tls Boost::headers)
if(RINGLEADER_LUA)
  # Lua and its modules are linked statically, so that an installation needs no further package.
  find_path(LUA_INCLUDE_DIR lua.hpp PATH_SUFFIXES lua5.1)
  find_library(LUA_LIBRARY liblua5.1.a)
  find_library(LUA_CJSON_LIBRARY liblua5.1-cjson.a)
  find_library(LUA_BITOP_LIBRARY liblua5.1-bitop.a)
  find_library(SECCOMP_LIBRARY seccomp)
  set(lua ${LUA_CJSON_LIBRARY} ${LUA_BITOP_LIBRARY} ${LUA_LIBRARY} ${SECCOMP_LIBRARY})
  if("${LUA_INCLUDE_DIR};${lua}" MATCHES "([A-Z_]+)-NOTFOUND")
    message(FATAL_ERROR "${CMAKE_MATCH_1} is missing. Run deploy/install-packages, or add -DRINGLEADER_LUA=OFF")
  endif()
  target_link_libraries(ringleader_redis PUBLIC ${lua})
  target_link_options(ringleader_redis INTERFACE -Wl,--wrap=luaS_newlstr)  # redis/scripts/string_hash.h
  target_include_directories(ringleader_redis SYSTEM PRIVATE ${LUA_INCLUDE_DIR})
else()
  set_source_files_properties(redis/scripts/script_process.cc PROPERTIES COMPILE_DEFINITIONS RINGLEADER_WITHOUT_LUA)
endif()
# g++ 12 reports a false overflow where it vectorizes the move of a collection's array of trees.
target_compile_options(ringleader_redis PRIVATE $<$<CXX_COMPILER_ID:GNU>:-Wno-stringop-overflow>)
set_source_files_properties(redis/io/event_loop.cc PROPERTIES SKIP_UNITY_BUILD_INCLUSION ON)  # Boost.Asio

# The parts that ring-gateway and ring-coordinator share, and those that connect ring-gateway to its cluster.
file(GLOB sources CONFIGURE_DEPENDS *.cc)
list(FILTER sources EXCLUDE REGEX "/main\\.cc$")
ringleader_library(gateway PLAIN
  SOURCES ${sources}
  DEPS ringleader::console ringleader::dynamodb ringleader::redis ringleader::admin_server)

ringleader_server(ring-gateway SOURCES main.cc DEPS ringleader::gateway ringleader::grpc_network)
