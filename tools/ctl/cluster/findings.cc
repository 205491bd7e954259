#include "ctl/cluster/findings.h"

#include <algorithm>
#include <array>
#include <cstdlib>
#include <map>
#include <optional>
#include <set>

#include "absl/strings/match.h"
#include "absl/strings/numbers.h"
#include "absl/strings/str_cat.h"
#include "absl/strings/str_format.h"
#include "absl/strings/str_join.h"
#include "absl/strings/str_split.h"
#include "ctl/cluster/names.h"
#include "ctl/cluster/usage_text.h"

namespace ringleader::ctl {
namespace {

namespace meta = ::ringleader::coordinator::v1;
using Findings = std::vector<Finding>;

constexpr int64_t kDoctorDaySeconds = 86400;
constexpr int64_t kCertificateWarningDays = 30;
constexpr int64_t kBackupAgeDaysMax = 2;
constexpr int64_t kClockOffsetMicrosMax = 2'000'000;
constexpr double kOpenFilesLimitMin = 4096;
constexpr double kOpenFilesShareMax = 0.8;
constexpr uint64_t kHealthySyncMicrosMax = 50'000;
constexpr uint32_t kHealthyRoundTripMicrosMax = 50'000;
constexpr double kProcessorPressureMax = 0.5;
constexpr double kJudgedReadsPerSecondMin = 5;
constexpr double kHealthyReadsInFlightMax = 8;
constexpr double kHealthyReadSecondsMax = 0.01;
constexpr uint64_t kHealthyFreeBytesMin = uint64_t{1} << 30;

// Assigns the metadata leader's sentences to checks, and adds a step to those that have none.
struct AlarmKind {
  const char* phrase;
  const char* check;
  const char* step = "";
};
constexpr auto kAlarmKinds = std::to_array<AlarmKind>(
    {{" does not split ", "placement"},
     {"cannot be reached", "links"},
     {"unreachable from", "links"},
     {" cannot reach ", "links"},
     {"only small packets", "links"},
     {"slow round trips", "links"},
     {"outages in a row", "links"},
     {"link to the metadata leader", "links"},
     {"if the zone", "placement"},
     {"file descriptors", "files"},
     {"The option", "settings"},
     {"its disk", "disks"},
     {"it is damaged", "disks"},
     {"clock", "clocks"},
     {"is unresponsive", "processes",
      " Start it, or remove it if it is gone permanently. If it runs, check its network."},
     {"has disconnected", "processes", " Start it, or check its network."},
     {"under-replicated", "placement", " Start the missing nodes, or add new ones."},
     {"report no leader", "placement",
      " An election takes seconds. If this lasts although the links work, run `ringctl recover`."},
     {"backup", "backups"},
     {"", "cluster"}});

Finding FindingOfAlarm(bool is_problem, const std::string& alarm) {
  const AlarmKind& kind = *std::ranges::find_if(
      kAlarmKinds, [&](const AlarmKind& each) { return absl::StrContains(alarm, each.phrase); });
  return {is_problem, kind.check,
          alarm.substr(0, alarm.find(" If this lasts, run `ringctl doctor`")) + kind.step};
}

std::optional<double> SeriesValue(const std::string& metrics, const std::string& series) {
  for (const absl::string_view line : absl::StrSplit(metrics, '\n')) {
    double value = 0;
    if (absl::StartsWith(line, series) && absl::SimpleAtod(line.substr(series.size()), &value))
      return value;
  }
  return std::nullopt;
}

void ExamineProcess(const meta::InspectResponse::Process& process, int64_t now_s,
                    Findings& findings) {
  const std::string& name = process.name();
  if (process.metrics().empty()) {
    return findings.push_back(
        {false, "processes",
         absl::StrCat("There is no report of ", name, process.error().empty() ? "" : ": ",
                      process.error(), ". Check its log and its /readyz page.")});
  }
  if (std::abs(process.clock_offset_us()) > kClockOffsetMicrosMax) {
    findings.push_back(
        {false, "clocks",
         absl::StrCat("The clock of ", name, " differs from the metadata leader's by ",
                      process.clock_offset_us() / 1'000'000, " s. Run NTP on both machines.")});
  }
  if (SeriesValue(process.metrics(), "ringleader_master_keys_failing") > 0) {
    findings.push_back({true, "processes",
                        absl::StrCat("The file of master keys of ", name,
                                     " is unreadable or lacks its key. Restore it before that "
                                     "server stops; its log has the cause.")});
  }
  const double open = SeriesValue(process.metrics(), "process_open_fds").value_or(0);
  if (const auto limit = SeriesValue(process.metrics(), "process_max_fds");
      limit.has_value() && (*limit < kOpenFilesLimitMin || open > kOpenFilesShareMax * *limit)) {
    findings.push_back(
        {false, "files",
         absl::StrCat("The limit of open files of ", name, " is ", *limit,
                      ", which is too low. Raise it with `ulimit -n` or LimitNOFILE.")});
  }
  for (const char* kind : {"identity", "authority", "gateway"}) {
    const auto expiry_s =
        SeriesValue(process.metrics(),
                    absl::StrCat("ringleader_certificate_expiry_timestamp_seconds{certificate=\"",
                                 kind, "\"}"));
    if (!expiry_s.has_value()) continue;
    const int64_t left_s = static_cast<int64_t>(*expiry_s) - now_s;
    if (left_s >= kCertificateWarningDays * kDoctorDaySeconds) continue;
    findings.push_back(
        {left_s <= 0, "certificates",
         absl::StrCat("The ", kind, " certificate of ", name,
                      left_s <= 0
                          ? " has expired"
                          : absl::StrCat(" expires in ", left_s / kDoctorDaySeconds, " days"),
                      ". Renew it as docs/operations/certificates.md describes.")});
  }
}

void ExamineDiskReads(const meta::InspectResponse::Process& process, Findings& findings) {
  const auto value = [&process](const char* name) {
    return SeriesValue(process.metrics(), name).value_or(0);
  };
  const double rate = value("ringleader_storage_disk_reads_per_second");
  const double in_flight = value("ringleader_storage_disk_reads_in_flight");
  if (rate < kJudgedReadsPerSecondMin ||
      (in_flight < kHealthyReadsInFlightMax && in_flight / rate < kHealthyReadSecondsMax))
    return;
  findings.push_back(
      {false, "disks",
       absl::StrFormat(
           "Requests wait for the disk of %s: it serves %.0f reads a second, which take "
           "%.1f ms each. Add memory, a disk with more IOPS, or a node.",
           process.name(), rate, 1000 * in_flight / rate)});
}

uint32_t MedianRoundTripMicros(const meta::StatusResponse& status) {
  std::vector<uint32_t> all;
  for (const meta::RoundTrip& each : status.round_trips()) {
    const auto is_an_end = [&each](const meta::Sickness& sickness) {
      return sickness.server() == each.from() || sickness.server() == each.to();
    };
    if (each.link().round_trip_us() != 0 && std::ranges::none_of(status.sicknesses(), is_an_end))
      all.push_back(each.link().round_trip_us());
  }
  std::ranges::sort(all);
  return all.empty() ? 0 : all[all.size() / 2];
}

// The metadata leader compares the servers with each other, so it raises no alarm if all are slow.
void ExamineSpeed(const Examination& examination, Findings& findings) {
  std::vector<std::string> starved;
  if (examination.reports.ok()) {
    for (const auto& process : examination.reports->processes()) {
      if (SeriesValue(process.metrics(), "ringleader_cpu_pressure_ratio") > kProcessorPressureMax)
        starved.push_back(process.name());
    }
  }
  const uint32_t median_us = MedianRoundTripMicros(examination.status);
  const bool is_slow = median_us > kHealthyRoundTripMicrosMax;
  const std::string slowness = is_slow ? absl::StrCat("A typical round trip between servers takes ",
                                                      median_us / 1000, " ms. ")
                                       : "";
  if (!starved.empty()) {
    findings.push_back(
        {is_slow, "processors",
         absl::StrCat(slowness, "Threads wait for a processor most of the time on the machines of ",
                      absl::StrJoin(starved, ", "),
                      ". Stop other programs there, raise the CPU limit, or add processors.")});
  } else if (is_slow) {
    findings.push_back(
        {false, "links", slowness + "Check the network and the servers' CPU limits."});
  }
}

void ExamineVersions(const meta::StatusResponse& status, Findings& findings) {
  std::set<std::string> builds;
  uint32_t supported = UINT32_MAX;
  const auto note = [&builds](const auto& each) {
    if (!each.commit().empty())
      builds.insert(absl::StrCat(each.version(), " (", each.commit(), ")"));
  };
  for (const meta::Coordinator& each : status.coordinators()) {
    note(each);
    supported = std::min(supported, each.versions().newest());
  }
  for (const meta::Node& each : status.nodes()) {
    if (each.state() == meta::NODE_STATE_REMOVED) continue;
    note(each);
    supported = std::min(supported, each.versions().newest());
  }
  std::ranges::for_each(status.gateways(), note);
  if (builds.size() > 1) {
    findings.push_back({false, "versions",
                        absl::StrCat("The processes run different builds: ",
                                     absl::StrJoin(builds, ", "), ". Finish the upgrade.")});
  } else if (!builds.empty() && supported > status.cluster_version()) {
    findings.push_back({false, "versions",
                        absl::StrCat("The cluster is at version ", status.cluster_version(),
                                     ", and all processes support ", supported,
                                     ". Run `ringctl cluster version --raise`.")});
  }
}

// Names the largest stream if streams take more of the node's disk than its tables.
std::string StreamAdvice(const meta::StatusResponse& status, const meta::SpaceUse& space) {
  if (status.streams().empty() || space.streams() <= space.tables()) return "";
  const meta::StreamUse& largest =
      *std::ranges::max_element(status.streams(), {}, &meta::StreamUse::bytes);
  std::string text =
      absl::StrCat(" Streams take ", SizeText(space.streams()), "; the largest is stream ",
                   largest.id(), " of table ", largest.table(), " (", largest.state(), ").");
  if (largest.state() == "enabled" || largest.state() == "disabled")
    absl::StrAppend(&text, " `ringctl stream discard ", largest.id(), "` deletes its records.");
  if (largest.state() == "export")
    absl::StrAppend(
        &text, " `ringctl job list` shows its snapshot, and `ringctl job cancel JOB` ends that.");
  return text;
}

void ExamineDisks(const meta::StatusResponse& status, Findings& findings) {
  for (const meta::NodeUsage& usage : status.node_usage()) {
    if (usage.sync_us() > kHealthySyncMicrosMax) {
      findings.push_back(
          {false, "disks",
           absl::StrCat(
               "The disk of ", NodeLabel(status, usage.node()), " takes ", usage.sync_us() / 1000,
               " ms for a sync, and writes wait for it. Check the device and its other users.")});
    }
    if (usage.free_bytes() != 0 &&
        usage.free_bytes() < std::max(kHealthyFreeBytesMin, usage.bytes() / 5)) {
      findings.push_back(
          {false, "disks",
           absl::StrCat("The disk of ", NodeLabel(status, usage.node()), " has only ",
                        SizeText(usage.free_bytes()), " free. Enlarge it, or add a node.",
                        StreamAdvice(status, usage.space()))});
    }
    if (const meta::SpaceUse& space = usage.space();
        space.total_inodes() != 0 &&
        space.free_inodes() < std::max(2 * space.free_inodes_min(), space.total_inodes() / 10)) {
      findings.push_back(
          {false, "disks",
           absl::StrCat("The disk of ", NodeLabel(status, usage.node()), " has only ",
                        space.free_inodes(), " of its ", space.total_inodes(),
                        " inodes free. Delete files of other programs, or enlarge it.")});
    }
  }
}

void ExaminePlacement(const Examination& examination, Findings& findings) {
  const meta::StatusResponse& status = examination.status;
  if (!status.partitions().empty() && status.partitions(0).replicas_wanted() < 3) {
    return findings.push_back({false, "placement",
                               "The partitions have fewer than 3 replicas, so no node may fail. "
                               "With three nodes, run `ringctl cluster replicas 3`."});
  }
  if (status.coordinators_size() < 3) {
    findings.push_back({false, "placement",
                        "There are fewer than 3 coordinators, so none may fail. Add more with "
                        "`ringctl coordinator add`."});
  }
  std::map<uint64_t, std::string> zones;
  for (const meta::Node& node : status.nodes()) zones[node.id()] = node.zone();
  std::map<std::string, int> dependent;  // partitions, by zone
  for (const meta::Partition& partition : examination.partitions) {
    std::map<std::string, int> voters;
    for (const meta::Replica& replica : partition.replicas())
      voters[zones[replica.node()]] += replica.voter() ? 1 : 0;
    const auto all = std::ranges::count_if(partition.replicas(), &meta::Replica::voter);
    for (const auto& [zone, count] : voters) {
      if (!zone.empty() && all - count <= all / 2) ++dependent[zone];
    }
  }
  for (const auto& [zone, count] : dependent) {
    const std::string risk =
        absl::StrCat(" partitions lose their quorum if the zone ", zone, " fails.");
    if (absl::StrContains(absl::StrJoin(status.alarms(), " "), risk)) continue;
    findings.push_back(
        {false, "placement", absl::StrCat(count, risk, " Spread the nodes over three zones.")});
  }
}

void ExamineBackups(const Examination& examination, Findings& findings) {
  if (!examination.backups.ok()) {
    return findings.push_back(
        {false, "backups",
         absl::StrCat("The backups cannot be listed: ", examination.backups.status().message(),
                      ". See docs/operations/backup.md.")});
  }
  int64_t newest_us = 0;
  for (const meta::Backup& backup : examination.backups->backups()) {
    if (backup.state() == meta::Backup::STATE_AVAILABLE &&
        backup.formation() == examination.status.formation())
      newest_us = std::max({newest_us, backup.time_us(), backup.latest_us()});
  }
  const int64_t days = (examination.now_s - newest_us / 1'000'000) / kDoctorDaySeconds;
  if (days < kBackupAgeDaysMax) return;
  findings.push_back(
      {false, "backups",
       absl::StrCat(newest_us == 0 ? "The cluster has no backup"
                                   : absl::StrCat("The newest backup is ", days, " days old"),
                    ". Schedule backups with `ringctl backup schedule`.")});
}

}  // namespace

std::vector<Finding> Diagnose(const Examination& examination) {
  Findings findings;
  const meta::StatusResponse& status = examination.status;
  for (const std::string& alarm : status.alarms()) findings.push_back(FindingOfAlarm(true, alarm));
  for (const std::string& warning : status.warnings())
    findings.push_back(FindingOfAlarm(false, warning));
  for (const meta::Gateway& gateway : status.gateways()) {
    if (!gateway.trouble().empty())
      findings.push_back(
          {false, "processes",
           absl::StrCat("Gateway ", gateway.name(), " is not ready. ", gateway.trouble())});
  }
  if (examination.reports.ok()) {
    for (const auto& process : examination.reports->processes()) {
      ExamineProcess(process, examination.now_s, findings);
      ExamineDiskReads(process, findings);
    }
  } else {
    findings.push_back({false, "processes",
                        absl::StrCat("File limits and certificates were not checked: ",
                                     examination.reports.status().message(), ".")});
  }
  ExamineSpeed(examination, findings);
  ExamineVersions(status, findings);
  ExamineDisks(status, findings);
  ExaminePlacement(examination, findings);
  ExamineBackups(examination, findings);
  std::stable_partition(findings.begin(), findings.end(),
                        [](const Finding& each) { return each.is_problem; });
  return findings;
}

}  // namespace ringleader::ctl
