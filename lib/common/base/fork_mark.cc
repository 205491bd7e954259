#include "common/base/fork_mark.h"

#include <pthread.h>

#include "common/base/check.h"

namespace ringleader {

std::atomic<uint64_t> ForkMark::forks_ = 0;

ForkMark::ForkMark()
    : made_at_([] {
        static const int error = pthread_atfork(nullptr, nullptr, [] { forks_.fetch_add(1); });
        CHECK_EQ(error, 0) << "forks can't be told";
        return forks_.load();
      }()) {}

}  // namespace ringleader
