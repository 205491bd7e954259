// RecordsPublisher passes the metadata's access records and its catalog to this coordinator's
// authorizer and to the nodes that watch. Once a second it asks the metadata leader for the current
// access version. Records count as confirmed only as of a question whose answer they have reached,
// so a coordinator that is cut off or replays its log cannot keep a revoked key alive.
//
// Threads: everything runs on the control executor.
#ifndef RINGLEADER_COORDINATOR_AUTH_RECORDS_PUBLISHER_H_
#define RINGLEADER_COORDINATOR_AUTH_RECORDS_PUBLISHER_H_

#include <cstdint>
#include <functional>
#include <memory>
#include <optional>
#include <string>
#include <vector>

#include "access/iam/authenticator.h"
#include "common/env/executor.h"
#include "common/net/network.h"
#include "coordinator/metadata/metadata_store.h"

namespace ringleader::coordinator {

class RecordsPublisher {
 public:
  // Tags and resource policies change with the map, and everything else with the access version.
  struct Versions {
    uint64_t access = 0;
    uint64_t map = 0;
  };
  // Asks the metadata leader for its versions. The answer is empty if there is no leader.
  using AskVersion = std::function<void(std::function<void(std::optional<Versions>)>)>;

  // All references outlive the control executor's tasks.
  RecordsPublisher(Executor& control, Clock& clock, const MetadataStore& store,
                   iam::Authenticator& authenticator, AskVersion ask_version);

  // Starts to publish and confirm periodically.
  void Start() { Tick(); }
  // Publishes whatever has changed.
  void Publish();
  // Notes that the newest versions were `versions` at some time after `asked`.
  void Confirm(const Instant& asked, Versions versions);
  // Sends everything to a node or a gateway, and from then on the changes. Only a gateway gets the
  // sealed secrets, with which it verifies signatures.
  void AddWatcher(std::shared_ptr<Call> call, bool is_gateway = false);

 private:
  struct Confirmation {
    Instant asked;
    Versions versions;
  };

  void Tick();
  void ReloadSecrets();
  bool UpdateCatalog();
  void Send(access::v1::Update update);
  void SetAge(access::v1::Update& update) const;

  Executor& control_;
  Clock& clock_;
  const MetadataStore& store_;
  iam::Authenticator& authenticator_;
  const AskVersion ask_version_;

  access::v1::Update published_;  // every part, without secrets
  std::shared_ptr<const iam::Secrets> secrets_;
  uint64_t map_version_ = 0;
  std::optional<Confirmation> pending_;  // not reached yet
  std::optional<Instant> confirmed_;
  std::vector<std::shared_ptr<Call>> watchers_;
  std::vector<std::shared_ptr<Call>> gateways_;
  uint64_t ticks_ = 0;
  bool is_asking_ = false;
  std::string reload_error_;
};

}  // namespace ringleader::coordinator

#endif  // RINGLEADER_COORDINATOR_AUTH_RECORDS_PUBLISHER_H_
