#include "jobs/transfer/export_files.h"

#include <algorithm>
#include <map>
#include <utility>
#include <vector>

#include "absl/strings/str_cat.h"
#include "client/protocol/table_description.h"
#include "client/routing/reads/paged_scan.h"
#include "common/base/crc32c.h"
#include "common/base/status.h"
#include "jobs/formats/export_lines.h"
#include "model/expression/condition.h"
#include "model/expression/key_condition.h"
#include "model/expression/projection.h"
#include "model/item_codec.h"

namespace ringleader::backup {
namespace {

using coordinator::v1::Transfer;
using ExportStep = absl::StatusOr<std::optional<ExportFiles::File>>;

constexpr size_t kExportFileBytes = 16 << 20;  // before compression
constexpr size_t kExportPassBytes = 32 << 20;
constexpr size_t kOldImagesAtOnce = 64;

// Files whose items and attributes are chosen by the FilterSpecification of the export.
class SelectedFiles : public ExportFiles {
 public:
  absl::Status Select(const Transfer& transfer) {
    data::v1::Expressions given;
    if (!given.ParseFromString(transfer.expressions()))
      return absl::InvalidArgumentError("malformed expressions");
    ASSIGN_OR_RETURN(model::Item values,
                     given.values().empty() ? model::Item() : model::DecodeItem(given.values()));
    ASSIGN_OR_RETURN(
        placeholders_,
        model::Placeholders::Make({given.names().begin(), given.names().end()}, std::move(values)));
    if (!given.key_condition().empty()) {
      const auto key = client::SchemaOf(transfer.table()).key;
      RETURN_IF_ERROR(
          model::KeyCondition::Parse(given.key_condition(), key, &placeholders_).status());
    }
    for (const std::string& text : {given.key_condition(), given.filter()}) {
      if (text.empty()) continue;
      ASSIGN_OR_RETURN(
          model::Condition condition,
          model::Condition::Parse(text, model::ExpressionKind::kFilter, &placeholders_));
      conditions_.push_back(std::move(condition));
    }
    if (given.projection().empty()) return absl::OkStatus();
    ASSIGN_OR_RETURN(projection_, model::Projection::Parse(given.projection(), &placeholders_));
    return absl::OkStatus();
  }

 protected:
  bool IsSelected(const model::Item& item) const {
    return std::ranges::all_of(conditions_,
                               [&item](const auto& each) { return each.Holds(&item); });
  }
  model::Item Projected(const model::Item& item) const {
    return projection_.has_value() ? projection_->Apply(item) : item;
  }

 private:
  model::Placeholders placeholders_;
  std::vector<model::Condition> conditions_;
  std::optional<model::Projection> projection_;
};

class FullFiles : public SelectedFiles {
 public:
  FullFiles(BlockingRouter& router, uint64_t table, const Transfer& transfer)
      : router_(router),
        table_(table),
        schema_(client::SchemaOf(transfer.table())),
        is_ion_(transfer.format() == "ION") {}

  ExportStep Step() override {
    client::PagedScan scan{table_, scanned_to_};
    ASSIGN_OR_RETURN(data::v1::Response page, router_.Execute(scan.Next()));
    for (const std::string& bytes : scan.Take(std::move(page))) {
      ASSIGN_OR_RETURN(const model::Item item, model::DecodeItem(bytes));
      scanned_to_ = model::EncodeItem(schema_.CopyKey(schema_.KeyOf(item)));
      if (!IsSelected(item)) continue;
      records::AppendItemLine(Projected(item), is_ion_, file_.lines);
      ++file_.items;
      if (file_.lines.size() >= kExportFileBytes) return std::exchange(file_, {});
    }
    scanned_to_ = scan.after;
    if (!scan.is_done) return std::nullopt;
    file_.is_last = true;
    return std::exchange(file_, {});
  }

 private:
  BlockingRouter& router_;
  const uint64_t table_;
  const model::TableSchema schema_;
  const bool is_ion_;
  std::string scanned_to_;
  File file_;
};

// The changes may exceed the memory. A first pass over the backup's files measures them, and each
// further pass collects the keys of one hash bucket.
class IncrementalFiles : public SelectedFiles {
 public:
  IncrementalFiles(const JobContext& context, uint64_t table, v1::Manifest manifest,
                   Transfer transfer)
      : context_(context),
        table_(table),
        manifest_(std::move(manifest)),
        transfer_(std::move(transfer)) {}

