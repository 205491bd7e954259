# Install rules. client/ and tools/ctl/ install the client library and ringctl as the component `client`.
# deploy/build-packages makes Debian packages from the components.

# Component `server`: the programs, their systemd units, example configurations and the manual.
install(PROGRAMS $<TARGET_FILE:ring-node> $<TARGET_FILE:ring-coordinator> $<TARGET_FILE:ring-gateway>
        $<TARGET_FILE:ringleader>
        DESTINATION bin COMPONENT server)
# The packages for Python and JavaScript load these, if they have no programs of their own.
install(FILES $<TARGET_FILE:board_library> $<TARGET_FILE:board_addon> DESTINATION lib/ringleader COMPONENT server)
install(FILES deploy/systemd/node.conf deploy/systemd/coordinator.conf deploy/systemd/gateway.conf
        DESTINATION share/ringleader COMPONENT server)
# Only compose has the balancer, so its alert would fire anywhere else.
install(DIRECTORY deploy/prometheus deploy/grafana DESTINATION share/ringleader COMPONENT server
        PATTERN balancer EXCLUDE)
install(FILES README.md SECURITY.md DESTINATION share/doc/ringleader COMPONENT server)
# LevelDB is linked statically, so its licence travels with the programs.
install(FILES /usr/share/doc/libleveldb-dev/copyright RENAME LICENSE.leveldb
        DESTINATION share/doc/ringleader COMPONENT server OPTIONAL)
install(DIRECTORY docs DESTINATION share/doc/ringleader COMPONENT server FILES_MATCHING PATTERN "*.md" PATTERN "*.png"
        PATTERN "*.svg" PATTERN __pycache__ EXCLUDE)
# The manual links to the design pages beside the code.
foreach(folder client coordinator gateway jobs lib node replication tests/bench tests/simulation tools)
  file(GLOB_RECURSE pages RELATIVE ${PROJECT_SOURCE_DIR} ${folder}/*.md)
  list(FILTER pages EXCLUDE REGEX /node_modules/)
  foreach(page ${pages})
    cmake_path(GET page PARENT_PATH parent)
    install(FILES ${page} DESTINATION share/doc/ringleader/${parent} COMPONENT server)
  endforeach()
endforeach()

# The units contain the prefix, which `cmake --install --prefix` can change after configuring.
set(generated ${PROJECT_BINARY_DIR}/generated-for-install)
foreach(unit ring-node.service ring-coordinator.service ring-gateway.service)
  install(CODE "
    file(READ \"${PROJECT_SOURCE_DIR}/deploy/systemd/${unit}\" text)
    get_filename_component(prefix \"\${CMAKE_INSTALL_PREFIX}\" ABSOLUTE)
    string(REPLACE /usr/ \"\${prefix}/\" text \"\${text}\")
    file(WRITE \"${generated}/${unit}\" \"\${text}\")" COMPONENT server)
  install(FILES ${generated}/${unit} DESTINATION lib/systemd/system COMPONENT server)
endforeach()

# Component `ringctl-help`: the manual page and the completion script, both generated from the built ringctl.
install(CODE "
  file(MAKE_DIRECTORY \"${generated}\")
  execute_process(COMMAND \"${PROJECT_SOURCE_DIR}/docs/generate\" --manual-page \"$<TARGET_FILE:ringctl>\"
                  OUTPUT_FILE \"${generated}/ringctl.1\" COMMAND_ERROR_IS_FATAL ANY)
  execute_process(COMMAND \"$<TARGET_FILE:ringctl>\" completion bash
                  OUTPUT_FILE \"${generated}/ringctl\" COMMAND_ERROR_IS_FATAL ANY)" COMPONENT ringctl-help)
install(FILES ${generated}/ringctl.1 DESTINATION share/man/man1 COMPONENT ringctl-help)
install(FILES ${generated}/ringctl DESTINATION share/bash-completion/completions COMPONENT ringctl-help)

configure_file(${CMAKE_CURRENT_LIST_DIR}/ringleader.pc.in ringleader.pc @ONLY)
install(FILES ${PROJECT_BINARY_DIR}/ringleader.pc DESTINATION lib/pkgconfig COMPONENT client)
