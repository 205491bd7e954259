#include "coordinator/backup_host.h"

#include <utility>

#include "absl/strings/str_cat.h"
#include "client/await.h"
#include "common/object_store/location.h"

namespace ringleader::backup {
namespace {

template <typename Read>
auto OnControlExecutor(coordinator::Coordinator& coordinator, Read read) {
  client::Awaited<decltype(read())> awaited;
  coordinator.control().Post([read, done = awaited.Done()]() mutable { done(read()); });
  return awaited.Wait();
}

BackupOptions HostedOptions(coordinator::Coordinator& coordinator, const BackupStores& stores,
                            const std::string& master_keys, std::vector<std::string> addresses) {
  BackupOptions options{
      .coordinators = std::move(addresses), .store = stores.backups.get(), .s3 = stores.s3.get()};
  // The file is read each time, so that backups follow a rotation of the keys.
  if (!master_keys.empty())
    options.read_keys = [master_keys] {
      return crypto::KeyList::Read(PosixFileSystem(), master_keys);
    };
  options.leading_term = [&coordinator] {
    return OnControlExecutor(coordinator, [&coordinator]() -> uint64_t {
      const auto replica = coordinator.store().replica();
      return coordinator.store().leads() && replica != nullptr ? replica->view().term : 0;
    });
  };
  return options;
}

}  // namespace

absl::StatusOr<BackupStores> BackupStores::Open(const std::string& location,
                                                const std::string& s3_endpoint) {
  BackupStores stores;
  if (!s3_endpoint.empty()) {
    auto s3 = AwsClient::Create(s3_endpoint, "s3");
    if (!s3.ok())
      return absl::InvalidArgumentError(absl::StrCat("--s3-endpoint: ", s3.status().message()));
    stores.s3 = *std::move(s3);
  }
  auto backups = OpenObjectStore(location, stores.s3.get());
  if (!backups.ok())
    return absl::InvalidArgumentError(
        absl::StrCat("--backup-location: ", backups.status().message()));
  stores.backups = *std::move(backups);
  return stores;
}

BackupHost::BackupHost(coordinator::Coordinator& coordinator, BackupStores stores,
                       const std::string& master_keys, std::vector<std::string> addresses,
                       Network& network)
    : coordinator_(coordinator),
      stores_(std::move(stores)),
      service_(HostedOptions(coordinator, stores_, master_keys, std::move(addresses)), network,
               SystemThreads(), SystemClock(), Random(SystemEntropy())) {
  coordinator.control().Post([this] {
    coordinator_.cluster_service().SetBackupHandler(
        std::bind_front(&BackupService::Call, &service_));
  });
}

BackupHost::~BackupHost() {
  OnControlExecutor(coordinator_, [this] {
    coordinator_.cluster_service().SetBackupHandler(nullptr);
    return true;
  });
}

AdminHost BackupHost::WithMetrics(AdminHost host) const {
  host.collect = [collect = std::move(host.collect), this](MetricSink& sink) {
    collect(sink);
    service_.Collect(sink);
  };
  return host;
}

}  // namespace ringleader::backup
