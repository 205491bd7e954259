// ringctl stream: lists streams and discards their records.
#include <algorithm>
#include <memory>

#include "absl/strings/str_cat.h"
#include "common/base/status.h"
#include "ctl/frame/context.h"
#include "ctl/frame/output.h"

namespace ringleader::ctl {
namespace {

namespace meta = coordinator::v1;

struct DiscardArguments {
  uint64_t stream = 0;
  bool disables = false;
};

absl::Status PrintStreams(const Context& context) {
  ASSIGN_OR_RETURN(const auto listed, context.Connect()->Administer<meta::ListStreamsResponse>(
                                          "ListStreams", meta::ListStreamsRequest()));
  Table table({"stream", "table", "state"});
  for (const meta::Stream& stream : listed.streams()) {
    const char* const state = stream.disabled_ms() == 0 ? "enabled" : "disabled";
    table.Add(
        {absl::StrCat(stream.id()), stream.table_name(), stream.discarded() ? "discarded" : state});
  }
  Print(context.is_json() ? MessageJson(listed) : table.Text());
  return absl::OkStatus();
}

absl::Status DisableStream(client::Connection& connection, uint64_t id) {
  ASSIGN_OR_RETURN(const auto listed, connection.Administer<meta::ListStreamsResponse>(
                                          "ListStreams", meta::ListStreamsRequest()));
  const auto stream = std::ranges::find(listed.streams(), id, &meta::Stream::id);
  if (stream == listed.streams().end() || stream->disabled_ms() != 0) return absl::OkStatus();
  meta::UpdateTableRequest update;
  update.set_name(stream->table_name());
  update.set_id(stream->table_id());
  update.set_stream_view(meta::STREAM_VIEW_NONE);
  return connection.Administer<meta::TableResponse>("UpdateTable", update).status();
}

absl::Status DiscardStream(const Context& context, const DiscardArguments& arguments) {
  const std::unique_ptr<client::Connection> connection = context.Connect();
  meta::DiscardStreamRequest request;
  request.set_stream(arguments.stream);
  const auto discard = [&] {
    return connection->Administer<meta::AdminResponse>("DiscardStream", request);
  };
  // The first call also checks the permission and the cluster's version, before the table changes.
  auto response = discard();
  if (arguments.disables && KindOf(response.status()) == ErrorKind::kTableInUse) {
    RETURN_IF_ERROR(DisableStream(*connection, arguments.stream));
    response = discard();
  }
  RETURN_IF_ERROR(response.status());
  Print(context.is_json()
            ? MessageJson(*response)
            : absl::StrCat("stream ", arguments.stream,
                           ": its records are being deleted; `ringctl status` shows the space\n"));
  return absl::OkStatus();
}

}  // namespace

void AddStreamCommands(CLI::App& app, Context& context) {
  CLI::App* group = app.add_subcommand("stream", "List streams, and free their disk space");
  group->require_subcommand(1);
  group->add_subcommand("list", "List the streams, also those of deleted tables")
      ->callback([&context] { context.run = [&context] { return PrintStreams(context); }; });
  CLI::App* discard =
      group->add_subcommand("discard", "Delete all records of a disabled stream, permanently");
  const auto arguments = std::make_shared<DiscardArguments>();
  discard->add_option("stream", arguments->stream, "The stream's id")->required();
  discard->add_flag("--disable", arguments->disables, "Disable the stream first if it is enabled");
  discard->callback([&context, arguments] {
    context.run = [&context, arguments] { return DiscardStream(context, *arguments); };
  });
}

}  // namespace ringleader::ctl
