// The two functions that Debian 12's libstdc++ and libgcc_s need, and that glibc 2.34 lacks.
#define _GNU_SOURCE
#include <dlfcn.h>
#include <link.h>
#include <stdint.h>
#include <stdlib.h>
#include <unistd.h>

uint32_t arc4random(void) {
  uint32_t number = 0;
  if (getentropy(&number, sizeof number) != 0) abort();
  return number;
}

struct Search {
  char* address;
  struct dl_find_object* result;
};

static int VisitObject(struct dl_phdr_info* object, size_t size, void* argument) {
  (void)size;
  const struct Search* search = argument;
  struct dl_find_object found = {0};
  for (int i = 0; i < object->dlpi_phnum; ++i) {
    const ElfW(Phdr)* segment = &object->dlpi_phdr[i];
    char* start = (char*)(object->dlpi_addr + segment->p_vaddr);
    char* end = start + segment->p_memsz;
    if (segment->p_type == PT_GNU_EH_FRAME) found.dlfo_eh_frame = start;
    if (segment->p_type == PT_LOAD && start <= search->address && search->address < end) {
      found.dlfo_map_start = start;
      found.dlfo_map_end = end;
    }
  }
  if (found.dlfo_map_end == NULL) return 0;
  *search->result = found;
  return 1;
}

// Finds the unwinding table for an address, which is all that libgcc_s reads of the result.
int _dl_find_object(void* address, struct dl_find_object* result) {
  struct Search search = {address, result};
  return dl_iterate_phdr(VisitObject, &search) != 0 ? 0 : -1;
}
