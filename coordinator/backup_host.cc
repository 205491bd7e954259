#include "coordinator/backup_host.h"

#include <utility>

#include "client/await.h"

namespace ringleader::backup {
namespace {

template <typename Read>
auto OnControlExecutor(coordinator::Coordinator& coordinator, Read read) {
  client::Awaited<decltype(read())> awaited;
  coordinator.control().Post([read, done = awaited.Done()]() mutable { done(read()); });
  return awaited.Wait();
}

BackupOptions HostedOptions(coordinator::Coordinator& coordinator, ObjectStore* store,
                            const std::string& master_keys, std::vector<std::string> addresses) {
  BackupOptions options{.coordinators = std::move(addresses), .store = store};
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

BackupHost::BackupHost(coordinator::Coordinator& coordinator, std::unique_ptr<ObjectStore> store,
                       const std::string& master_keys, std::vector<std::string> addresses,
                       Network& network)
    : coordinator_(coordinator),
      store_(std::move(store)),
      service_(HostedOptions(coordinator, store_.get(), master_keys, std::move(addresses)), network,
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
