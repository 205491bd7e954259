// forked-client COORDINATOR TABLE: a program that keeps items in memory and forks, as servers with
// worker processes do. The child's copy of the client must answer nothing, least of all from its
// memory, which nobody keeps up to date there; what the child may do is exit, or destroy it. Exits
// with 1 and says what went wrong.
#include <sys/wait.h>
#include <unistd.h>

#include <chrono>
#include <cstdio>
#include <memory>
#include <string>
#include <thread>
#include <utility>

#include "ringleader/client.h"

namespace ringleader {
namespace {

constexpr unsigned kChildSecondsMax = 20;

Item Row(int n) {
  Item row;
  row.Set("id", AttributeValue::String("forked"));
  if (n > 0) row.Set("n", AttributeValue::String(std::to_string(n)));
  return row;
}

int Fail(const std::string& what) {
  std::fprintf(stderr, "forked-client: %s\n", what.c_str());
  return 1;
}

int RunChild(std::unique_ptr<Client> client, const std::string& table) {
  alarm(kChildSecondsMax);  // it would wait for threads that it does not have
  const auto read = client->Get(table, Row(0));
  if (read.ok()) return Fail("the child read " + std::string(read->item.Find("n")->string()));
  const auto written = client->Put(table, Row(3));
  const auto tables = client->ListTables();
  const auto another = Client::Connect({.coordinators = {"127.0.0.1:1"}});
  for (const absl::Status& status :
       {read.status(), written.status(), tables.status(), another.status()}) {
    if (KindOf(status) != ErrorKind::kUnavailable ||
        status.message().find("fork") == absl::string_view::npos) {
      return Fail("the child got " + status.ToString());
    }
  }
  client.reset();
  return 0;
}

int Run(const std::string& coordinator, const std::string& table) {
  auto connected =
      Client::Connect({.coordinators = {coordinator}, .cache = {.bytes_max = 1 << 20}});
  if (!connected.ok()) return Fail(connected.status().ToString());
  std::unique_ptr<Client> client = *std::move(connected);
  if (const auto put = client->Put(table, Row(1)); !put.ok()) return Fail(put.status().ToString());
  while (client->cache_statistics().hits == 0) {
    if (const auto read = client->Get(table, Row(0)); !read.ok()) {
      return Fail(read.status().ToString());
    }
    std::this_thread::sleep_for(std::chrono::milliseconds(10));
  }
  int written[2];
  if (pipe(written) != 0) return Fail("no pipe");
  const pid_t child = fork();
  if (child == 0) {
    char byte = 0;
    if (read(written[0], &byte, 1) != 1) _exit(1);
    _exit(RunChild(std::move(client), table));
  }
  const auto put = client->Put(table, Row(2));
  if (write(written[1], "2", 1) != 1) return Fail("the child is gone");
  int status = 0;
  if (waitpid(child, &status, 0) != child || status != 0) {
    return Fail("the child ended with status " + std::to_string(status));
  }
  if (!put.ok()) return Fail(put.status().ToString());
  const auto read = client->Get(table, Row(0));
  return read.ok() && read->item == Row(2) ? 0 : Fail("the parent does not read what it wrote");
}

}  // namespace
}  // namespace ringleader

int main(int argc, char** argv) {
  if (argc != 3) return ringleader::Fail("usage: forked-client COORDINATOR TABLE");
  return ringleader::Run(argv[1], argv[2]);
}
