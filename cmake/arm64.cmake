# The toolchain of the preset `arm64`: Debian's cross compiler, and Debian's Arm libraries in BUILD/sysroot.
set(CMAKE_SYSTEM_NAME Linux)
set(CMAKE_SYSTEM_PROCESSOR aarch64)
find_program(CMAKE_CXX_COMPILER aarch64-linux-gnu-g++)
if(NOT CMAKE_CXX_COMPILER)
  message(FATAL_ERROR "aarch64-linux-gnu-g++ is missing. Run `sudo deploy/install-packages arm64`")
endif()

# CMake reads this file again for each of its trial builds, which have build folders of their own.
list(APPEND CMAKE_TRY_COMPILE_PLATFORM_VARIABLES RINGLEADER_SYSROOT)
if(NOT RINGLEADER_SYSROOT)
  set(RINGLEADER_SYSROOT ${CMAKE_BINARY_DIR}/sysroot)
  execute_process(COMMAND ${CMAKE_CURRENT_LIST_DIR}/../deploy/packaging/sysroot.py arm64 ${RINGLEADER_SYSROOT}
                  COMMAND_ERROR_IS_FATAL ANY)
endif()
set(CMAKE_SYSROOT ${RINGLEADER_SYSROOT})
set(CMAKE_LIBRARY_ARCHITECTURE aarch64-linux-gnu)
set(CMAKE_FIND_ROOT_PATH_MODE_PROGRAM NEVER)
foreach(kind LIBRARY INCLUDE PACKAGE)
  set(CMAKE_FIND_ROOT_PATH_MODE_${kind} ONLY)
endforeach()
set(ENV{PKG_CONFIG_SYSROOT_DIR} ${CMAKE_SYSROOT})
set(ENV{PKG_CONFIG_LIBDIR} ${CMAKE_SYSROOT}/usr/lib/aarch64-linux-gnu/pkgconfig:${CMAKE_SYSROOT}/usr/share/pkgconfig)
