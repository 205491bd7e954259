cmake_minimum_required(VERSION 3.25)
project(ringleader VERSION 0.14.0 LANGUAGES CXX)

list(APPEND CMAKE_MODULE_PATH ${PROJECT_SOURCE_DIR}/cmake)
if(PROJECT_IS_TOP_LEVEL)
  enable_testing()
endif()
# Includes are written from one of these folders: "client/routing/router.h", "model/item.h", "ctl/frame/context.h".
set(RINGLEADER_INCLUDE_ROOTS ${PROJECT_SOURCE_DIR} ${PROJECT_SOURCE_DIR}/lib ${PROJECT_SOURCE_DIR}/tools)

include(options)       # compilers, warnings, sanitizers, ccache, mold
include(dependencies)  # the Debian packages that deploy/install-packages brings
include(precompile)    # optimization levels and precompiled headers
include(targets)       # ringleader_library, ringleader_program, ringleader_test

# Top of this list may use what is below it, never the other way round; tests/tidy enforces it.
set(folders proto lib/common lib/model lib/redis lib/dynamodb lib/access replication client client/serving jobs gateway
            node coordinator tools/ctl tools/standalone tests)
# As part of another project, only the client library is built.
if(NOT PROJECT_IS_TOP_LEVEL)
  set(folders proto lib/common lib/model client)
endif()
foreach(folder ${folders})
  add_subdirectory(${folder})
endforeach()
if(PROJECT_IS_TOP_LEVEL)
  include(install)     # the servers, the manual page and the pkg-config file
endif()
