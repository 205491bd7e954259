# The lease protocol's model: a program of its own, it counts its checks itself.
file(GLOB sources CONFIGURE_DEPENDS *.cc)
find_package(Threads REQUIRED)
ringleader_program(lease-check FAST SOURCES ${sources} DEPS Threads::Threads)
ringleader_check(lease-check model lease-check)
