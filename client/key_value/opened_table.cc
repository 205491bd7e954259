#include "client/key_value/opened_table.h"

#include "client/calls/client_request.h"

namespace ringleader::key_value {
namespace {

absl::Status AddLiterals(const Attributes& key, const Attributes& values, WriteOptions& options) {
  RETURN_IF_ERROR(key.item().status());
  RETURN_IF_ERROR(values.item().status());
  for (const auto& [name, value] : *values.item()) options.values.Set(name, value);
  return absl::OkStatus();
}

}  // namespace

Future<data::v1::Response> OpenedTable::Send(data::v1::Request request) const {
  return Future<data::v1::Response>::Start(
      [&](auto done) { Execute(std::move(request), std::move(done)); });
}

Future<OpenedTable::Written> OpenedTable::Write(data::v1::Request request) const {
  return Future<Written>::Start([&](auto done) {
    Execute(std::move(request), [reply = std::move(done)](const data::v1::Response& response) {
      reply(client::WriteResultOf(response));
    });
  });
}

Future<OpenedTable::Written> OpenedTable::UpdateAsync(const Attributes& key,
                                                      absl::string_view update,
                                                      const Attributes& values,
                                                      WriteOptions options) const {
  if (const absl::Status valid = AddLiterals(key, values, options); !valid.ok())
    return Future<Written>::Ready(valid);
  return Write(client::UpdateRequest(name_, *key.item(), update, options));
}

Future<OpenedTable::Written> OpenedTable::RemoveAsync(const Attributes& key,
                                                      absl::string_view condition,
                                                      const Attributes& values,
                                                      WriteOptions options) const {
  if (const absl::Status valid = AddLiterals(key, values, options); !valid.ok())
    return Future<Written>::Ready(valid);
  if (!condition.empty()) options.condition = std::string(condition);
  return Write(client::DeleteRequest(name_, *key.item(), options));
}

}  // namespace ringleader::key_value
