// The client of a Ringleader cluster.
//
//   auto client = ringleader::Client::Connect({.coordinators = {"127.0.0.1:7000"}});
//   if (!client.ok()) ...
//   auto users = (*client)->Table("users");  // needs ringleader/table.h
//   absl::Status status = users.Put({{"id", "ada"}, {"born", 1815}}).status();
//   absl::StatusOr<std::optional<ringleader::Item>> ada = users.Get({{"id", "ada"}});
//
// Items, expressions and their errors are DynamoDB's. Reads are linearizable unless asked
// otherwise. A write is carried out once at most, however often the library had to send it. Errors:
// see ringleader/error.h; only kUnknownOutcome means that a write may have been carried out.
//
// The cache (ClientOptions::cache) keeps the results of Get and Query in this process's memory,
// under leases. Before a write commits, the leader invalidates every cached copy or waits until its
// lease has expired. A cached read is therefore linearizable, and costs no message. The rates of
// any two clocks, of nodes and of applications' machines, must differ by at most the nodes'
// --clock-drift. A paused or restored virtual machine breaks this if its CLOCK_BOOTTIME does not
// count the pause. A holder that dies or stalls delays the next write of its items by at most one
// lease term (the nodes' --client-lease-term-ms; 1 s). A client's destructor releases its leases,
// and so does the program's normal exit. That takes at most half a second.
//
// Each operation comes in two forms: one that waits, and one that takes a callback (...Async).
// Threads: every method may be called from any thread. Callbacks run one at a time on the client's
// own thread; they must not block, and must not call a form that waits (the process is stopped if
// one does). Every callback runs exactly once, at the latest while the client is destroyed.
#ifndef RINGLEADER_CLIENT_INCLUDE_RINGLEADER_CLIENT_H_
#define RINGLEADER_CLIENT_INCLUDE_RINGLEADER_CLIENT_H_

#include <chrono>
#include <cstdint>
#include <functional>
#include <memory>
#include <optional>
#include <string>
#include <utility>
#include <vector>

#include "absl/functional/any_invocable.h"
#include "absl/status/status.h"
#include "absl/status/statusor.h"
#include "absl/strings/string_view.h"
#include "model/item.h"
#include "model/table_schema.h"
#include "ringleader/error.h"
#include "ringleader/metrics.h"
#include "ringleader/stream_reader.h"

