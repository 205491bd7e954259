#include "client/key_value/open_table.h"

#include <algorithm>
#include <array>
#include <memory>
#include <utility>

#include "absl/strings/str_cat.h"
#include "client/calls/table_messages.h"
#include "client/key_value/bucket_items.h"
#include "client/table/error_hints.h"

namespace ringleader::key_value {
namespace {

using TableAnswer = absl::StatusOr<coordinator::v1::TableResponse>;

std::string KeyInWords(const KeySchema& key) {
  if (!key.sort.has_value())
    return absl::StrCat("only the string key \"", key.partition.name, "\"");
  return absl::StrCat("the string keys \"", key.partition.name, "\" and \"", key.sort->name, "\"");
}

const model::TableSchema* FindActiveTable(const Runtime& runtime, absl::string_view name) {
  const client::MapTable* const table = runtime.router().map().FindTable(name);
  const bool is_active =
      table != nullptr && table->description.state() == coordinator::v1::TABLE_STATE_ACTIVE;
  return is_active ? &table->schema : nullptr;
}

bool LacksStream(const model::TableSchema& table, const TableShape& shape) {
  return shape.options.stream != StreamView::kNone && !table.stream.enabled();
}

absl::Status CannotOpen(absl::string_view name, const TableShape& shape,
                        const absl::Status& error) {
  return client::WithErrorMessage(
      error, absl::StrCat("cannot open ", name, " as ", shape.purpose, ": ", error.message()));
}

absl::StatusOr<OpenedTable> OpenedAs(const OpenedTable& unopened, const model::TableSchema& table,
                                     const TableShape& shape) {
  std::string misfit;
  if (std::ranges::find(shape.keys, table.key) == shape.keys.end()) {
    misfit = absl::StrCat("the table must have ", KeyInWords(shape.keys.front()),
                          ", and its keys cannot change; choose another name");
  } else if (!table.expiry_attribute.empty() &&
             table.expiry_attribute != shape.options.expiry_attribute) {
    misfit = absl::StrCat("the table has the expiry attribute \"", table.expiry_attribute,
                          "\"; turn its expiry off, or choose another name");
  } else if (shape.options.stream != StreamView::kNone && table.stream.enabled() &&
             table.stream.view != shape.options.stream) {
    misfit = kStreamLacksValues;
  } else {
    return unopened.WithSchema(table);
  }
  return CannotOpen(table.name, shape, MakeError(ErrorKind::kValidation, misfit));
}

// TableOpening is the part of OpenTableAsync that has to wait.
class TableOpening : public std::enable_shared_from_this<TableOpening> {
 public:
  TableOpening(OpenedTable unopened, const TableShape& shape, bool may_create,
               Callback<OpenedTable> done)
      : table_(std::move(unopened)),
        shape_(shape),
        may_create_(may_create),
        done_(std::move(done)) {}

  void Start() {
    coordinator::v1::TableRequest request;
    request.set_name(name_);
    Call("DescribeTable", request, &TableOpening::Described);
  }

 private:
  void Call(absl::string_view method, const google::protobuf::MessageLite& request,
            void (TableOpening::*next)(const absl::Status&)) {
    table_.sender().CallOnTable(method, name_, !shape_.options.expiry_attribute.empty(), request,
                                [self = shared_from_this(), next](const TableAnswer& answer) {
                                  self->deadline_ = self->runtime_.router().Now() +
                                                    self->runtime_.router().options().timeout;
                                  (*self.*next)(answer.status());
                                });
  }
  void Fail(const absl::Status& error) { done_(CannotOpen(name_, shape_, error)); }

  void Described(const absl::Status& status) {
    const ErrorKind kind = KindOf(status);
    if (kind != ErrorKind::kNotFound && kind != ErrorKind::kTableNotFound) return Created(status);
    if (!may_create_) return Fail(MakeError(ErrorKind::kTableNotFound, status.message()));
    const model::TableSchema schema{.name = name_, .key = shape_.keys.front()};
    if (const absl::Status valid = schema.Validate(); !valid.ok())
      return Fail(MakeError(ErrorKind::kValidation, valid.message()));
    auto request = client::CreateTableRequestOf(name_, schema.key, shape_.options);
    if (!request.ok()) return Fail(request.status());
    request->set_request_id(runtime_.NewId());
    Call("CreateTable", *request, &TableOpening::Created);
  }

