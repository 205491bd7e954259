#include "ringleader/transaction.h"

#include "client/table/error_hints.h"

namespace ringleader {

TransactionBuilder Client::NewTransaction() { return TransactionBuilder(*this); }

TransactionBuilder& TransactionBuilder::Put(absl::string_view table, const Attributes& item,
                                            absl::string_view condition, const Attributes& values,
                                            const Names& names) {
  return AddLiterals(TransactionAction::Kind::kPut, table, item, condition, values, names);
}

TransactionBuilder& TransactionBuilder::Update(absl::string_view table, const Attributes& key,
                                               absl::string_view update, const Attributes& values,
                                               absl::string_view condition, const Names& names) {
  AddLiterals(TransactionAction::Kind::kUpdate, table, key, condition, values, names);
  actions_.back().update = std::string(update);
  return *this;
}

TransactionBuilder& TransactionBuilder::Remove(absl::string_view table, const Attributes& key,
                                               absl::string_view condition,
                                               const Attributes& values, const Names& names) {
  return AddLiterals(TransactionAction::Kind::kRemove, table, key, condition, values, names);
}

TransactionBuilder& TransactionBuilder::Check(absl::string_view table, const Attributes& key,
                                              absl::string_view condition, const Attributes& values,
                                              const Names& names) {
  return AddLiterals(TransactionAction::Kind::kCheck, table, key, condition, values, names);
}

TransactionBuilder& TransactionBuilder::Add(TransactionAction action) {
  actions_.push_back(std::move(action));
  return *this;
}

TransactionBuilder& TransactionBuilder::AddLiterals(TransactionAction::Kind kind,
                                                    absl::string_view table, const Attributes& item,
                                                    absl::string_view condition,
                                                    const Attributes& values, const Names& names) {
  status_.Update(item.item().status());
  status_.Update(values.item().status());
  return Add({.kind = kind,
              .table = std::string(table),
              .item = item.item().value_or(Item()),
              .condition = std::string(condition),
              .names = names,
              .values = values.item().value_or(Item())});
}

absl::StatusOr<TransactionResult> TransactionBuilder::Commit(
    const TransactionOptions& options) const {
  if (!status_.ok()) return status_;
  return client::WithLiteralHint(client_->TransactWrite(actions_, options));
}

Future<absl::StatusOr<TransactionResult>> TransactionBuilder::CommitAsync(
    const TransactionOptions& options) const {
  return Future<absl::StatusOr<TransactionResult>>::Start([&](auto done) {
    if (!status_.ok()) return done(status_);
    client_->TransactWriteAsync(actions_, options, [done](auto result) {
      done(client::WithLiteralHint(std::move(result)));
    });
  });
}

}  // namespace ringleader
