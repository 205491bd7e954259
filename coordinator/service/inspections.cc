#include "coordinator/service/inspections.h"

#include <algorithm>
#include <utility>

#include "absl/strings/str_cat.h"
#include "client/serving/activity/inspector.h"
#include "coordinator/metadata/server_labels.h"

namespace ringleader::coordinator {
namespace {

constexpr uint32_t kInspectedRowsDefault = 20;
constexpr size_t kInspectRequestBytesMax = 1024;

v1::InspectResponse InspectionRefused(v1::Error error, const std::string& message) {
  v1::InspectResponse response;
  response.mutable_outcome()->set_error(error);
  response.mutable_outcome()->set_message(message);
  return response;
}

}  // namespace

void Inspections::Start(const v1::InspectRequest& request, Done done) {
  if (request.ByteSizeLong() > kInspectRequestBytesMax)
    return done(
        InspectionRefused(v1::ERROR_INVALID, "the table name or the request id is too long"));
  if (runs_.size() >= kRunningMax)
    return done(InspectionRefused(v1::ERROR_UNAVAILABLE, "too many inspections are running"));
  const uint64_t id = ++last_id_;
  runs_[id] = {request, std::move(done)};
  const v1::StatusResponse status = director_.DescribeHealth();
  std::map<uint64_t, v1::ProcessState> states = director_.CoordinatorStates();
  for (const v1::Coordinator& each : status.coordinators()) {
    auto& row = Ask(id, CoordinatorLabel(director_.store().metadata(), each.id()), each.address(),
                    each.alive());
    if (!request.metrics()) continue;
    for (const auto& setting : states[each.id()].shared_settings())
      row.add_settings(absl::StrCat(setting.option(), "=", setting.value()));
  }
  for (const v1::Node& each : status.nodes()) {
    if (each.state() == v1::NODE_STATE_REMOVED ||
        Balancer::IsSuperseded(director_.store().metadata(), each))
      continue;
    Ask(id, NodeLabel(director_.store().metadata(), each.id()), each.address(), each.alive());
  }
  for (const v1::Gateway& each : status.gateways())
    Ask(id, "gateway " + each.name(), "", each.state() != v1::Gateway::STATE_UNRESPONSIVE);
  control_.PostAfter(kWaitMax, [this, id] { Finish(id); });
}

v1::InspectResponse::Process& Inspections::Ask(uint64_t id, const std::string& name,
                                               const std::string& address, bool is_alive) {
  Run& run = runs_.at(id);
  if (is_alive)
    run.awaited[name] = {run.response.processes_size(), address.empty() ? 0 : clock_.WallMicros()};
  v1::InspectResponse::Process& row = *run.response.add_processes();
  row.set_name(name);
  row.set_error("it is unresponsive");
  if (!is_alive || address.empty()) return row;
  client_.Call(address, serving::Inspector::kMethod, run.request.SerializeAsString(),
               {.timeout = kWaitMax}, [this, id, name](const absl::StatusOr<std::string>& answer) {
                 if (!answer.ok()) return Take(id, name, answer.status());
                 v1::ProcessReport report;
                 if (!report.ParseFromString(*answer))
                   return Take(id, name, absl::DataLossError("its answer is malformed"));
                 Take(id, name, std::move(report));
               });
  return row;
}

void Inspections::Exchange(const v1::GatewayReport& report, v1::GatewayReportResponse& response) {
  const std::string name = "gateway " + report.gateway().name();
  for (const auto& [id, answer] : report.inspections()) Take(id, name, answer);
  if (!report.inspections().empty()) return;
  for (auto& [id, run] : runs_) {
    const auto awaited = run.awaited.find(name);
    if (awaited == run.awaited.end() || awaited->second.asked_us != 0) continue;
    awaited->second.asked_us = clock_.WallMicros();
    (*response.mutable_inspections())[id] = run.request;
  }
}

void Inspections::Take(uint64_t id, const std::string& name,
                       absl::StatusOr<v1::ProcessReport> report) {
  const auto found = runs_.find(id);
  if (found == runs_.end() || !found->second.awaited.contains(name)) return;
  Run& run = found->second;
  const Awaited awaited = run.awaited.extract(name).mapped();
  v1::InspectResponse::Process& row = *run.response.mutable_processes(awaited.row);
  row.set_error(report.ok() ? "" : report.status().ToString());
  if (report.ok()) {
    const int64_t time_us = report->wall_time_us();
    row.set_clock_offset_us(time_us -
                            std::max(awaited.asked_us, std::min(time_us, clock_.WallMicros())));
    run.metrics_bytes += report->metrics().size();
    if (run.metrics_bytes <= kMetricsBytesMax) row.set_metrics(report->metrics());
    for (v1::SlowRequest& slow : *report->mutable_activity()->mutable_slow())
      slow.set_process(name);
    run.response.mutable_activity()->MergeFrom(report->activity());
  }
  if (run.awaited.empty()) Finish(id);
}

void Inspections::Finish(uint64_t id) {
  auto ended = runs_.extract(id);
  if (ended.empty()) return;
  Run& run = ended.mapped();
  const uint32_t rows = run.request.limit() == 0 ? kInspectedRowsDefault : run.request.limit();
  serving::Condense(run.request, std::min(rows, serving::kActivityRowsMax),
                    *run.response.mutable_activity());
  run.done(run.response);
}

}  // namespace ringleader::coordinator
