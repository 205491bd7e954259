// SimulatedEncryption plays the operator of one machine that uses --master-keys. Between starts it
// may turn encryption on, add a master key, or remove the master keys that are no longer needed.
// Its seed determines every key, salt and nonce.
#ifndef RINGLEADER_TESTS_SIMULATION_ENV_SIMULATED_ENCRYPTION_H_
#define RINGLEADER_TESTS_SIMULATION_ENV_SIMULATED_ENCRYPTION_H_

#include <cstdint>
#include <map>
#include <memory>
#include <string>

#include "absl/status/statusor.h"
#include "common/encryption/encrypted_file_system.h"
#include "common/env/random.h"

namespace ringleader::simulation {

class SimulatedEncryption {
 public:
  // Half of the machines begin without encryption, so that their data is converted later.
  explicit SimulatedEncryption(uint64_t seed);

  // Returns the file system for a process that starts. It is valid until the next call.
  absl::StatusOr<FileSystem*> Start(FileSystem& disk, const DataDirectory& directory);

 private:
  std::string RandomText(size_t size_bytes);
  void AddMasterKey();
  crypto::KeyList MasterKeys() const;

  Mutex mutex_;  // for `random_`: some worlds compact on a real thread
  Random random_;
  bool has_started_ = false;
  std::map<uint32_t, std::string> master_keys_;  // empty while the machine does not encrypt
  std::unique_ptr<EncryptedFileSystem> encrypted_;
};

}  // namespace ringleader::simulation

#endif  // RINGLEADER_TESTS_SIMULATION_ENV_SIMULATED_ENCRYPTION_H_