namespace ringleader {

using model::AttributeType;
using model::AttributeValue;
using model::Item;
using model::KeySchema;
using model::ProjectionType;
using model::StreamView;
using model::VectorDefinition;
using model::VectorDistance;

// How requests reach the data.
enum class RoutePolicy {
  kAuto,          // straight to the nodes, through a coordinator where a node can't be reached
  kDirect,        // straight to the nodes, never otherwise
  kCoordinators,  // through coordinators: the nodes are on a private network
};

// Told that an item of this process's memory is there no longer: somebody changes it, other items
// needed the room, or its lease has run out.
using InvalidationCallback = std::function<void(absl::string_view table, const Item& key)>;

// Keeps items in this process's memory, leased by the cluster (see "The cache" above). It works
// with every RoutePolicy.
struct CacheOptions {
  uint64_t bytes_max = 0;                // for all items; 0: nothing is kept
  std::vector<std::string> tables = {};  // items of these tables only; empty: of all
  // For what an application derives from items and keeps (a rendered page, a parsed document). Runs
  // on a thread for it alone, soon, once for each item whose read said ReadResult::watched, and
  // sometimes for others; it may call this client, also the forms that wait. What was derived from
  // a watched read is thereby never wrong for good; for an answer that is linearizable, read again,
  // which costs no message as long as the item is held, and compare item_version. Against the race
  // of a read with a notice:
  //   1. put a mark for the key into your own map, one that no other read has;
  //   2. read;
  //   3. if your mark is still there, put what you derived in its place if the read was `watched`,
  //      and take the mark away otherwise.
  // The callback removes whatever it finds; another read's mark takes the place of yours.
  // Beside bytes_max it takes some 200 bytes and the key again of each item that is kept.
  // While 10,000 notices wait for it nothing more is kept in memory. It ends with the client: drop
  // what you derived before you destroy it, which must not happen in the callback itself.
  InvalidationCallback on_invalidated = {};
  // The client's label in `ringctl cache clients`, of up to 128 ASCII characters. Empty: the
  // variable RINGLEADER_CLIENT_NAME, or else PROGRAM@HOST.
  std::string name = {};
};

// An access key for a secured cluster (docs/access-control.md).
struct Credentials {
  std::string access_key_id = {};
  std::string secret_access_key = {};
  std::string session_token = {};  // only for temporary credentials
  friend bool operator==(const Credentials&, const Credentials&) = default;
};

// Reads AWS_ACCESS_KEY_ID, AWS_SECRET_ACCESS_KEY and AWS_SESSION_TOKEN.
Credentials CredentialsFromEnvironment();

struct ClientOptions {
  std::vector<std::string> coordinators = {};  // host:port, at least one
  RoutePolicy route = RoutePolicy::kAuto;
  std::chrono::milliseconds timeout{10000};          // of a request that names none; at most 60 s
  std::chrono::milliseconds connect_timeout{10000};  // for Connect to get the cluster's map
  uint32_t requests_max = 65536;                     // outstanding; more are refused as throttled
  uint64_t bytes_max = 256 << 20;                    // of outstanding requests
  CacheOptions cache = {};                           // off unless asked for
  // For a secured cluster: the folder `client` that `ringctl security init` created. Renewed files
  // are picked up while the client runs.
  std::string certificates = {};
  // Used only with `certificates`. Connect calls it, and then a thread of the client does so every
  // second, so it can return fresh credentials before the old ones expire. Credentials of another
  // user or role than the first are ignored. Empty: those of the environment or of an AWS profile.
  std::function<Credentials()> credentials = {};
};

enum class Consistency { kLinearizable, kEventual };

// What a write gives back. kUpdated...: of updates only.
enum class ReturnValues { kNone, kAllOld, kUpdatedOld, kAllNew, kUpdatedNew };

using Names = std::vector<std::pair<std::string, std::string>>;  // {"#n", "name"}

struct ReadOptions {
  Consistency consistency = Consistency::kLinearizable;
  std::string projection = {};
  Names names = {};
  std::chrono::milliseconds timeout{0};  // 0: the client's
  // With a cache: a linearizable read's answer from memory may be old by this much. 0: it is not
  // old at all; and no other answer to it is. An eventual read's may be old by this much or 5 s,
  // whichever is more, and by any time if a replica gives it.
  std::chrono::milliseconds stale_max{0};
};

// The version of an item as a read has returned it, for compare-and-set. The version of a write
// cannot serve: writes in one log entry share a version, so comparing it could lose an update.
// A version does not match in another table, even in a later one with the same name.
class ReadVersion {
 public:
  // The low bits of a number are the item_version, and the rest are the table's incarnation.
  static constexpr int kItemBits = 44;

  // The version of a missing item.
  ReadVersion() = default;
  // Restores a version from its number(), for example after it has passed through a web form.
  static ReadVersion FromNumber(uint64_t number) { return ReadVersion(number); }

  uint64_t number() const { return number_; }
  friend bool operator==(const ReadVersion&, const ReadVersion&) = default;

 private:
  explicit ReadVersion(uint64_t number) : number_(number) {}

