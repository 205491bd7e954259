# Compilers, warnings, sanitizers, and the tools that make builds quick where they are installed.
if(PROJECT_IS_TOP_LEVEL AND NOT CMAKE_BUILD_TYPE)  # what `cmake -B build` alone means
  set(CMAKE_BUILD_TYPE RelWithDebInfo CACHE STRING "" FORCE)
endif()
set(CMAKE_CXX_STANDARD 20)
set(CMAKE_CXX_STANDARD_REQUIRED ON)
set(CMAKE_CXX_EXTENSIONS OFF)
set(CMAKE_EXPORT_COMPILE_COMMANDS ON)
# All targets get the same flags, so that they can share a precompiled header.
set(CMAKE_POSITION_INDEPENDENT_CODE OFF)
add_compile_options(-fPIC -pthread)
# Every processor must compute what x86-64 does, because one cluster may mix them and their data files are the same.
# On Arm, `char` is otherwise unsigned, and a * b + c is rounded once instead of twice.
if(NOT CMAKE_SYSTEM_PROCESSOR STREQUAL "x86_64")
  add_compile_options(-fsigned-char -ffp-contract=off)
endif()
# Sources are compiled in groups, because parsing headers and instantiating their templates takes most of the time.
if(NOT DEFINED CMAKE_UNITY_BUILD)
  set(CMAKE_UNITY_BUILD ON)
endif()
set(CMAKE_UNITY_BUILD_BATCH_SIZE 24)
set(CMAKE_RUNTIME_OUTPUT_DIRECTORY ${PROJECT_BINARY_DIR}/bin)
# Frame pointers and line tables stay: a crash report or a profile from a user must be readable. -O3 takes a twentieth off
# what -O2 costs the simulator, which is mostly the servers' code.
# NDEBUG is left out on purpose: CHECK is on in release, and so are the libraries' cheap assertions.
set(CMAKE_CXX_FLAGS_RELWITHDEBINFO "-O3 -g1 -fno-omit-frame-pointer")
option(RINGLEADER_QUICK "Compile all code with -O1, for the edit, build and test loop" OFF)

set(RINGLEADER_SANITIZER "" CACHE STRING "none, address (with undefined behaviour), thread, or fuzzer (address, and libFuzzer's counters)")
set_property(CACHE RINGLEADER_SANITIZER PROPERTY STRINGS "" address thread fuzzer)

# Warnings are errors only with the compilers of Debian 12, which the tests use. Newer systems add warnings that the
# code cannot avoid: their Abseil deprecates functions whose replacements Debian 12 lacks.
set(werror_default OFF)
if(PROJECT_IS_TOP_LEVEL AND "${CMAKE_CXX_COMPILER_ID} ${CMAKE_CXX_COMPILER_VERSION}" MATCHES "^(GNU 12|Clang 14)[.]")
  set(werror_default ON)
endif()
option(RINGLEADER_WERROR "Treat compiler warnings as errors" ${werror_default})
add_compile_options(-Wall -Wextra $<$<BOOL:${RINGLEADER_WERROR}>:-Werror> -Wshadow -Wnon-virtual-dtor -Woverloaded-virtual
                    -Wimplicit-fallthrough -Wcast-qual -Wformat=2 -Wundef
                    -Wno-missing-field-initializers)  # designated initializers leave defaults out on purpose
if(CMAKE_CXX_COMPILER_ID STREQUAL "Clang")
  add_compile_options(-Wthread-safety -Wthread-safety-beta)
else()
  # g++ 12 warns of these in inlined standard library code where nothing is wrong (PR 105562, 105329).
  add_compile_options(-Wno-maybe-uninitialized -Wno-restrict)
  if(CMAKE_SYSTEM_PROCESSOR STREQUAL "aarch64")
    add_compile_options(-Wno-psabi)  # notes on calling conventions that changed before g++ 12
  endif()
  # Nobody replaces functions of ours at run time, so they may be inlined although all code is position independent.
  add_compile_options(-fno-semantic-interposition)
  # The compiler collects its own garbage from 512 MiB on instead of 128: a tenth less time.
  add_compile_options(--param=ggc-min-heapsize=524288)
