// A preloaded library that tells a process that it has REPORTED_CORES cores.
//
// If LOCK_TIMES names a file, the library also samples the processor time for which each pthread
// mutex is held. The file has the estimated nanoseconds as 64-bit numbers, by a hash of the mutex.
#include <dlfcn.h>
#include <fcntl.h>
#include <pthread.h>
#include <sched.h>
#include <sys/mman.h>
#include <unistd.h>

#include <atomic>
#include <cstdint>
#include <cstdlib>
#include <ctime>

namespace {

constexpr uint64_t kLockSlots = 4093;
constexpr int kLocksPerSample = 101;

std::atomic<int64_t>* MapLockTimes() {
  constexpr off_t kBytes = kLockSlots * sizeof(int64_t);
  const char* const path = std::getenv("LOCK_TIMES");
  if (path == nullptr) return nullptr;
  const int file = open(path, O_RDWR | O_CREAT | O_CLOEXEC, 0600);
  if (ftruncate(file, kBytes) != 0) std::abort();
  return static_cast<std::atomic<int64_t>*>(
      mmap(nullptr, kBytes, PROT_READ | PROT_WRITE, MAP_SHARED, file, 0));
}

std::atomic<int64_t>* const lock_times = MapLockTimes();
thread_local int locks = 0;
thread_local pthread_mutex_t* sampled = nullptr;
thread_local int64_t sampled_since_ns = 0;

int64_t ThreadNanoseconds() {
  timespec time = {};
  clock_gettime(CLOCK_THREAD_CPUTIME_ID, &time);
  return time.tv_sec * 1'000'000'000 + time.tv_nsec;
}

void EndSample(pthread_mutex_t* mutex) {
  if (mutex != sampled) return;
  sampled = nullptr;
  lock_times[reinterpret_cast<uintptr_t>(mutex) % kLockSlots] +=
      kLocksPerSample * (ThreadNanoseconds() - sampled_since_ns);
}

// Each of the four functions has its own `Tag`.
template <int Tag, typename... Arguments>
int CallOriginal(const char* name, Arguments... arguments) {
  static std::atomic<void*> original = nullptr;
  if (original == nullptr) original = dlsym(RTLD_NEXT, name);
  return reinterpret_cast<int (*)(Arguments...)>(original.load())(arguments...);
}

}  // namespace

extern "C" int sched_getaffinity(pid_t /*process*/, size_t bytes, cpu_set_t* set) noexcept {
  const char* const text = std::getenv("REPORTED_CORES");
  CPU_ZERO_S(bytes, set);
  for (size_t core = text == nullptr ? 1 : std::strtoul(text, nullptr, 10); core > 0; --core)
    CPU_SET_S(core - 1, bytes, set);
  return 0;
}

extern "C" int pthread_mutex_lock(pthread_mutex_t* mutex) noexcept {
  const int result = CallOriginal<0>("pthread_mutex_lock", mutex);
  if (lock_times == nullptr || ++locks < kLocksPerSample || sampled != nullptr) return result;
  locks = 0;
  sampled = mutex;
  // Reading the clock takes longer than most locks are held, so its own time is left out.
  const int64_t before_ns = ThreadNanoseconds();
  sampled_since_ns = 2 * ThreadNanoseconds() - before_ns;
  return result;
}

extern "C" int pthread_mutex_unlock(pthread_mutex_t* mutex) noexcept {
  EndSample(mutex);
  return CallOriginal<1>("pthread_mutex_unlock", mutex);
}

extern "C" int pthread_cond_wait(pthread_cond_t* condition, pthread_mutex_t* mutex) {
  EndSample(mutex);
  return CallOriginal<2>("pthread_cond_wait", condition, mutex);
}

extern "C" int pthread_cond_clockwait(pthread_cond_t* condition, pthread_mutex_t* mutex,
                                      clockid_t clock, const timespec* end) {
  EndSample(mutex);
  return CallOriginal<3>("pthread_cond_clockwait", condition, mutex, clock, end);
}
