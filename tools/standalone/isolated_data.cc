#include "standalone/isolated_data.h"

#include "common/process/lifecycle.h"
#include "dynamodb/errors.h"

namespace ringleader::standalone {

void IsolatedData::Prepare(const std::string& prefix, std::function<void(absl::Status)> done) {
  {
    MutexLock lock(mutex_);
    if (!is_stopped_ && !prepared_.contains(prefix))
      return executor_->Post([this, prefix, then = std::move(done)] { then(CreateOnce(prefix)); });
  }
  done(CreateOnce(prefix));  // returns at once in both cases
}

absl::Status IsolatedData::CreateOnce(const std::string& prefix) {
  {
    MutexLock lock(mutex_);
    if (prepared_.contains(prefix)) return absl::OkStatus();
    if (is_stopped_)
      return dynamodb::ApiError(dynamodb::ErrorType::kServiceUnavailable,
                                "The process is stopping");
  }
  if (const absl::Status created = create_(prefix); !created.ok())
    return dynamodb::ValidationError(created.message());
  MutexLock lock(mutex_);
  prepared_.insert(prefix);
  return absl::OkStatus();
}

void IsolatedData::Stop() {
  {
    MutexLock lock(mutex_);
    is_stopped_ = true;
  }
  RunAndWait([this](Task done) { executor_->Post(std::move(done)); });
}

}  // namespace ringleader::standalone
