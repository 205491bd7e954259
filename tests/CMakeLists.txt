# Each folder of tests brings its own CMakeLists.txt.
file(GLOB folders CONFIGURE_DEPENDS RELATIVE ${CMAKE_CURRENT_SOURCE_DIR} */CMakeLists.txt unit/*/CMakeLists.txt
     unit/*/*/CMakeLists.txt cluster/*/CMakeLists.txt bench/*/CMakeLists.txt)
foreach(list ${folders})
  get_filename_component(folder ${list} DIRECTORY)
  add_subdirectory(${folder})
endforeach()
