#include "coordinator/service/cache_client_calls.h"

#include <algorithm>
#include <functional>
#include <map>
#include <string>
#include <utility>
#include <vector>

#include "absl/strings/str_cat.h"
#include "client/protocol/cache_frames.h"
#include "client/protocol/printable_name.h"
#include "common/net/coordinator_calls.h"
#include "coordinator/metadata/server_labels.h"
#include "ringleader/coordinator/v1/cache_clients.pb.h"

namespace ringleader::coordinator {
namespace {

constexpr Duration kHoldersTimeout = std::chrono::seconds(3);  // shorter than a client's attempt
constexpr size_t kCacheClientCallsMax = 16;
constexpr uint32_t kListedClientsDefault = 20;
constexpr uint32_t kListedClientsMax = 5000;

bool IsClientName(const std::string& name) {
  return !name.empty() && name == client::PrintableName(name, client::kClientNameBytesMax);
}

void AddHolder(const cache::v1::Holder& row, cache::v1::Holder& sum) {
  sum.set_sessions(sum.sessions() + row.sessions());
  sum.set_leases(sum.leases() + row.leases());
  sum.set_waits(sum.waits() + row.waits());
  sum.set_waited_us(sum.waited_us() + row.waited_us());
  sum.set_probation_seconds(std::max(sum.probation_seconds(), row.probation_seconds()));
  sum.set_blocked_sessions(sum.blocked_sessions() + row.blocked_sessions());
}

}  // namespace

struct CacheClientCalls::Run {
  using Done = std::function<void(const v1::CacheClientsResponse&)>;

  explicit Run(Done reply) : done(std::move(reply)) {}

  void Refuse(v1::Error error, const std::string& message) {
    response.mutable_outcome()->set_error(error);
    response.mutable_outcome()->set_message(message);
    done(response);
  }

  void Take(const std::string& node, const absl::StatusOr<std::string>& answer) {
    cache::v1::HoldersResponse report;
    if (absl::IsUnimplemented(answer.status()) || absl::IsPermissionDenied(answer.status()))
      return response.add_failures(node + ": its release is too old; upgrade it");
    if (!answer.ok())
      return response.add_failures(absl::StrCat(node, ": ", answer.status().message()));
    if (!report.ParseFromString(*answer))
      return response.add_failures(node + ": its answer is malformed");
    for (const cache::v1::Holder& row : report.clients()) {
      const auto [sum, is_new] = clients.try_emplace({row.id(), row.principal()}, row);
      if (!is_new) AddHolder(row, sum->second);
    }
    for (const cache::v1::Block& block : report.blocks()) {
      v1::CacheClientsResponse::Blocked& blocked = blocks[block.client()];
      *blocked.mutable_block() = block;
      blocked.set_nodes(blocked.nodes() + 1);
    }
  }

  void Finish() {
    std::vector<const cache::v1::Holder*> rows;
    rows.reserve(clients.size());
    for (const auto& [key, row] : clients) rows.push_back(&row);
    std::ranges::stable_sort(rows, std::greater(), [](const cache::v1::Holder* row) {
      return std::pair(row->waited_us(), row->leases());
    });
    response.set_total(static_cast<uint32_t>(rows.size()));
    for (size_t i = 0; i < rows.size() && i < limit; ++i) *response.add_clients() = *rows[i];
    for (const auto& [name, blocked] : blocks) *response.add_blocks() = blocked;
    done(response);
  }

  Done done;
  cache::v1::HoldersRequest request;
  uint32_t limit = kListedClientsDefault;
  size_t awaited = 0;
  std::map<std::pair<std::string, std::string>, cache::v1::Holder> clients;
  std::map<std::string, v1::CacheClientsResponse::Blocked> blocks;
  v1::CacheClientsResponse response;
};

UnaryServer CacheClientCalls::ServerOfPath(absl::string_view path) {
  if (path == kListCacheClientsMethod) {
    return ServerOf<v1::ListCacheClientsRequest, v1::CacheClientsResponse>(
        [this](const v1::ListCacheClientsRequest& request, Run::Done done) {
          const auto run = std::make_shared<Run>(std::move(done));
          if (request.limit() != 0) run->limit = std::min(request.limit(), kListedClientsMax);
          Start(run);
        });
  }
  if (path != kBlockCacheClientMethod) return nullptr;
  return ServerOf<cache::v1::Block, v1::CacheClientsResponse>(
      [this](const cache::v1::Block& block, Run::Done done) {
        const auto run = std::make_shared<Run>(std::move(done));
        if (!IsClientName(block.client()))
          return run->Refuse(v1::ERROR_INVALID,
                             "give a name or an id as `ringctl cache clients` shows it");
        *run->request.mutable_block() = block;
        run->request.DiscardUnknownFields();
        Start(run);
      });
}

void CacheClientCalls::Start(const std::shared_ptr<Run>& run) {
  if (!director_.store().leads())
    return run->Refuse(v1::ERROR_NOT_LEADER, "not the metadata leader");
  if (running_ >= kCacheClientCallsMax)
    return run->Refuse(v1::ERROR_UNAVAILABLE, "too many such calls are running");
  const Metadata& metadata = director_.store().metadata();
  const v1::StatusResponse status = director_.DescribeHealth();
  const auto count_down = [this, run] {
    if (--run->awaited > 0) return;
    --running_;
    run->Finish();
  };
  ++running_;
  run->awaited = 1;
  for (const v1::Node& node : status.nodes()) {
    if (node.state() == v1::NODE_STATE_REMOVED || Balancer::IsSuperseded(metadata, node)) continue;
    run->response.set_nodes(run->response.nodes() + 1);
    ++run->awaited;
    client_.Call(node.address(), client::kUpdateHoldersMethod, run->request.SerializeAsString(),
                 {.timeout = kHoldersTimeout, .server_role = PeerRole::kNode},
                 [run, count_down, name = NodeLabel(metadata, node.id())](
                     const absl::StatusOr<std::string>& answer) {
                   run->Take(name, answer);
                   count_down();
                 });
  }
  count_down();
}

}  // namespace ringleader::coordinator
