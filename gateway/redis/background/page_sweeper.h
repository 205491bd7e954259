// PageSweeper deletes the pages of collections that no longer exist. DEL, expiry and overwriting
// change only the item of a key, so they take constant time and leave the pages behind.
//
// It visits the owner record of each page space, and reads that record and the key that it names as
// of one moment. If the key does not use the space then, nothing ever will: a space passes to
// another key only in a transaction that validates its owner. Every gateway may therefore sweep.
//
// Checks of live spaces are paced. Written pages pay for further checks, so the unused pages stay a
// bounded share at any rate of writes.
//
// It also deletes the pages that garbage records list, and revokes the staging records of gateways
// that have died (storage/staged_pages.h).
//
// Threads: the engine's executor.
#ifndef RINGLEADER_GATEWAY_REDIS_BACKGROUND_PAGE_SWEEPER_H_
#define RINGLEADER_GATEWAY_REDIS_BACKGROUND_PAGE_SWEEPER_H_

#include <string>
#include <vector>

#include "gateway/redis/execution/job.h"

namespace ringleader::redis {

// Deletes the pages of a space that no key will use again, and then its owner record.
void ErasePageSpace(Store& store, const PageSpace& space, Done done);

class PageSweeper {
 public:
  explicit PageSweeper(Engine& engine) : engine_(engine) {}

  void Start() { ContinueAfter(Duration(0)); }

 private:
  void ContinueAfter(Duration pause);
  void ReadBatch();
  void SelectSuspects(std::vector<Record> owners);
  // Handles the records of the batch, several at a time.
  void HandleBatch();
  void HandleNext();
  // Returns a callback that continues with the next record.
  Done ThenNext();
  void Inspect(const Record& owner);

  Engine& engine_;
  int database_ = 0;
  size_t queue_ = 0;
  std::string after_;          // the name of the last record that was read
  std::vector<Record> batch_;  // still to be handled
  Duration pause_{0};          // after the batch
  size_t handlers_ = 0;        // that work on the batch
  uint64_t paid_checks_ = 0;   // of live spaces, which need no pause
};

}  // namespace ringleader::redis

#endif  // RINGLEADER_GATEWAY_REDIS_BACKGROUND_PAGE_SWEEPER_H_
