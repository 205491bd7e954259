#include "tests/simulation/cluster/workloads/cluster_ledger.h"

#include "absl/strings/str_cat.h"

namespace ringleader::simulation {
namespace {

constexpr Duration kLedgerPause = std::chrono::milliseconds(200);

}  // namespace

bool Ledger::CreateTable(std::string* why_not) {
  if (!client_.has_value()) client_.emplace(world_);
  const absl::Status created =
      client_->CreateTable(kTable, coordinator::v1::STREAM_VIEW_NONE).status();
  *why_not = created.ToString();
  return created.ok();
}

void Ledger::WriteNext() {
  if (is_stopped_) return;
  const size_t number = writes_.size();
  writes_.push_back({.sent_us = TrueMicros()});
  client_->Send(PutJson(kTable, absl::StrCat(R"({"id": ")", number, R"("})")),
                [this, number](const data::v1::Response& response) {
                  if (response.error() == data::v1::ERROR_NONE)
                    writes_[number].acknowledged_us = TrueMicros();
                  world_.simulation().At(kLedgerPause, [this] { WriteNext(); });
                });
}

std::string Ledger::Compare(const Bank::Items& items, int64_t through_us, int64_t before_us) const {
  for (size_t number = 0; number < writes_.size(); ++number) {
    const Write& write = writes_[number];
    const bool is_there = items.contains(KeyWithId(absl::StrCat(number)));
    if (!is_there && write.acknowledged_us <= through_us)
      return absl::StrCat("lacks write ", number, ", acknowledged ",
                          through_us - write.acknowledged_us, " us earlier");
    if (is_there && write.sent_us > before_us)
      return absl::StrCat("has write ", number, ", sent ", write.sent_us - before_us, " us later");
  }
  return "";
}

}  // namespace ringleader::simulation