  uint64_t number_ = 0;
};

struct WriteOptions {
  std::string condition = {};
  Names names = {};
  Item values = {};  // ":v" to value
  ReturnValues return_values = ReturnValues::kNone;
  bool return_item_on_condition_failure = false;
  std::chrono::milliseconds timeout{0};
  // The write fails with kConditionFailed unless the item still has this version. Such a write is a
  // transaction of one action, and cannot return an item.
  std::optional<ReadVersion> if_version = std::nullopt;
};

struct QueryOptions {
  std::string key_condition = {};  // queries only
  std::string filter = {};
  std::string projection = {};
  Names names = {};
  Item values = {};
  Consistency consistency = Consistency::kLinearizable;
  bool backward = false;  // queries only: descending sort keys
  bool count_only = false;
  uint32_t limit = 0;     // items evaluated; 0: as many as a page of 1 MiB has
  Item start_key = {};    // the last_key of the page before; empty: from the beginning
  uint32_t segment = 0;   // scans only: this one of
  uint32_t segments = 1;  // so many, for scanning in parallel
  std::chrono::milliseconds timeout{0};
  std::string index = {};  // reads this secondary index; empty: the table
  // Returns whole items, not only the attributes that the index projects. A local index fetches
  // them from the table. A global index refuses unless it projects all attributes.
  bool all_attributes = false;
};

struct SearchOptions {
  std::string index = {};  // a vector index
  std::vector<float> vector = {};
  uint32_t top_k = 10;  // 1 to 100
  // Tests the index's filter attributes, and gives the value of its partition key if it has one:
  // "tenant = :t AND price < :p".
  std::string condition = {};
  std::string projection = {};  // the vector is returned only if this names it
  Names names = {};
  Item values = {};
  std::chrono::milliseconds timeout{0};
};

struct SearchMatch {
  Item item;
  double score = 0;  // see VectorDistance
};

struct ReadResult {
  bool found = false;
  Item item;
  uint64_t item_version = 0;
  bool watched = false;  // CacheOptions::on_invalidated will be told when this is no longer current
  uint64_t request_id = 0;   // see RequestIdOf
  uint64_t incarnation = 0;  // distinguishes the table from others that had its name

