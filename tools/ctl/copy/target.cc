#include "ctl/copy/target.h"

#include <algorithm>

#include "absl/strings/str_cat.h"
#include "client/calls/await.h"
#include "common/base/status.h"
#include "ctl/frame/item_text.h"
#include "ctl/transfer/patience.h"

namespace ringleader::ctl {
namespace {

constexpr size_t kTargetReadsMax = 32;

template <typename Element>
std::vector<Element> SliceFrom(const std::vector<Element>& all, size_t start, size_t size) {
  const auto first = all.begin() + static_cast<ptrdiff_t>(start);
  return {first, first + static_cast<ptrdiff_t>(std::min(size, all.size() - start))};
}

}  // namespace

Item CopyTarget::KeyOf(const Item& item) const {
  Item key;
  for (const model::Attribute& attribute : item) {
    if (table_.key.Contains(attribute.name)) key.Set(attribute.name, attribute.value);
  }
  return key;
}

std::vector<absl::Status> CopyTarget::Send(const std::vector<BatchEntry>& entries) {
  std::vector<client::Awaited<absl::Status>> awaited;
  std::atomic<bool> has_failed = false;
  for (size_t i = 0; i < entries.size() && !has_failed; ++i) {
    auto leave =
        [this, &has_failed, ticket = window_.Enter(entries[i].item),
         done = awaited.emplace_back().Done()](const absl::StatusOr<WriteResult>& result) mutable {
          if (!result.ok()) has_failed = true;
          window_.Leave(ticket, result.status());
          done(result.status());
        };
    if (entries[i].kind == BatchEntry::Kind::kPut) {
      client_.PutAsync(table_.name, entries[i].item, {}, std::move(leave));
    } else {
      client_.RemoveAsync(table_.name, entries[i].item, {}, std::move(leave));
    }
  }
  std::vector<absl::Status> results;
  for (auto& each : awaited) results.push_back(each.Wait());
  return results;
}

absl::Status CopyTarget::WriteOnce(std::vector<BatchEntry>& entries) {
  std::vector<absl::Status> results = Send(entries);
  std::vector<BatchEntry> failed;
  absl::Status worst;
  for (size_t i = 0; i < results.size(); ++i) {
    if (results[i].ok()) {
      ++(entries[i].kind == BatchEntry::Kind::kPut ? written_ : deleted_);
      continue;
    }
    if (KindOf(results[i]) == ErrorKind::kValidation) {
      ASSIGN_OR_RETURN(const bool is_admitted, admit_(entries[i].item));
      if (is_admitted) results[i] = MakeError(ErrorKind::kTableInUse, results[i].message());
    }
    if (worst.ok() || MayPass(worst)) {
      worst = MakeError(KindOf(results[i]),
                        absl::StrCat("writing ", ItemText(KeyOf(entries[i].item), false), " into ",
                                     table_.name, ": ", results[i].message()));
    }
    failed.push_back(entries[i]);
  }
  failed.insert(failed.end(), entries.begin() + std::ssize(results), entries.end());
  entries = std::move(failed);
  return worst;
}

// A write of a whole item may be repeated after an unknown outcome.
absl::Status CopyTarget::Write(std::vector<BatchEntry> entries) {
  // The limit on an outage starts again after each attempt that has made progress.
  while (!entries.empty()) {
    RETURN_IF_ERROR(Insist([&] {
      const size_t before = entries.size();
      const absl::Status status = WriteOnce(entries);
      return MayPass(status) && entries.size() < before ? absl::OkStatus() : status;
    }));
  }
  return absl::OkStatus();
}

// Writes name the table, so they would go on into a new table of the same name.
absl::StatusOr<TableDescription> CopyTarget::Describe() {
  absl::StatusOr<TableDescription> now;
  RETURN_IF_ERROR(Insist([&] { return (now = client_.DescribeTable(table_.name)).status(); }));
  if (now->id == table_.id && now->state != TableState::kDeleting) return now;
  return MakeError(
      ErrorKind::kTableNotFound,
      absl::StrCat("table ", table_.name, " was deleted during the copy; run the copy again"));
}

absl::Status CopyTarget::Update(
    const std::function<std::optional<TableUpdate>(const TableDescription&)>& plan) {
  return Insist([&]() -> absl::Status {
    ASSIGN_OR_RETURN(const TableDescription now, Describe());
    if (now.updating ||
        std::ranges::count(now.indexes, IndexState::kDeleting, &IndexDescription::state) > 0)
      return MakeError(ErrorKind::kTableInUse,
                       absl::StrCat("table ", now.name, " is being updated"));
    const std::optional<TableUpdate> update = plan(now);
    return update.has_value() ? client_.UpdateTable(table_.name, *update).status()
                              : absl::OkStatus();
  });
}

absl::StatusOr<std::vector<ReadResult>> CopyTarget::Read(const std::vector<Item>& keys) {
  std::vector<ReadResult> results;
  const auto read_batch = [&]() -> absl::Status {
    for (auto& read : client_.BatchGet(
             table_.name, SliceFrom(keys, results.size(),
                                    std::min<size_t>(outstanding_max_, kTargetReadsMax)))) {
      RETURN_IF_ERROR(read.status());
      results.push_back(*std::move(read));
    }
    return absl::OkStatus();
  };
  while (results.size() < keys.size()) RETURN_IF_ERROR(Insist(read_batch));
  return results;
}

absl::StatusOr<QueryPage> CopyTarget::Scan(const QueryOptions& options) {
  absl::StatusOr<QueryPage> page;
  RETURN_IF_ERROR(Insist([&] { return (page = client_.Scan(table_.name, options)).status(); }));
  return page;
}

}  // namespace ringleader::ctl
