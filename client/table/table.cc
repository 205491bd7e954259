#include "ringleader/table.h"

#include "client/table/error_hints.h"
#include "common/base/status.h"

namespace ringleader {
namespace {

using Written = TableHandle::Written;

absl::Status AddValues(const Attributes& values, Item& all) {
  RETURN_IF_ERROR(values.item().status());
  for (const auto& [name, value] : *values.item()) all.Set(name, value);
  return absl::OkStatus();
}

// Checks the literals of a write, and completes its options.
absl::Status PrepareWrite(const Attributes& item, absl::string_view condition,
                          const Attributes& values, WriteOptions& options) {
  RETURN_IF_ERROR(item.item().status());
  if (!condition.empty()) options.condition = std::string(condition);
  return AddValues(values, options.values);
}

template <typename Function>
Future<Written> StartWrite(const absl::Status& prepared, Function start) {
  if (!prepared.ok()) return Future<Written>::Ready(prepared);
  return Future<Written>::Start([&start](auto done) {
    start([reply = std::move(done)](Written written) {
      reply(client::WithLiteralHint(std::move(written)));
    });
  });
}

}  // namespace

TableHandle Client::Table(absl::string_view name) { return {*this, std::string(name)}; }

Written TableHandle::Put(const Attributes& item, absl::string_view condition,
                         const Attributes& values, WriteOptions options) const {
  RETURN_IF_ERROR(PrepareWrite(item, condition, values, options));
  return client::WithLiteralHint(client_->Put(name_, *item.item(), options));
}

Written TableHandle::Update(const Attributes& key, absl::string_view update,
                            const Attributes& values, WriteOptions options) const {
  RETURN_IF_ERROR(PrepareWrite(key, "", values, options));
  return client::WithLiteralHint(client_->Update(name_, *key.item(), update, options));
}

Written TableHandle::Remove(const Attributes& key, absl::string_view condition,
                            const Attributes& values, WriteOptions options) const {
  RETURN_IF_ERROR(PrepareWrite(key, condition, values, options));
  return client::WithLiteralHint(client_->Remove(name_, *key.item(), options));
}

Future<Written> TableHandle::PutAsync(const Attributes& item, absl::string_view condition,
                                      const Attributes& values, WriteOptions options) const {
  return StartWrite(PrepareWrite(item, condition, values, options), [&](auto done) {
    client_->PutAsync(name_, *item.item(), options, std::move(done));
  });
}

Future<Written> TableHandle::UpdateAsync(const Attributes& key, absl::string_view update,
                                         const Attributes& values, WriteOptions options) const {
  return StartWrite(PrepareWrite(key, "", values, options), [&](auto done) {
    client_->UpdateAsync(name_, *key.item(), update, options, std::move(done));
  });
}

Future<Written> TableHandle::RemoveAsync(const Attributes& key, absl::string_view condition,
                                         const Attributes& values, WriteOptions options) const {
  return StartWrite(PrepareWrite(key, condition, values, options), [&](auto done) {
    client_->RemoveAsync(name_, *key.item(), options, std::move(done));
  });
}

Future<std::vector<Written>> TableHandle::BatchWriteAsync(
    const std::vector<Attributes>& items_to_put,
    const std::vector<Attributes>& keys_to_remove) const {
  std::vector<Future<Written>> writes;
  for (const Attributes& item : items_to_put) writes.push_back(PutAsync(item));
  for (const Attributes& key : keys_to_remove) writes.push_back(RemoveAsync(key));
  return WhenAll(std::move(writes));
}

Future<absl::StatusOr<ReadResult>> TableHandle::StartRead(const Attributes& key,
                                                          const ReadOptions& options) const {
  return Future<absl::StatusOr<ReadResult>>::Start([&](auto done) {
    if (!key.item().ok()) return done(key.item().status());
    if (auto cached = client_->GetFromMemory(name_, *key.item(), options))
      return done(*std::move(cached));
    client_->GetAsync(name_, *key.item(), options, std::move(done));
  });
}

std::shared_ptr<PageCursor> TableHandle::OpenCursor(PageCursor::Kind kind,
                                                    absl::string_view expression,
                                                    const Attributes& values,
                                                    QueryOptions options) const {
  return std::make_shared<PageCursor>(*client_, name_, kind,
                                      Complete(kind, expression, values, std::move(options)));
}

absl::StatusOr<QueryOptions> TableHandle::Complete(PageCursor::Kind kind,
                                                   absl::string_view expression,
                                                   const Attributes& values, QueryOptions options) {
  std::string& replaced = kind == PageCursor::Kind::kScan ? options.filter : options.key_condition;
  if (!expression.empty()) replaced = std::string(expression);
  absl::Status status = AddValues(values, options.values);
  if (options.count_only) {
    status = MakeError(ErrorKind::kValidation,
                       "a range has no count; use Client::Query or Client::Scan with count_only");
  }
  if (!status.ok()) return status;
  return options;
}

Future<absl::StatusOr<StreamPage>> ReadAsync(StreamReader& reader,
                                             std::chrono::milliseconds wait_max) {
  return Future<absl::StatusOr<StreamPage>>::Start(
      [&](auto done) { reader.ReadAsync(wait_max, std::move(done)); });
}

}  // namespace ringleader
