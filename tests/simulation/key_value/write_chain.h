// WriteChain writes its own keys of a bucket, one change after another. It therefore knows every
// state that those keys have had, and judges what readers return. A change is a put, or a
// transaction of puts and deletes. Each has a condition, so a late attempt never applies.
//
// Threads: the executor of the bucket's connection.
#ifndef RINGLEADER_TESTS_SIMULATION_KEY_VALUE_WRITE_CHAIN_H_
#define RINGLEADER_TESTS_SIMULATION_KEY_VALUE_WRITE_CHAIN_H_

#include <cstddef>
#include <map>
#include <optional>
#include <string>
#include <vector>

#include "common/env/executor.h"
#include "common/env/random.h"
#include "ringleader/bucket.h"

namespace ringleader::simulation {

class WriteChain {
 public:
  using State = std::map<std::string, std::string>;

  // Its keys begin with `prefix`. The bucket has none of them yet.
  WriteChain(BucketHandle bucket, Executor& executor, std::string prefix, Random random)
      : bucket_(std::move(bucket)),
        executor_(executor),
        prefix_(std::move(prefix)),
        random_(random) {}

  void Start() { Pause(); }
  void Stop() { is_stopped_ = true; }
  bool is_idle() const { return is_idle_; }

  // A read that begins now must return this state or a later one.
  size_t acknowledged() const { return acknowledged_; }
  // Returns the first state from `first` on that these keys, among others, are.
  std::optional<size_t> FindState(const State& read, size_t first) const;
  // Returns whether the key had this value, or was missing, in a state from `first` on.
  bool HadValue(const std::string& key, const std::optional<std::string>& value,
                size_t first) const;
  // Returns whether the change after the key's value `old` gave it `value`.
  bool Follows(const std::string& key, const std::string& old,
               const std::optional<std::string>& value) const;
  std::vector<std::string> Keys() const;

 private:
  void Pause();
  void Begin();
  void Attempt();
  void Acknowledge();

  const BucketHandle bucket_;
  Executor& executor_;
  const std::string prefix_;
  Random random_;
  std::vector<State> states_ = {State()};  // the last one may not have been written yet
  size_t acknowledged_ = 0;
  std::vector<std::string> changed_;  // the keys of the last change
  bool is_plain_ = false;             // that change is one put of an existing key
  bool is_stopped_ = false;
  bool is_idle_ = false;
};

}  // namespace ringleader::simulation

#endif  // RINGLEADER_TESTS_SIMULATION_KEY_VALUE_WRITE_CHAIN_H_
