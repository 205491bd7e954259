// The application's side of the board, with C linkage for any language. It needs only the C
// library. All functions are thread-safe, and a mapping stays usable in a forked child.
#ifndef RINGLEADER_CLIENT_BOARD_READER_H_
#define RINGLEADER_CLIENT_BOARD_READER_H_

#include "client/board/format.h"

extern "C" {

// Maps the board of a descriptor, which the caller still owns. Returns null if that fails, or if
// the board has another format or other clock offsets.
ringleader::board::Board* ringleader_board_map(int descriptor);
void ringleader_board_unmap(ringleader::board::Board* board);

// Returns 1 and counts a hit if the ticket's result was current at some moment of this call.
// Returns 0 otherwise, also for a malformed ticket or one of another board.
int ringleader_board_check(ringleader::board::Board* board, const char* ticket, uint32_t bytes);
}

#endif  // RINGLEADER_CLIENT_BOARD_READER_H_
