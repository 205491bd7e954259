#include "ctl/copy/table_copy.h"

#include <algorithm>
#include <cmath>
#include <filesystem>

#include "absl/strings/str_cat.h"
#include "common/base/status.h"
#include "ctl/copy/denials.h"
#include "ctl/copy/verify.h"
#include "ctl/frame/item_text.h"
#include "ctl/transfer/import_files.h"

namespace ringleader::ctl {
namespace {

constexpr Duration kScanTurn = std::chrono::seconds(5);
constexpr Duration kCheckTargetEvery = std::chrono::seconds(5);
constexpr uint32_t kShardSettleSecondsMax = 10;

std::string IdentityOfSource(absl::string_view described) {
  return absl::StrCat(JsonTextAt(described, "TableArn"), " ",
                      JsonAt(described, "CreationDateTime"));
}

Item AnyKeyOf(const KeySchema& schema) {
  Item key;
  for (const model::KeyAttribute& part :
       {schema.partition, schema.sort.value_or(schema.partition)}) {
    key.Set(part.name, part.type == model::AttributeType::kNumber
                           ? AttributeValue::Number(model::Decimal())
                       : part.type == model::AttributeType::kBinary ? AttributeValue::Binary("0")
                                                                    : AttributeValue::String("0"));
  }
  return key;
}

}  // namespace

void TableCopy::Warn(absl::string_view text) const {
  report_("warning", absl::StrCat("warning: ", text));
}

absl::Status TableCopy::CheckFetching() {
  absl::Status fetched = source_.Fetch({AnyKeyOf(plan_.key)}).status();
  const bool has_images = plan_.options.stream == StreamView::kNewImage ||
                          plan_.options.stream == StreamView::kNewAndOldImages;
  if (fetched.ok() || !has_images) return fetched;
  may_fetch_ = false;
  Warn(absl::StrCat("items may pass through older versions until the copy has caught up, because ",
                    fetched.message()));
  return absl::OkStatus();
}

absl::Status TableCopy::CheckStream() {
  if (JsonAt(JsonAt(described_, "StreamSpecification"), "StreamEnabled") != "true") {
    return MakeError(
        ErrorKind::kValidation,
        absl::StrCat(
            "--follow needs a stream at the source: `aws dynamodb update-table --table-name ",
            source_.table(),
            " --stream-specification StreamEnabled=true,StreamViewType=NEW_IMAGE`"));
  }
  stream_arn_ = JsonTextAt(described_, "LatestStreamArn");
  ASSIGN_OR_RETURN(const ShardList list, ListShards(source_, stream_arn_));
  if (export_ != nullptr && export_->time() < list.created_at) {
    return MakeError(ErrorKind::kValidation,
                     "the export is older than the source's stream, so the changes between them "
                     "are lost; export the table again");
  }
  for (const auto& [id, shard] : list.shards) {
    if (shard.is_closed) continue;
    const absl::Status read = ShardReader(source_, stream_arn_, id, {}).Probe();
    if (read.ok()) break;
    if (!IsRefusal(read, "ResourceNotFoundException")) return read;
  }
  return CheckFetching();
}

absl::Status TableCopy::CheckSource() {
  ASSIGN_OR_RETURN(const std::string description, source_.CallTable("DescribeTable"));
  described_ = std::string(JsonAt(description, "Table"));
  ASSIGN_OR_RETURN(plan_, PlanOfDescribed(described_));
  if (!arguments_.drops_denials && !arguments_.only_verifies())
    RETURN_IF_ERROR(CheckHasNoDenials(source_, described_));
  if (!arguments_.exported.location.empty()) {
    ASSIGN_OR_RETURN(export_, ExportLoad::Open(arguments_.exported, arguments_.from, described_));
    RETURN_IF_ERROR(export_->CheckUnfiltered(source_, arguments_.verifies));
  }
  if (arguments_.follows) RETURN_IF_ERROR(CheckStream());
  if (export_ != nullptr && !arguments_.verifies) return absl::OkStatus();
  return source_.CallTable("Scan", R"("Limit":1,"Segment":0,"TotalSegments":1)").status();
}

// No address tells whether the endpoint is this cluster's. Without the right to describe the
// target, a copy can only create it.
absl::Status TableCopy::CheckIsNotSource(client::Connection& connection) const {
  const absl::StatusOr<TableDescription> own = connection.DescribeTable(name_);
  if (KindOf(own.status()) == ErrorKind::kTableNotFound ||
      KindOf(own.status()) == ErrorKind::kPermissionDenied)
    return absl::OkStatus();
  RETURN_IF_ERROR(own.status());
  if (name_ != source_.table() ||
      std::llround(JsonNumberAt(described_, "CreationDateTime") * 1000) != own->created_ms)
    return absl::OkStatus();
  return MakeError(
      ErrorKind::kValidation,
      absl::StrCat(
          "the source is the target: table ", name_,
          " at --from was created in the same millisecond as the one here. Select the "
          "target's cluster with --coordinators, or name another table. If this cluster is "
          "a clone of the source, delete its table first"));
}

// Returns true if the target has items. The caller may lack the right to read it, so an error is
// ignored.
bool TableCopy::FindEarlierItems(client::Connection& connection) {
  QueryOptions options{.limit = 1};
  do {
    const absl::StatusOr<QueryPage> page = connection.Scan(name_, options);
    if (!page.ok()) return false;
    if (!page->items.empty()) {
      Warn(absl::StrCat("table ", name_,
                        " already has items. Those that the source lacks are "
                        "kept; --verify counts them"));
      return true;
    }
    options.start_key = page->last_key;
  } while (!options.start_key.empty());
  progress_->set_was_empty(true);
  return false;
}

absl::Status TableCopy::OpenProgress() {
  std::filesystem::path path = arguments_.state;
  std::error_code ignored;
  if (arguments_.copies_all && !path.empty()) std::filesystem::create_directories(path, ignored);
  if (path.empty() ? arguments_.follows : arguments_.copies_all) path /= name_ + kCopyStateSuffix;
  const auto began_at = static_cast<int64_t>(export_ != nullptr ? export_->time() : source_.Now());
  progress_.emplace(
      path.empty() ? "" : std::filesystem::absolute(path, ignored).string(),
      absl::StrCat(IdentityOfSource(described_), " ", stream_arn_,
                   export_ != nullptr ? absl::StrCat(" export ", began_at) : ""),
      absl::StrCat(target_->table().id, " ", target_->table().created_ms),
      export_ != nullptr ? std::max<size_t>(export_->files(), 1) : arguments_.segments, began_at);
  RETURN_IF_ERROR(progress_->Resume());
  return arguments_.follows ? CheckStreamBacklog(source_, complete_at()) : absl::OkStatus();
}

absl::Status TableCopy::Begin(client::Connection& connection) {
  const absl::StatusOr<TableDescription> table =
      arguments_.only_verifies() ? connection.DescribeTable(name_)
                                 : CreateLikeSource(source_, described_, connection, name_,
                                                    std::bind_front(&TableCopy::Warn, this));
  if (arguments_.only_verifies() && KindOf(table.status()) == ErrorKind::kTableNotFound) {
    return MakeError(ErrorKind::kTableNotFound,
                     absl::StrCat("this cluster has no table ", name_,
                                  " to compare; copy it first, without --verify"));
  }
  RETURN_IF_ERROR(NamingTable(table.status(), name_));
  target_.emplace(connection, *table, arguments_.parallel);
  if (arguments_.only_verifies()) return absl::OkStatus();
  RETURN_IF_ERROR(OpenProgress());
  const bool is_first_copy = !progress_->is_resumed() && !FindEarlierItems(connection);
  indexes_.emplace(plan_.options.indexes, *target_, *progress_);
  target_->OnRefusal(std::bind_front(&IndexRepair::Admit, &*indexes_));
  if (arguments_.follows) {
    changes_.emplace(source_, *target_, progress_->began_at(), may_fetch_);
    // A scan cannot see that the source has deleted an item since an earlier copy.
    if (!progress_->was_empty()) changes_->CheckOldDeletions();
    const uint32_t idle_s = arguments_.idle_seconds;
    follower_.emplace(
        source_, stream_arn_, *changes_, *progress_, workers_,
        idle_s == 0 ? kShardSettleSecondsMax : std::min(idle_s, kShardSettleSecondsMax));
    if (is_first_copy && export_ == nullptr) RETURN_IF_ERROR(follower_->SkipToLatest());
    if (export_ == nullptr || is_loaded()) changes_->NoteRead();
  }
  return progress_->Save();
}

bool TableCopy::is_loaded() const {
  return std::ranges::all_of(progress_->segments(), &CopyPosition::is_done);
}

absl::Status TableCopy::Load() {
  if (export_ != nullptr) return export_->Run(*target_, *progress_, workers_);
  const auto take = [this](size_t segment, std::vector<Item> items, CopyPosition next) {
    std::vector<BatchEntry> entries;
    entries.reserve(items.size());
    for (Item& item : items) entries.push_back({.item = std::move(item)});
    RETURN_IF_ERROR(target_->Write(std::move(entries)));
    progress_->SetSegment(segment, std::move(next));
    return progress_->Save(std::chrono::seconds(1));
  };
  RETURN_IF_ERROR(scan_.Run(progress_->segments(), take, kScanTurn));
  if (changes_.has_value()) changes_->NoteRead();
  RETURN_IF_ERROR(target_->Describe().status());
  return progress_->Save();
}

absl::StatusOr<StreamFollower::Round> TableCopy::Follow(bool confirms) {
  if (WaiterElapsed(target_checked_, SystemClock().Now()) >= kCheckTargetEvery) {
    RETURN_IF_ERROR(target_->Describe().status());
    target_checked_ = SystemClock().Now();
  }
  if (is_loaded()) RETURN_IF_ERROR(indexes_->Rebuild());
  return follower_->Advance(confirms);
}

absl::StatusOr<std::string> TableCopy::Compare(bool lists_differences) {
  return VerifyCopy(scan_, arguments_.segments, *target_, workers_, [&](absl::string_view text) {
    if (lists_differences) report_("difference", text);
  });
}

absl::StatusOr<std::string> TableCopy::Finish() {
  RETURN_IF_ERROR(indexes_->Rebuild());
  RETURN_IF_ERROR(indexes_->AwaitBackfills());
  ASSIGN_OR_RETURN(const std::string description, source_.CallTable("DescribeTable"));
  if (IdentityOfSource(JsonAt(description, "Table")) != IdentityOfSource(described_))
    return MakeError(ErrorKind::kTableNotFound, "the source table was replaced during the copy");
  RETURN_IF_ERROR(arguments_.follows ? progress_->Save() : progress_->Remove());
  indexes_.reset();
  return absl::StrCat(
      target_->written(), " items written, 0 broken lines, 0 failed writes",
      target_->deleted() > 0 ? absl::StrCat(", ", target_->deleted(), " items deleted") : "");
}

// Without a state file, no later run would know of a dropped index.
void TableCopy::Suspend() {
  if (!indexes_.has_value()) return;
  const absl::Status kept = progress_->path().empty() ? indexes_->Rebuild() : progress_->Save();
  if (!kept.ok()) Warn(kept.message());
}

}  // namespace ringleader::ctl
