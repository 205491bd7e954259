# The three kinds of target.

if(PROJECT_IS_TOP_LEVEL)
  add_custom_target(unit_tests)
  # Everything that the unit and simulation tests need, and nothing else: what the sanitizer presets build.
  add_custom_target(checks)
  # Those of them that run real threads: what the thread sanitizer can say something about. The simulations run on
  # one thread, whatever they simulate.
  add_custom_target(threaded_checks)
  # The libraries of every folder but tests/: what clang's analysis reads.
  add_custom_target(libraries)
endif()

# ringleader_library(NAME [PLAIN] SOURCES a.cc ... DEPS ringleader::x absl::y ...)  ->  target ringleader::NAME
# PLAIN marks code off the path of requests (precompile.cmake).
function(ringleader_library name)
  cmake_parse_arguments(arg "PLAIN" "" "SOURCES;DEPS" ${ARGN})
  add_library(ringleader_${name} STATIC ${arg_SOURCES})
  if(arg_PLAIN)
    ringleader_profile(ringleader_${name} plain)
  else()
    ringleader_profile(ringleader_${name} fast)
  endif()
  add_library(ringleader::${name} ALIAS ringleader_${name})
  target_include_directories(ringleader_${name} PUBLIC "$<BUILD_INTERFACE:${RINGLEADER_INCLUDE_ROOTS}>")
  target_link_libraries(ringleader_${name} PUBLIC ${arg_DEPS})
  if(PROJECT_IS_TOP_LEVEL AND NOT CMAKE_CURRENT_SOURCE_DIR MATCHES "^${PROJECT_SOURCE_DIR}/tests/")
    add_dependencies(libraries ringleader_${name})
  endif()
  set(mutated "")
  set(plain "")
  foreach(source ${arg_SOURCES})
    get_filename_component(path ${source} ABSOLUTE)
    file(STRINGS ${path} places REGEX "MUTANT\\(\"" LIMIT_COUNT 1)
    if(places)
      list(APPEND mutated ${path})
    else()
      list(APPEND plain ${path})
    endif()
  endforeach()
  # The sources with mutants come first, so that they share few groups.
  set_target_properties(ringleader_${name} PROPERTIES UNITY_BUILD_MODE GROUP)
  ringleader_group(${name} ${mutated} ${plain})
  # A group inlines the functions of its other sources, so ringleader_mutants() must replace it whole.
  set(mutated_groups "")
  foreach(source ${mutated} ${plain})
    get_source_file_property(group ${source} UNITY_GROUP)
    if(source IN_LIST mutated OR (group AND group IN_LIST mutated_groups))
      list(APPEND mutated_groups ${group})
      set_property(GLOBAL APPEND PROPERTY RINGLEADER_MUTATED_SOURCES ${source})
      set_property(GLOBAL APPEND PROPERTY RINGLEADER_MUTATED_GROUPS ${group})
    endif()
  endforeach()
endfunction()

# ringleader_group(NAME a.cc ...): as few groups as CMAKE_UNITY_BUILD_BATCH_SIZE allows, of equal sizes.
function(ringleader_group name)
  list(LENGTH ARGN count)
  if(NOT CMAKE_UNITY_BUILD OR count EQUAL 0)
    return()
  endif()
  set(size ${CMAKE_UNITY_BUILD_BATCH_SIZE})
  math(EXPR groups "(${count} + ${size} - 1) / ${size}")
  set(index 0)
  foreach(source ${ARGN})
    math(EXPR group "${index} * ${groups} / ${count}")
    set_source_files_properties(${source} PROPERTIES UNITY_GROUP ${name}_${group})
    math(EXPR index "${index} + 1")
  endforeach()
endfunction()

# ringleader_mutants(TARGET DEPS ...): a program that links TARGET gets the mutants of lib/common/probes/mutants.h. The
# groups that have some are compiled once more, and stand before the libraries, which so are asked for the others only.
# After all libraries. A source that gets its first mutant is found when CMake runs next.
function(ringleader_mutants target)
  cmake_parse_arguments(arg "" "" "DEPS" ${ARGN})
  get_property(sources GLOBAL PROPERTY RINGLEADER_MUTATED_SOURCES)
  add_library(${target} OBJECT EXCLUDE_FROM_ALL ${sources} ${PROJECT_SOURCE_DIR}/lib/common/probes/mutants.cc)
  ringleader_profile(${target} plain)
  get_property(groups GLOBAL PROPERTY RINGLEADER_MUTATED_GROUPS)
  set_target_properties(${target} PROPERTIES UNITY_BUILD_MODE GROUP)
  foreach(source group IN ZIP_LISTS sources groups)
    set_source_files_properties(${source} PROPERTIES UNITY_GROUP ${group})
  endforeach()
  target_link_libraries(${target} PUBLIC ${arg_DEPS})
  target_compile_definitions(${target} PUBLIC RINGLEADER_MUTANTS)
  # The linker may take a library's object all the same, for a weak symbol. The first definition then counts.
  target_link_options(${target} INTERFACE -Wl,--allow-multiple-definition)
