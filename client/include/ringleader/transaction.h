// TransactionBuilder collects the actions of a write transaction from literals and structs.
//
//   auto moved = client->NewTransaction()
//                    .Remove("inbox", {{"id", 17}}, "attribute_exists(id)")
//                    .Put("archive", {{"id", 17}, {"text", "hello"}})
//                    .Commit();
//
// The guarantees and errors are those of Client::TransactWrite. If a literal is invalid, the commit
// returns its error and sends nothing. Thread-compatible. The client must outlive it.
#ifndef RINGLEADER_CLIENT_INCLUDE_RINGLEADER_TRANSACTION_H_
#define RINGLEADER_CLIENT_INCLUDE_RINGLEADER_TRANSACTION_H_

#include <vector>

#include "ringleader/attributes.h"
#include "ringleader/client.h"
#include "ringleader/future.h"

namespace ringleader {

class [[nodiscard]] TransactionBuilder {
 public:
  explicit TransactionBuilder(Client& client) : client_(&client) {}

  TransactionBuilder& Put(absl::string_view table, const Attributes& item,
                          absl::string_view condition = "", const Attributes& values = {},
                          const Names& names = {});
  TransactionBuilder& Update(absl::string_view table, const Attributes& key,
                             absl::string_view update, const Attributes& values = {},
                             absl::string_view condition = "", const Names& names = {});
  TransactionBuilder& Remove(absl::string_view table, const Attributes& key,
                             absl::string_view condition = "", const Attributes& values = {},
                             const Names& names = {});
  TransactionBuilder& Check(absl::string_view table, const Attributes& key,
                            absl::string_view condition, const Attributes& values = {},
                            const Names& names = {});
  TransactionBuilder& Add(TransactionAction action);

  absl::StatusOr<TransactionResult> Commit(const TransactionOptions& options = {}) const;
  Future<absl::StatusOr<TransactionResult>> CommitAsync(
      const TransactionOptions& options = {}) const;

 private:
  TransactionBuilder& AddLiterals(TransactionAction::Kind kind, absl::string_view table,
                                  const Attributes& item, absl::string_view condition,
                                  const Attributes& values, const Names& names);

  Client* client_;
  std::vector<TransactionAction> actions_;
  absl::Status status_;
};

}  // namespace ringleader

#endif  // RINGLEADER_CLIENT_INCLUDE_RINGLEADER_TRANSACTION_H_
