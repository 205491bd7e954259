// Protects the servers from sizing themselves for the machine inside a smaller container.
#include "common/process/resources.h"

#include <gtest/gtest.h>
#include <unistd.h>

#include <filesystem>
#include <fstream>
#include <map>

namespace ringleader {
namespace {

CgroupLimits LimitsOfFiles(const std::string& memberships,
                           std::map<std::string, std::string> files) {
  const std::string root = testing::TempDir() + "cgroups-" + std::to_string(getpid());
  files["../../../proc/self/cgroup"] = memberships;
  for (const auto& [name, content] : files) {
    const auto path = std::filesystem::path(root + "/sys/fs/cgroup/" + name).lexically_normal();
    std::filesystem::create_directories(path.parent_path());
    std::ofstream(path) << content << "\n";
  }
  const CgroupLimits limits = ReadCgroupLimits(root);
  std::filesystem::remove_all(root);
  return limits;
}

TEST(ResourcesTest, TheLowestLimitOfAnyAncestorCounts) {
  const CgroupLimits limits = LimitsOfFiles("0::/pod/app", {{"pod/memory.max", "1000"},
                                                            {"pod/cpu.max", "max 100000"},
                                                            {"pod/app/memory.max", "max"},
                                                            {"pod/app/cpu.max", "50000 100000"}});
  EXPECT_EQ(limits.memory_bytes, 1000u);
  EXPECT_EQ(limits.cores, 0.5);
}

TEST(ResourcesTest, AContainerOfVersionOneHasItsLimitsAtTheRoot) {
  for (const auto& [quota, cores] : {std::pair("-1", std::optional<double>()), {"300000", 3.0}}) {
    const CgroupLimits limits = LimitsOfFiles("4:memory:/docker/a\n2:cpu,cpuacct:/docker/a",
                                              {{"memory/memory.limit_in_bytes", "2000"},
                                               {"cpu,cpuacct/cpu.cfs_quota_us", quota},
                                               {"cpu,cpuacct/cpu.cfs_period_us", "100000"}});
    EXPECT_EQ(limits.memory_bytes, 2000u);
    EXPECT_EQ(limits.cores, cores);
  }
}

TEST(ResourcesTest, AContainerOfVersionOneHasTheLimitOfItsTask) {
  const CgroupLimits limits = LimitsOfFiles(
      "4:memory:/ecs/task/container",
      {{"memory/memory.limit_in_bytes", "9223372036854771712"},
       {"memory/memory.stat", "cache 0\nrss 7\nhierarchical_memory_limit 3000\ntotal_rss 7"}});
  EXPECT_EQ(limits.memory_bytes, 3000u);
}

TEST(ResourcesTest, MemoryTakesTheUsualUnits) {
  const auto parse = [](const char* text) {
    int64_t bytes = 0;
    OptionSet options("server", "A server.");
    DefineMemoryOption(options, &bytes);
    const char* const words[] = {"server", "--memory", text};
    return options.Parse(3, words).ok() ? bytes : -1;
  };
  for (const char* text : {"512MiB", "512m", "512 MB", "0.5Gi", "536870912"})
    EXPECT_EQ(parse(text), 512 << 20) << text;
  for (const char* text : {"512", "64MiB", "GiB", "nan", "1e30G", "2 gigs"})
    EXPECT_EQ(parse(text), -1) << text;
}

}  // namespace

}  // namespace ringleader