  ExportStep Step() override {
    if (next_file_ < manifest_.files_size()) {
      RETURN_IF_ERROR(Collect(manifest_.files(next_file_)));
      ++next_file_;
      return std::nullopt;
    }
    if (!changes_.empty()) {
      RETURN_IF_ERROR(WriteSome());
      if (file_.lines.size() >= kExportFileBytes) return std::exchange(file_, {});
      return std::nullopt;
    }
    next_file_ = 0;
    if (buckets_ == 0) {
      buckets_ = 1 + bytes_ / kExportPassBytes;
    } else if (++bucket_ == buckets_) {
      file_.is_last = true;
      return std::exchange(file_, {});
    }
    return std::nullopt;
  }

 private:
  absl::Status Collect(const v1::Manifest::File& file) {
    if (!file.has_changes() || file.last_us() < transfer_.from_us() ||
        file.first_us() > transfer_.time_us()) {
      return absl::OkStatus();
    }
    ASSIGN_OR_RETURN(const v1::DataFile data, context_.files.ReadData(manifest_, file));
    for (const v1::DataFile::Change& change : data.changes()) {
      const data::v1::ChangeRecord& record = change.record();
      if (record.time_us() < transfer_.from_us() || record.time_us() > transfer_.time_us())
        continue;
      if (buckets_ == 0) {
        bytes_ += sizeof(record) + record.ByteSizeLong();
      } else if (crc32c::Value(record.key()) % buckets_ == bucket_) {
        changes_[record.key()] = record;
      }
    }
    return absl::OkStatus();
  }

  absl::Status AppendChange(const data::v1::ChangeRecord& record, const std::string& old_item) {
    // As in DynamoDB, the filter judges the new image, or the old one of a deleted item.
    const bool is_deleted = record.new_item().empty();
    ASSIGN_OR_RETURN(const model::Item latest,
                     model::DecodeItem(is_deleted ? old_item : record.new_item()));
    if (!IsSelected(latest)) return absl::OkStatus();
    records::ExportedChange change{.time_us = record.time_us()};
    ASSIGN_OR_RETURN(change.keys, model::DecodeItem(record.key()));
    if (transfer_.old_images() && !old_item.empty()) {
      ASSIGN_OR_RETURN(const model::Item old_image, model::DecodeItem(old_item));
      change.old_image = Projected(old_image);
    }
    if (!is_deleted) change.new_image = Projected(latest);
    records::AppendChangeLine(change, transfer_.format() == "ION", file_.lines);
    ++file_.items;
    return absl::OkStatus();
  }

  // An item that was created and deleted within the period has no line.
  absl::Status WriteSome() {
    std::vector<data::v1::Request> gets;
    for (auto each = changes_.begin(); each != changes_.end() && gets.size() < kOldImagesAtOnce;
         ++each) {
      gets.emplace_back().set_table_id(table_);
      gets.back().mutable_get()->set_key(each->first);
    }
    ASSIGN_OR_RETURN(const auto found, context_.router.ExecuteAll(std::move(gets)));
    for (const data::v1::Response& old : found) {
      if (old.error() != data::v1::ERROR_NONE) return absl::UnavailableError(old.message());
    }
    for (const data::v1::Response& old : found) {
      const data::v1::ChangeRecord& record = changes_.begin()->second;
      if (!old.item().empty() || !record.new_item().empty())
        RETURN_IF_ERROR(AppendChange(record, old.item()));
      changes_.erase(changes_.begin());
    }
    return absl::OkStatus();
  }

  const JobContext& context_;
  const uint64_t table_;
  const v1::Manifest manifest_;
  const Transfer transfer_;
  int next_file_ = 0;
  uint64_t bytes_ = 0;
  uint64_t buckets_ = 0;  // 0 during the first pass
  uint64_t bucket_ = 0;
  std::map<std::string, data::v1::ChangeRecord> changes_;
  File file_;
};

}  // namespace

absl::StatusOr<std::unique_ptr<ExportFiles>> FullExportFiles(BlockingRouter& router, uint64_t table,
                                                             const Transfer& transfer) {
  auto files = std::make_unique<FullFiles>(router, table, transfer);
  RETURN_IF_ERROR(files->Select(transfer));
  return files;
}

absl::StatusOr<std::unique_ptr<ExportFiles>> IncrementalExportFiles(const JobContext& context,
                                                                    uint64_t table,
                                                                    v1::Manifest manifest,
                                                                    const Transfer& transfer) {
  auto files = std::make_unique<IncrementalFiles>(context, table, std::move(manifest), transfer);
  RETURN_IF_ERROR(files->Select(transfer));
  return files;
}

}  // namespace ringleader::backup
