// The in-memory search structure of one group of vectors. README.md has the method.
//
// It holds keys and about one bit for each dimension. The vectors stay in the caller's store, and
// the index reads them through a callback.
//
//   Index index({.dimensions = 3, .distance = Distance::kCosine});
//   index.Put("key", vector, {});
//   while (index.NeedsMaintenance()) index.Maintain(read);
//   Search search(index, {.vector = {1, 0, 0}, .count = 10});
//   while (!search.Step(read)) {}
//
// Threads: steps of different searches may run at once, while nothing changes the index. Any call
// may come between two steps of a search. The same calls always give the same results, because the
// seeds are fixed.
#ifndef RINGLEADER_NODE_NEAREST_INDEX_H_
#define RINGLEADER_NODE_NEAREST_INDEX_H_

#include <cstddef>
#include <memory>
#include <span>
#include <vector>

#include "absl/strings/string_view.h"
#include "node/nearest/distance.h"
#include "node/nearest/options.h"

namespace ringleader::nearest {

class Cells;
class CellsBuilder;
class EntryTable;
class Refinement;

class Index {
 public:
  explicit Index(const Options& options);
  ~Index();

  // Inserts or replaces an entry. `key` is not empty. It is kept in memory, so leave out any common
  // prefix.
  void Put(absl::string_view key, Vector vector, std::span<const Label> labels);
  // Removes an entry, if it exists.
  void Erase(absl::string_view key);

  // Maintenance clusters the entries again after many changes. Searches are correct without it,
  // but read every entry until it has completed once. To load an index quickly, put all entries
  // first.
  bool NeedsMaintenance() const;
  // Does one slice of maintenance, if any is needed.
  void Maintain(Reader read);

  size_t size() const;
  // Returns the allocated memory, in constant time. Maintenance adds a second copy of the codes.
  size_t bytes() const;

 private:
  friend class Search;

  Options options_;
  std::unique_ptr<EntryTable> entries_;
  std::shared_ptr<Cells> cells_;  // running searches keep the cells with which they began
  std::unique_ptr<CellsBuilder> builder_;
  size_t changes_left_ = 0;  // until the next maintenance
};

// One search. It returns `count` matches whenever that many entries pass the filter and the reader,
// each with the exact score of the vector that was read. It may miss an entry whose vector changes
// while it runs.
class Search {
 public:
  Search(const Index& index, Query query);
  ~Search();

  // Does one slice of the search, and returns whether it is complete. The index must still exist.
  bool Step(Reader read);
  // Returns the matches so far, best first.
  const std::vector<Match>& matches() const;

 private:
  std::unique_ptr<Refinement> refinement_;
};

}  // namespace ringleader::nearest

#endif  // RINGLEADER_NODE_NEAREST_INDEX_H_
