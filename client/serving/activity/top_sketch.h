// TopSketch estimates which subjects get the most requests, in bounded memory.
//
// When it is full, it keeps the subjects with the most requests and those with the most throttled
// ones, and forgets the rest. A count is therefore too low by what the subject had received before
// it was last forgotten.
//
// Not thread-safe.
#ifndef RINGLEADER_CLIENT_SERVING_ACTIVITY_TOP_SKETCH_H_
#define RINGLEADER_CLIENT_SERVING_ACTIVITY_TOP_SKETCH_H_

#include <cstddef>
#include <cstdint>
#include <map>
#include <string>

#include "ringleader/data/v1/timing.pb.h"

namespace ringleader::serving {

class TopSketch {
 public:
  static constexpr size_t kEntriesMax = 512;

  struct Counts {
    uint64_t reads = 0;
    uint64_t writes = 0;
    uint64_t throttled = 0;
    uint64_t busy_us = 0;
    uint64_t cached = 0;  // of the reads: the hits in applications
  };

  void Add(const data::v1::Subject& subject, const Counts& counts);
  // Returns the counts by serialized subject.
  const std::map<std::string, Counts>& entries() const { return entries_; }

 private:
  void Prune();

  std::map<std::string, Counts> entries_;
};

}  // namespace ringleader::serving

#endif  // RINGLEADER_CLIENT_SERVING_ACTIVITY_TOP_SKETCH_H_
