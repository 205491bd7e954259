// A chat service that reads its rooms from a cache that is never stale. See ../README.md.
#include <absl/strings/numbers.h>
#include <absl/strings/str_split.h>
#include <absl/time/clock.h>
#include <httplib.h>
#include <prometheus/exposer.h>
#include <ringleader/prometheus.h>
#include <ringleader/table.h>

#include <cstdlib>
#include <iostream>

using ringleader::ErrorKind;

constexpr int kShownMessages = 20;
constexpr size_t kTextBytesMax = 1000;
constexpr char kPlainText[] = "text/plain; charset=utf-8";

struct Message {
  std::string room;
  int64_t at = 0;  // milliseconds since 1970
  std::string text;
};
RINGLEADER_ITEM(Message, room, at, text);

// A write needs no code for the cache: the cluster invalidates every copy before it commits.
absl::StatusOr<std::string> Post(const ringleader::TableHandle& messages, Message message) {
  if (message.text.empty() || message.text.size() > kTextBytesMax ||
      message.text.find('\n') != std::string::npos)
    return absl::InvalidArgumentError("a message is one line of 1 to 1000 bytes of UTF-8");
  for (;; ++message.at) {  // Another message may have taken this millisecond.
    const absl::Status put = messages.Put(message, "attribute_not_exists(room)").status();
    if (put.ok()) return "";
    if (ringleader::KindOf(put) != ErrorKind::kConditionFailed) return put;
  }
}

// Until the room changes, this query is answered from the memory of this process.
absl::StatusOr<std::string> Show(const ringleader::TableHandle& messages, const std::string& room) {
  auto query = messages.Query<Message>("room = :r", {{":r", room}},
                                       {.backward = true, .limit = kShownMessages});
  const absl::StatusOr<std::vector<Message>> newest = query.Collect(kShownMessages);
  if (!newest.ok()) return newest.status();
  std::string lines;
  for (const Message& message : *newest) lines.insert(0, message.text + "\n");
  return lines;
}

void Respond(const absl::StatusOr<std::string>& body, httplib::Response& response) {
  if (body.ok()) return response.set_content(*body, kPlainText);
  response.status = absl::IsInvalidArgument(body.status()) ? 400 : 503;
  response.set_content(std::string(body.status().message()) + "\n", kPlainText);
}

std::string Setting(const char* name, const char* otherwise) {
  return std::getenv(name) != nullptr ? std::getenv(name) : otherwise;
}

absl::Status Serve(const ringleader::TableHandle& messages, const std::string& address) {
  httplib::Server server;
  const std::string rooms = R"(/rooms/([\w-]{1,64}))";
  server.Get(rooms, [&](const httplib::Request& request, httplib::Response& response) {
    Respond(Show(messages, request.matches[1]), response);
  });
  server.Post(rooms, [&](const httplib::Request& request, httplib::Response& response) {
    const int64_t now = absl::ToUnixMillis(absl::Now());
    Respond(Post(messages, {request.matches[1], now, request.body}), response);
  });
  server.set_tcp_nodelay(true).set_payload_max_length(8 * kTextBytesMax);
  const std::pair<std::string, std::string> parts = absl::StrSplit(address, ':');
  if (int port = 0; absl::SimpleAtoi(parts.second, &port) && server.listen(parts.first, port))
    return absl::OkStatus();
  return absl::UnavailableError("cannot listen on " + address + "; set CHAT_LISTEN to HOST:PORT");
}

absl::Status Run() {
  auto connected = ringleader::Client::Connect({
      .coordinators = absl::StrSplit(Setting("RING_COORDINATORS", "127.0.0.1:7000"), ','),
      .connect_timeout = std::chrono::minutes(1),  // The cluster may still be starting.
      .cache = {.bytes_max = 64 << 20},
      // A secured cluster also needs a key in AWS_ACCESS_KEY_ID and AWS_SECRET_ACCESS_KEY.
      .certificates = Setting("RING_CERTIFICATES", ""),
  });
  if (!connected.ok()) return connected.status();
  ringleader::Client& client = **connected;

  const ringleader::KeySchema key{.partition = {"room"},
                                  .sort = {{"at", ringleader::AttributeType::kNumber}}};
  const absl::Status created = client.CreateTable("messages", key).status();
  const ErrorKind kind = ringleader::KindOf(created);
  if (!created.ok() && kind != ErrorKind::kTableExists && kind != ErrorKind::kTableInUse)
    return created;

  const auto metrics = std::make_shared<ringleader::ClientCollectable>(client);
  prometheus::Exposer exposer(Setting("CHAT_METRICS", "127.0.0.1:9464"));
  exposer.RegisterCollectable(metrics);
  return Serve(client.Table("messages"), Setting("CHAT_LISTEN", "127.0.0.1:8080"));
}

int main() {
  try {
    const absl::Status status = Run();
    if (status.ok()) return 0;
    std::cerr << "chat: " << status.message() << "\n";
  } catch (const std::exception& error) {  // Only the exposer throws.
    std::cerr << "chat: cannot serve the metrics; set CHAT_METRICS to a free HOST:PORT. "
              << error.what() << "\n";
  }
  return 1;
}
