// PrefixChecker is one client's reads of a prefix that WriteChains write: its entries, a watch,
// pages and a feed. It reports each result that their states cannot explain.
//
// Threads: it runs on the connection's executor, and must be destroyed after the connection.
#ifndef RINGLEADER_TESTS_SIMULATION_KEY_VALUE_PREFIX_CHECKER_H_
#define RINGLEADER_TESTS_SIMULATION_KEY_VALUE_PREFIX_CHECKER_H_

#include <cstdint>
#include <functional>
#include <map>
#include <memory>
#include <optional>
#include <string>
#include <vector>

#include "client/connection/connection.h"
#include "tests/simulation/key_value/write_chain.h"

namespace ringleader::simulation {

class PrefixChecker {
 public:
  static constexpr const char* kPrefix = "p/";

  // All checkers share it.
  struct Truth {
    std::vector<std::unique_ptr<WriteChain>> chains;
    WriteChain::State padding;  // large values that never change
    std::function<void(const std::string&)> violation;
    std::map<std::string, uint64_t> counts;
    bool restarts_feeds = true;
  };
  // What a program has derived from a feed. It outlives its client.
  struct View {
    WriteChain::State values;
    std::string position;
  };

  PrefixChecker(client::Connection& connection, BucketHandle bucket, Truth& truth, View& view,
                Random random);

  // Returns whether the watch and the feed have reached the chains' last states.
  bool HasWatchedAll() const { return IsFinal(watched_); }
  bool HasFollowedAll() const { return IsFinal(view_.values); }

 private:
  using Numbers = std::vector<size_t>;  // of a state of each chain

  Numbers Acknowledged() const;
  bool IsState(const WriteChain::State& read, Numbers& first) const;
  bool IsFinal(const WriteChain::State& read) const;
  void Later(int64_t pause_ms_max, void (PrefixChecker::*step)());

  void ReadEntries();
  void ReadPage();
  void CheckPage(const BucketPageOptions& options, const BucketPage& page, const Numbers& first);
  void OpenFeed();
  void ReadFeed();
  void Apply(const BucketChange& change);

  client::Connection& connection_;
  const BucketHandle bucket_;
  Truth& truth_;
  View& view_;
  Random random_;
  WriteChain::State watched_;
  Numbers watched_numbers_ = Acknowledged();
  WatchHandle watch_;
  std::optional<BucketFeed> feed_;
};

}  // namespace ringleader::simulation

#endif  // RINGLEADER_TESTS_SIMULATION_KEY_VALUE_PREFIX_CHECKER_H_
