// KeyTally adds up the number and the bytes of Redis keys by the time at which they end, so that it
// can leave out expired keys before they are deleted. Thread-compatible.
#ifndef RINGLEADER_NODE_PARTITION_STATE_KEY_TALLY_H_
#define RINGLEADER_NODE_PARTITION_STATE_KEY_TALLY_H_

#include <cstdint>
#include <map>

namespace ringleader {

class KeyTally {
 public:
  struct Sum {
    int64_t keys = 0;
    int64_t bytes = 0;
    int64_t volatile_keys = 0;

    void Add(const Sum& other);
  };
  struct Live {
    Sum sum;
    double time_to_live_ms = 0;  // of the volatile keys together
  };

  // Returns the time through which a key counts. It is `ends_ms`, rounded up by at most 1/256 of
  // the key's lifetime or 16 ms, which bounds the number of distinct future times.
  static int64_t CountsThrough(int64_t written_ms, int64_t ends_ms);

  // A negative change removes a key that was added with the same time.
  void Add(int64_t through_ms, const Sum& change);
  Live LiveAt(int64_t now_ms) const;
  // Includes the expired keys.
  int64_t keys() const { return keys_; }

 private:
  std::map<int64_t, Sum> sums_;   // by the time through which they count
  int64_t floor_ms_ = INT64_MIN;  // earlier times have been merged into this one
  int64_t keys_ = 0;
};

}  // namespace ringleader

#endif  // RINGLEADER_NODE_PARTITION_STATE_KEY_TALLY_H_