  ReadVersion version() const {
    return ReadVersion::FromNumber(found ? incarnation << ReadVersion::kItemBits | item_version
                                         : 0);
  }
};

// The page of a query counts like an item.
struct CacheStatistics {
  uint64_t hits = 0;
  uint64_t misses = 0;
  uint64_t joined = 0;   // misses that the answer to another one's request answered
  uint64_t expired = 0;  // misses of an item whose lease had run out
  uint64_t inserted = 0;
  uint64_t refused = 0;      // not asked for often enough to be kept
  uint64_t invalidated = 0;  // somebody changed it
  uint64_t evicted = 0;
  uint64_t entries = 0;
  uint64_t bytes = 0;
  uint64_t on_probation = 0;  // misses that got no lease because this client has delayed writers
};

struct WriteResult {
  Item item;  // what return_values asked for
  uint64_t item_version = 0;
  uint64_t request_id = 0;  // see RequestIdOf
};

struct QueryPage {
  std::vector<Item> items;
  Item last_key;  // empty: there is no more
  uint64_t count = 0;
  uint64_t scanned_count = 0;
  uint64_t request_id = 0;  // see RequestIdOf
};

// One write of a batch: a put of `item`, or a delete of the key that `item` is.
struct BatchEntry {
  enum class Kind { kPut, kDelete };
  Kind kind = Kind::kPut;
  Item item;
};

// One action of a write transaction.
struct TransactionAction {
  // kCheck tests the condition and changes nothing.
  enum class Kind { kPut, kUpdate, kRemove, kCheck };
  Kind kind = Kind::kPut;
  std::string table = {};
  Item item = {};           // kPut: the item; otherwise its key
  std::string update = {};  // kUpdate only
  std::string condition = {};
  Names names = {};
  Item values = {};
  bool return_item_on_condition_failure = false;
  // Cancels the transaction with the reason kConditionFailed unless the item has this version.
  std::optional<ReadVersion> if_version = std::nullopt;
};

struct TransactionOptions {
  // Makes a repeated call idempotent: for ten minutes after a commit, the same token with the same
  // actions succeeds without applying them again. At most 256 bytes; empty: none.
  std::string request_token = {};
  std::chrono::milliseconds timeout{0};
};

struct TransactionResult {
  bool replayed = false;    // an earlier call with this token had applied the actions
  uint64_t request_id = 0;  // see RequestIdOf
};

// One read of a read transaction.
struct TransactionRead {
  std::string table = {};
  Item key = {};
  std::string projection = {};
  Names names = {};
};

enum class TableState { kCreating, kActive, kDeleting };

// A local index orders the items of one partition key by another sort key, and changes atomically
// with them. A global index has keys of its own and is updated asynchronously.
enum class IndexKind { kGlobal, kLocal };

// A secondary index. An item that lacks one of its key attributes is not in the index.
struct IndexDefinition {
  std::string name = {};
  IndexKind kind = IndexKind::kGlobal;
  // Global: 1 to 4 attributes. Local: the table's partition key, which may be left out.
  std::vector<model::KeyAttribute> partition_key = {};
  std::vector<model::KeyAttribute> sort_key = {};  // global: 0 to 4 attributes; local: 1
  ProjectionType projection = ProjectionType::kAll;
  std::vector<std::string> non_key_attributes = {};  // with ProjectionType::kInclude
  // Makes a global index a vector index, which only Search reads. It has no sort key, and at most
  // one partition key attribute.
  std::optional<VectorDefinition> vector = std::nullopt;
  friend bool operator==(const IndexDefinition&, const IndexDefinition&) = default;
};

// Only an active index can be read.
enum class IndexState { kActive, kBackfilling, kDeleting };

// Approximate: the sum over each partition's last background pass. Only DescribeTable fills it.
struct SizeEstimate {
  uint64_t items = 0;
  uint64_t bytes = 0;
};

struct IndexDescription {
  uint64_t id = 0;
  IndexDefinition definition = {};
  IndexState state = IndexState::kActive;
  double backfilled = 0;  // while backfilling: the part that is done, from 0 to 1
  SizeEstimate size = {};
};

struct TableOptions {
  std::vector<IndexDefinition> indexes = {};  // at most 5 local and 20 global ones
  // An item is deleted once this attribute is a time in the past, as a number of seconds since
  // 1970. Empty: items do not expire.
  std::string expiry_attribute = {};
  bool deletion_protection = false;  // DeleteTable fails with kValidation
  StreamView stream = StreamView::kNone;
};

// Changes of a table, applied all together or not at all.
struct TableUpdate {
  std::vector<IndexDefinition> create_indexes = {};            // global only
  std::vector<std::string> delete_indexes = {};                // global only
  std::optional<std::string> expiry_attribute = std::nullopt;  // empty: turns expiry off
  std::optional<bool> deletion_protection = std::nullopt;
  // kNone disables the stream. Any other view starts a new one, and needs the old one to be
  // disabled.
  std::optional<StreamView> stream = std::nullopt;
};

struct TableDescription {
  uint64_t id = 0;
  std::string name;
  TableState state = TableState::kCreating;
  KeySchema key;
  int64_t created_ms = 0;  // since 1970
  bool updating = false;   // a change of the schema has not reached every partition yet
  std::vector<IndexDescription> indexes = {};
  std::string expiry_attribute = {};
  bool deletion_protection = false;
  SizeEstimate size = {};
  StreamView stream = StreamView::kNone;
};

template <typename Result>
using Callback = absl::AnyInvocable<void(absl::StatusOr<Result>)>;

class BucketHandle;
struct BucketOptions;
class LockHandle;
struct LockOptions;
class LockTable;
class TableHandle;
class TransactionBuilder;
namespace key_value {
class OpenedTable;
class Runtime;
}  // namespace key_value

// Is of the process that made it. In a child that forks later every call fails with kUnavailable,
// Connect too: fork before the first client is made, or let the child run a program of its own.
class Client {
 public:
  // Waits until a coordinator has sent the cluster's map. Errors: kValidation, the options are
  // wrong; kUnavailable, no coordinator answered, with what each of the last tries met.
  static absl::StatusOr<std::unique_ptr<Client>> Connect(ClientOptions options);

