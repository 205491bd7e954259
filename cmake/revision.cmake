# Writes the commit of the work tree SOURCE into HEADER, and leaves HEADER alone if it has that commit already.
execute_process(COMMAND git rev-parse --short HEAD WORKING_DIRECTORY ${SOURCE}
  OUTPUT_VARIABLE revision OUTPUT_STRIP_TRAILING_WHITESPACE ERROR_QUIET)
if(NOT revision)
  set(revision unknown)
endif()
file(CONFIGURE OUTPUT ${HEADER} CONTENT "#define RINGLEADER_REVISION \"${revision}\"\n")