endif()

if(RINGLEADER_SANITIZER STREQUAL "address" AND RINGLEADER_QUICK)
  # The build that CI can afford: no optimization, no line tables, and no checks of undefined behaviour.
  add_compile_options(-O0 -g0 -fsanitize=address
                      $<$<CXX_COMPILER_ID:Clang>:-fsanitize-address-outline-instrumentation>)
  add_link_options(-fsanitize=address)
elseif(RINGLEADER_SANITIZER STREQUAL "address")
  # Optimizing instrumented code takes far longer than the tests then save.
  add_compile_options(-Og -fsanitize=address,undefined -fno-sanitize-recover=all)
  add_link_options(-fsanitize=address,undefined)
elseif(RINGLEADER_SANITIZER STREQUAL "thread")
  # g++ warns of Boost.Asio's fences. Asio also takes locks, which the sanitizer understands.
  add_compile_options(-fsanitize=thread $<$<CXX_COMPILER_ID:GNU>:-Wno-tsan>)
  add_link_options(-fsanitize=thread)
elseif(RINGLEADER_SANITIZER STREQUAL "fuzzer")
  add_compile_options(-fsanitize=fuzzer-no-link,address,undefined -fno-sanitize-recover=all)
  add_link_options(-fsanitize=address,undefined)
elseif(NOT RINGLEADER_SANITIZER STREQUAL "")
  message(FATAL_ERROR "RINGLEADER_SANITIZER is '${RINGLEADER_SANITIZER}'; it can be address, thread or fuzzer")
endif()

# A compiler job needs up to 1.5 GB, so a machine with many cores and little memory must not run one on each core.
if(PROJECT_IS_TOP_LEVEL AND NOT CMAKE_JOB_POOL_COMPILE)
  cmake_host_system_information(RESULT memory_mib QUERY TOTAL_PHYSICAL_MEMORY)
  math(EXPR compile_jobs "(${memory_mib} + 1535) / 1536")
  set_property(GLOBAL APPEND PROPERTY JOB_POOLS compile=${compile_jobs})
  set(CMAKE_JOB_POOL_COMPILE compile)
endif()

find_program(CCACHE ccache)
if(CCACHE AND NOT CMAKE_CXX_COMPILER_LAUNCHER)
  # Paths are taken relative to the checkout, so that every checkout of it shares what is compiled. CMake names the files
  # of a group by whole paths: only preprocessed, and with __FILE__ relative, are two checkouts' groups the same.
  # Without the last two, a header that CMake has just generated would keep its precompiled form out of the cache.
  set(CMAKE_CXX_COMPILER_LAUNCHER ${CMAKE_COMMAND} -E env CCACHE_BASEDIR=${PROJECT_SOURCE_DIR}
      CCACHE_NOHASHDIR=1 CCACHE_INODECACHE=1
      CCACHE_SLOPPINESS=pch_defines,time_macros,include_file_mtime,include_file_ctime ${CCACHE})
  add_compile_options(-fmacro-prefix-map=${PROJECT_SOURCE_DIR}/=)
  # ccache needs these to cache the users of a precompiled header.
  add_compile_options($<$<CXX_COMPILER_ID:GNU>:-fpch-preprocess>
                      "$<$<CXX_COMPILER_ID:Clang>:SHELL:-Xclang -fno-pch-timestamp>")
endif()
# Calls of libraries are resolved when a program starts: the simulator's seeds, each a process forked from it, would each
# do it again.
if(LINUX)
  add_link_options(-Wl,-z,now)
endif()
find_program(MOLD mold)
if(MOLD AND LINUX)
  add_link_options(-fuse-ld=mold)
  # On the PATH, a cross compiler looks only for a linker whose name begins with its target's.
  if(CMAKE_CROSSCOMPILING)
    file(MAKE_DIRECTORY ${PROJECT_BINARY_DIR}/linker)
    file(CREATE_LINK ${MOLD} ${PROJECT_BINARY_DIR}/linker/ld.mold SYMBOLIC)
    add_link_options(-B${PROJECT_BINARY_DIR}/linker)
  endif()
endif()