endfunction()

# ringleader_claimed_versions(TARGET): the program claims to run other cluster versions than it does, for tests
# (lib/common/process/cluster_version.h). Its own object of that file stands before the library's. After all libraries.
function(ringleader_claimed_versions target)
  if(NOT TARGET claimed_versions)
    add_library(claimed_versions OBJECT ${PROJECT_SOURCE_DIR}/lib/common/process/cluster_version.cc)
    target_compile_definitions(claimed_versions PRIVATE RINGLEADER_CLAIMED_VERSIONS)
    target_link_libraries(claimed_versions PRIVATE ringleader::common)
  endif()
  target_sources(${target} PRIVATE $<TARGET_OBJECTS:claimed_versions>)
endfunction()

# ringleader_program(NAME [FAST] SOURCES main.cc DEPS ...)  ->  build/bin/NAME
# FAST marks a program whose own sources need full optimization, such as a benchmark.
function(ringleader_program name)
  cmake_parse_arguments(arg "FAST" "" "SOURCES;DEPS" ${ARGN})
  add_executable(${name} ${arg_SOURCES})
  if(arg_FAST)
    ringleader_profile(${name} fast)
  else()
    ringleader_profile(${name} plain)
  endif()
  target_include_directories(${name} PRIVATE ${RINGLEADER_INCLUDE_ROOTS})
  target_link_libraries(${name} PRIVATE ${arg_DEPS})
endfunction()

# ringleader_server(NAME ...): a program that runs for long, with an allocator that gives memory to threads without
# a lock or a system call, in huge pages: a write costs a tenth less processor time than with the C library's, and
# a tenth less again. Sanitizers bring their own.
function(ringleader_server name)
  ringleader_program(${name} ${ARGN})
  if(RINGLEADER_SANITIZER STREQUAL "")
    # First, before whatever else defines malloc; nothing names it, so the linker would leave it out.
    target_sources(${name} PRIVATE ${PROJECT_SOURCE_DIR}/lib/common/process/huge_pages.cc)
    target_link_options(${name} PRIVATE -Wl,--push-state,--no-as-needed ${TCMALLOC_LIBRARY} -Wl,--pop-state)
  endif()
endfunction()

# ringleader_test(NAME [LABELS ...] SOURCES a_test.cc ... DEPS ...)  ->  build/bin/tests/NAME, and a test of CTest with
# the label `unit`. A folder's tests share one program, because linking is slow. tests/suites.py selects by the labels:
#
#   first      builds so quickly that tests/run starts with it, and that CI always runs it under the sanitizers
#   core       belongs to the default tier of tests/run
#   threaded   runs real threads, and no library that the thread sanitizer cannot follow, such as gRPC or LevelDB
#   grpc       shares containers with gRPC, which does not keep the address sanitizer's marks up to date
function(ringleader_test name)
  cmake_parse_arguments(arg "" "" "LABELS;SOURCES;DEPS" ${ARGN})
  add_executable(${name} ${arg_SOURCES})
  set_target_properties(${name} PROPERTIES RUNTIME_OUTPUT_DIRECTORY ${PROJECT_BINARY_DIR}/bin/tests
                        UNITY_BUILD_BATCH_SIZE 12)
  ringleader_profile(${name} test)
  target_include_directories(${name} PRIVATE ${RINGLEADER_INCLUDE_ROOTS})
  target_compile_definitions(${name} PRIVATE RINGLEADER_SOURCE_DIR="${PROJECT_SOURCE_DIR}")
  target_link_libraries(${name} PRIVATE ${arg_DEPS} GTest::gmock GTest::gtest_main)
  add_dependencies(unit_tests ${name})
  add_dependencies(checks ${name})
  if("threaded" IN_LIST arg_LABELS)
    add_dependencies(threaded_checks ${name})
  endif()
  # The suite long-scenarios runs the tests that simulate an hour.
  add_test(NAME ${name} COMMAND ${name} --gtest_filter=-*ForAnHour WORKING_DIRECTORY ${PROJECT_SOURCE_DIR})
  set_property(TEST ${name} PROPERTY LABELS unit ${arg_LABELS})
endfunction()

# ringleader_check(NAME LABEL COMMAND...): a test of CTest that is not a GoogleTest program.
function(ringleader_check name label)
  add_test(NAME ${name} COMMAND ${ARGN} WORKING_DIRECTORY ${PROJECT_SOURCE_DIR})
  set_property(TEST ${name} PROPERTY LABELS ${label})
endfunction()
