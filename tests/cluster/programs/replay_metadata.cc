// replay-metadata: replays the log in a stopped coordinator's directory from that coordinator's
// checkpoint, and prints the index and the checksum of each state. It fails if a replay from one of
// those states ends in another state. Usage: replay-metadata DIRECTORY CHECKPOINT_FOLDER
#include <cstdio>
#include <memory>
#include <string>
#include <vector>

#include "common/base/check.h"
#include "common/base/crc32c.h"
#include "common/env/file_system.h"
#include "coordinator/bootstrap/identity.h"
#include "coordinator/metadata/metadata_machine.h"
#include "replication/log/log.h"

namespace ringleader::coordinator {
namespace {

using replication::Entry;

struct Checkpoint : MetadataObserver {
  void OnOpened(std::shared_ptr<const Metadata> opened) override { metadata = *opened; }
  void OnApplied(std::vector<Entry>) override {}
  void OnLeadershipBegan(replication::Term) override {}
  void OnLeadershipEnded(replication::Term) override {}

  Metadata metadata;
};

uint32_t Replay(Metadata& metadata, absl::Span<const Entry> entries) {
  for (const Entry& entry : entries) {
    if (entry.kind == replication::EntryKind::kCommand)
      CHECK_OK(metadata.Apply(absl::string_view(*entry.payload)));
  }
  return crc32c::Value(metadata.Image().SerializeAsString());
}

std::vector<Entry> ReadEntries(const std::string& directory, replication::Index after) {
  Random random(1);
  const auto file = IdentityFile::Open(PosixFileSystem(), directory, "ringleader", 0, random);
  CHECK_OK(file);
  const v1::CoordinatorIdentity& identity = (*file)->identity();
  const auto log = replication::Log::Open(
      PosixFileSystem(), JoinPath(directory, "log"),
      {.cluster = identity.plan().formation(), .node = identity.coordinator()});
  CHECK_OK(log);
  const replication::GroupState group = (*log)->Group(kMetadataGroup).value();
  const auto entries = (*log)->Read(kMetadataGroup, std::max(after + 1, group.first_index()),
                                    group.intact_last, 1 << 30);
  CHECK_OK(entries);
  return *entries;
}

void Run(const std::string& directory, const std::string& folder) {
  Checkpoint checkpoint;
  const auto machine = MetadataMachine::Open(PosixFileSystem(), folder, {}, checkpoint);
  CHECK_OK(machine);
  const replication::Index first = (*machine)->applied().last.index;
  const std::vector<Entry> entries = ReadEntries(directory, first);
  Metadata whole = checkpoint.metadata;
  const uint32_t last = Replay(whole, entries);
  Metadata& metadata = checkpoint.metadata;
  std::printf("%lu %u\n", first, Replay(metadata, {}));
  for (size_t at = 0; at < entries.size(); ++at) {
    std::printf("%lu %u\n", entries[at].index, Replay(metadata, {entries[at]}));
    absl::StatusOr<Metadata> restarted = Metadata::FromImage(metadata.Image());
    CHECK_OK(restarted);
    CHECK_EQ(Replay(*restarted, absl::MakeConstSpan(entries).subspan(at + 1)), last)
        << "after a checkpoint at index " << entries[at].index;
  }
}

}  // namespace
}  // namespace ringleader::coordinator

int main(int argc, char** argv) {
  if (argc != 3) return 2;
  ringleader::coordinator::Run(argv[1], argv[2]);
}
