// The history of KeyValueWorkers, and its checks. The simulator and the nemesis share them.
#ifndef RINGLEADER_TESTS_SIMULATION_KEY_VALUE_KEY_VALUE_HISTORY_H_
#define RINGLEADER_TESTS_SIMULATION_KEY_VALUE_KEY_VALUE_HISTORY_H_

#include <cstdint>
#include <string>
#include <vector>

namespace ringleader::simulation {

struct KeyValueEvent {
  // The letters stand for the kinds in the nemesis's files.
  enum class Kind : char {
    kAcquired = 'a',  // the token `number`, before this time
    kHeld = 'h',      // IsHeld() was true for that token after this time
    kFenced = 'f',    // a transaction with the lock's check committed after this time
    kLost = 'l',
    kTried = 't',    // a compare-and-set of the counter to `number`
    kAdded = '+',    // which succeeded
    kRefused = '-',  // which was not applied
    kSawKey = 'k',   // the worker's watch of the counter delivered `number`
    kSawQuery = 'q',
    kWaited = 'w',        // for the lock
    kIncrementing = 'i',  // a call of Increment begins
    kIncremented = 'I',   // it returned `number`
    kNotIncremented = 'j',
    kSum = 'S',       // the final value of that key
    kPaired = 'P',    // a transaction set both keys of the prefix to `number`, before this time
    kReadPair = 'e',  // a call of Entries that began at this time returned `number`
    kSawPair = 'p',   // the worker's watch of the prefix delivered `number`
    kTornPair = 'x',  // one of those returned two different values
    kLastPair = 'Z',  // their final value
  };

  Kind kind = Kind::kAcquired;
  uint64_t worker = 0;
  uint64_t number = 0;
  int64_t time_ns = 0;  // by a clock that all workers share
};

// Returns the first violation, or an empty text. The events of each worker are in order. `counter`
// is the final value, on which the watches of the `running` workers must have ended. The events
// include one kSum and one kLastPair.
std::string CheckKeyValueHistory(const std::vector<KeyValueEvent>& events, uint64_t counter,
                                 const std::vector<uint64_t>& running);

}  // namespace ringleader::simulation

#endif  // RINGLEADER_TESTS_SIMULATION_KEY_VALUE_KEY_VALUE_HISTORY_H_
