// The token by which a backup location names its one writer among a cluster and its copies
// (jobs/backup.md, "One writer"). The metadata leader commits each new token before it writes it,
// so a token that its metadata does not know was written by a copy.
//
// The file is one line, and may not change: "writer 1 SEQUENCE WRITER TERM TIME".
//
// Pure functions.
#ifndef RINGLEADER_JOBS_BACKUP_WRITER_TOKEN_H_
#define RINGLEADER_JOBS_BACKUP_WRITER_TOKEN_H_

#include <cstdint>
#include <string>

#include "absl/strings/string_view.h"
#include "ringleader/backup/v1/job.pb.h"

namespace ringleader::backup {

struct WriterToken {
  uint64_t sequence = 0;  // rises with each renewal; 0: the location names no writer
  uint64_t writer = 0;    // new for each term
  uint64_t term = 0;      // of the fence
  int64_t time_us = 0;

  // Returns true unless the cluster with this record has committed the token. A lower sequence is
  // its own past, because a write can fail, and a deposed leader's can arrive late.
  bool IsUnknownTo(const v1::KnownLocation& known) const {
    return sequence > known.writer_sequence() ||
           (sequence == known.writer_sequence() && writer != known.writer());
  }
};

// A writer's id has its place in the upper half: a hash of its machine's boot and its network.
inline uint64_t NewWriterId(uint32_t place, uint64_t random) {
  return uint64_t{place} << 32 | (random & UINT32_MAX);
}
inline uint32_t PlaceOfWriter(uint64_t id) { return static_cast<uint32_t>(id >> 32); }

std::string EncodeWriterToken(const WriterToken& token);
// A damaged file names no writer.
WriterToken DecodeWriterToken(absl::string_view text);

}  // namespace ringleader::backup

#endif  // RINGLEADER_JOBS_BACKUP_WRITER_TOKEN_H_
