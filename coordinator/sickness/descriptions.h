// The sentences in which health names a sick server or link, its symptom and the next step.
#ifndef RINGLEADER_COORDINATOR_SICKNESS_DESCRIPTIONS_H_
#define RINGLEADER_COORDINATOR_SICKNESS_DESCRIPTIONS_H_

#include "coordinator/sickness/link_faults.h"
#include "coordinator/sickness/outage_history.h"

namespace ringleader::coordinator {

// Each sets all fields but `is_barred`.
v1::Sickness DescribeBlame(const Servers& servers, const Blame& blame);
v1::Sickness DescribeSlowDisk(const Servers& servers, const ServerId& id, uint64_t sync_us);
v1::Sickness DescribeRecovery(const Servers& servers, const ServerId& node, bool is_inherited);
v1::Sickness DescribeOutages(const Servers& servers, const ServerId& node,
                             const OutageHistory::Wait& wait);

}  // namespace ringleader::coordinator

#endif  // RINGLEADER_COORDINATOR_SICKNESS_DESCRIPTIONS_H_