  // Ends what is outstanding with kUnknownOutcome or kUnavailable.
  virtual ~Client() = default;

  // Returns a handle that takes literals and structs (ringleader/table.h). It sends no request.
  TableHandle Table(absl::string_view name);
  // Returns an empty write transaction that takes literals and structs (ringleader/transaction.h).
  TransactionBuilder NewTransaction();

  // These open a bucket (ringleader/bucket.h) or a table of locks (ringleader/lock.h), and create
  // it if it is missing. Errors: kValidation, a table of this name has another schema.
  absl::StatusOr<BucketHandle> OpenBucket(absl::string_view name);
  absl::StatusOr<BucketHandle> OpenBucket(absl::string_view name, const BucketOptions& options);
  absl::StatusOr<LockTable> OpenLocks(absl::string_view table = "ringleader-locks");
  // These open a bucket or a table of locks, or fail with kTableNotFound.
  absl::StatusOr<BucketHandle> OpenExistingBucket(absl::string_view name);
  absl::StatusOr<LockTable> OpenExistingLocks(absl::string_view table = "ringleader-locks");
  // These wait for a lock of the default table of locks.
  absl::StatusOr<LockHandle> Lock(absl::string_view name);
  absl::StatusOr<LockHandle> Lock(absl::string_view name, const LockOptions& options);

  virtual void GetAsync(absl::string_view table, const Item& key, const ReadOptions& options,
                        Callback<ReadResult> done) = 0;
  virtual void PutAsync(absl::string_view table, const Item& item, const WriteOptions& options,
                        Callback<WriteResult> done) = 0;
  // `update`: "SET a = :v REMOVE b".
  virtual void UpdateAsync(absl::string_view table, const Item& key, absl::string_view update,
                           const WriteOptions& options, Callback<WriteResult> done) = 0;
  virtual void RemoveAsync(absl::string_view table, const Item& key, const WriteOptions& options,
                           Callback<WriteResult> done) = 0;
  virtual void QueryAsync(absl::string_view table, const QueryOptions& options,
                          Callback<QueryPage> done) = 0;
  // In the order of tokens, over all partitions.
  virtual void ScanAsync(absl::string_view table, const QueryOptions& options,
                         Callback<QueryPage> done) = 0;

  absl::StatusOr<ReadResult> Get(absl::string_view table, const Item& key,
                                 const ReadOptions& options = {});
  absl::StatusOr<WriteResult> Put(absl::string_view table, const Item& item,
                                  const WriteOptions& options = {});
  absl::StatusOr<WriteResult> Update(absl::string_view table, const Item& key,
                                     absl::string_view update, const WriteOptions& options = {});
  absl::StatusOr<WriteResult> Remove(absl::string_view table, const Item& key,
                                     const WriteOptions& options = {});
  absl::StatusOr<QueryPage> Query(absl::string_view table, const QueryOptions& options);
  absl::StatusOr<QueryPage> Scan(absl::string_view table, const QueryOptions& options = {});