  // Another client may be creating the same table.
  void Created(const absl::Status& status) {
    const ErrorKind kind = KindOf(status);
    if (!status.ok() && kind != ErrorKind::kTableExists && kind != ErrorKind::kTableInUse)
      return Fail(status);
    AwaitTable();
  }

  void EnableStream(uint64_t table) {
    auto request = client::UpdateTableRequestOf(name_, {.stream = shape_.options.stream});
    request->set_id(table);
    request->set_request_id(runtime_.NewId());
    Call("UpdateTable", *request, &TableOpening::StreamEnabled);
  }

  // The request is invalid if another client has enabled the stream first.
  void StreamEnabled(const absl::Status& status) {
    stream_request_ = status;
    status.ok() || KindOf(status) == ErrorKind::kValidation ? AwaitTable() : Fail(status);
  }

  void AwaitTable() {
    const model::TableSchema* const table = FindActiveTable(runtime_, name_);
    const Duration left = deadline_ - runtime_.router().Now();
    if (table != nullptr) {
      absl::StatusOr<OpenedTable> opened = OpenedAs(table_, *table, shape_);
      if (!opened.ok() || !LacksStream(*table, shape_)) return done_(std::move(opened));
      if (!stream_request_.has_value()) return EnableStream(table->id);
    }
    if (left <= Duration(0) && !stream_request_.value_or(absl::OkStatus()).ok())
      return Fail(*stream_request_);
    if (left <= Duration(0)) {
      return Fail(
          MakeError(ErrorKind::kTableInUse, "the table is being created or deleted; try again"));
    }
    runtime_.router().WhenMapChanges(left, [self = shared_from_this()] { self->AwaitTable(); });
  }

  const OpenedTable table_;
  Runtime& runtime_ = table_.runtime();
  const std::string& name_ = table_.name();
  const TableShape& shape_;
  const bool may_create_;
  Callback<OpenedTable> done_;
  std::optional<absl::Status> stream_request_;  // its outcome, once there was one
  Duration deadline_{0};                        // for the map to follow the latest call
};

}  // namespace

const TableShape& BucketShape(const BucketOptions& options) {
  const auto make = [](const BucketOptions& wanted) {
    TableShape shape{"a bucket",
                     {KeySchema{{kBucketKey}}, KeySchema{{kBucketPartition}, {{kBucketKey}}}},
                     {.expiry_attribute = kBucketExpiry}};
    if (wanted.ordered) std::swap(shape.keys.front(), shape.keys.back());
    if (wanted.history) shape.options.stream = StreamView::kNewAndOldImages;
    return shape;
  };
  static const auto& shapes = *new std::array{make({false, false}), make({false, true}),
                                              make({true, false}), make({true, true})};
  return shapes[(options.ordered ? 2 : 0) + (options.history ? 1 : 0)];
}

// A new table would start its tokens again, so the table is protected from deletion.
const TableShape& LocksShape() {
  static const TableShape& shape =
      *new TableShape{"a table of locks", {KeySchema{{"name"}}}, {.deletion_protection = true}};
  return shape;
}

void OpenTableAsync(OpenedTable unopened, const TableShape& shape, bool may_create,
                    Callback<OpenedTable> done) {
  const model::TableSchema* const table = FindActiveTable(unopened.runtime(), unopened.name());
  if (table != nullptr && !LacksStream(*table, shape))
    return done(OpenedAs(unopened, *table, shape));
  std::make_shared<TableOpening>(std::move(unopened), shape, may_create, std::move(done))->Start();
}

// Only a Connection has a Runtime. It is also the sender, and belongs to a library above this one.
absl::StatusOr<OpenedTable> OpenTable(Client& client, absl::string_view name,
                                      const TableShape& shape, bool may_create) {
  ASSIGN_OR_RETURN(Runtime* const runtime, Runtime::Of(client));
  return runtime->Wait(Future<absl::StatusOr<OpenedTable>>::Start([&](auto done) {
    const bool is_posted = runtime->Post([&, done] {
      auto* const sender = dynamic_cast<client::BucketSender*>(&client);
      OpenTableAsync({{std::shared_ptr<void>(), sender}, *runtime, name}, shape, may_create, done);
    });
    if (!is_posted) done(Runtime::ClosedError());
  }));
}

}  // namespace ringleader::key_value