  // Applies all of 1 to 100 actions on distinct items, or none. Errors: kTransactionCanceled, see
  // CancellationReasons; kTokenMismatch.
  virtual void TransactWriteAsync(const std::vector<TransactionAction>& actions,
                                  const TransactionOptions& options,
                                  Callback<TransactionResult> done) = 0;
  // Reads 1 to 100 distinct items as of one moment, never from the cache. The results are in the
  // order of `reads`. A `timeout` of 0 is the client's. kTransactionCanceled: the items kept
  // changing.
  virtual void TransactGetAsync(const std::vector<TransactionRead>& reads,
                                std::chrono::milliseconds timeout,
                                Callback<std::vector<ReadResult>> done) = 0;
  absl::StatusOr<TransactionResult> TransactWrite(const std::vector<TransactionAction>& actions,
                                                  const TransactionOptions& options = {});
  absl::StatusOr<std::vector<ReadResult>> TransactGet(const std::vector<TransactionRead>& reads,
                                                      std::chrono::milliseconds timeout = {});
  // Opens the newest stream of a table, or the one that `options.position` belongs to. Errors:
  // kNotFound, the table has no stream; kTrimmed, the position's stream is no longer retained.
  virtual absl::StatusOr<std::unique_ptr<StreamReader>> OpenStream(
      absl::string_view table, const StreamOptions& options = {}) = 0;

  // Returns the items whose vectors are nearest to the given one, best first.
  virtual void SearchAsync(absl::string_view table, const SearchOptions& options,
                           Callback<std::vector<SearchMatch>> done) = 0;
  absl::StatusOr<std::vector<SearchMatch>> Search(absl::string_view table,
                                                  const SearchOptions& options);

  // Each key or entry for itself, in parallel, not as one transaction; results in the same order.
  std::vector<absl::StatusOr<ReadResult>> BatchGet(absl::string_view table,
                                                   const std::vector<Item>& keys,
                                                   const ReadOptions& options = {});
  std::vector<absl::Status> BatchWrite(absl::string_view table,
                                       const std::vector<BatchEntry>& entries);

  // Waits until the table can be written to.
  virtual absl::StatusOr<TableDescription> CreateTable(absl::string_view name,
                                                       const KeySchema& key) = 0;
  // Creates a table with indexes, expiry or deletion protection, and waits like CreateTable.
  virtual absl::StatusOr<TableDescription> CreateTableWithOptions(absl::string_view name,
                                                                  const KeySchema& key,
                                                                  const TableOptions& options) = 0;
  // Waits until every partition has applied the update. It does not wait for the backfill of a new
  // index, which DescribeTable shows. Errors: kNotFound, an index to delete does not exist;
  // kDeadline, the update is recorded and will complete later.
  virtual absl::StatusOr<TableDescription> UpdateTable(absl::string_view name,
                                                       const TableUpdate& update) = 0;
  virtual absl::StatusOr<TableDescription> DescribeTable(absl::string_view name) = 0;
  // Waits until no read shows its items, but eventual ones for a moment, and its name may be used
  // again. kDeadline: it will be deleted, and is not yet.
  virtual absl::Status DeleteTable(absl::string_view name) = 0;
  // All names, sorted.
  virtual absl::StatusOr<std::vector<std::string>> ListTables() = 0;

  // All zero without a cache.
  virtual CacheStatistics cache_statistics() const = 0;
  // Returns the counts and latencies of requests, and the cache's hits and reasons for not caching.
  virtual std::vector<ClientMetric> metrics() const { return {}; }

 protected:
  // They deliver cache hits on the caller's thread.
  friend class PageCursor;
  friend class TableHandle;

  Client() = default;
  // CHECKs that the caller may wait here.
  virtual void CheckMayWait() const = 0;
  // The answer that is in this process's memory, if there is one.
  virtual std::optional<ReadResult> GetFromMemory(absl::string_view table, const Item& key,
                                                  const ReadOptions& options) = 0;
  virtual std::optional<QueryPage> QueryFromMemory(absl::string_view /*table*/,
                                                   const QueryOptions& /*options*/) {
    return std::nullopt;
  }

 private:
  friend class key_value::Runtime;

  // Returns null in an application's own subclass, which has no buckets, watches or locks.
  virtual key_value::Runtime* key_value_runtime() { return nullptr; }
};

}  // namespace ringleader

#endif  // RINGLEADER_CLIENT_INCLUDE_RINGLEADER_CLIENT_H_
