#include "jobs/snapshot/page_merger.h"

#include <map>
#include <utility>

#include "client/protocol/table_description.h"
#include "common/base/status.h"
#include "common/probes/mutants.h"
#include "model/codec/key_codec.h"
#include "model/item_codec.h"

namespace ringleader::snapshot {

absl::StatusOr<std::string> PositionOf(const model::TableSchema& schema, absl::string_view item) {
  ASSIGN_OR_RETURN(const model::Item decoded, model::DecodeItem(item));
  model::Item key;
  for (const model::Attribute& attribute : decoded) {
    if (schema.key.Contains(attribute.name)) key.Set(attribute.name, attribute.value);
  }
  ASSIGN_OR_RETURN(const model::KeyView view, schema.ValidateKey(key));
  return model::EncodeItemKey(schema.id, view);
}

PageMerger::PageMerger(const coordinator::v1::Table& table, size_t undo_bytes_max)
    : schema_(client::SchemaOf(table)), undone_(undo_bytes_max) {}

absl::Status PageMerger::Take(coordinator::v1::SnapshotPage page,
                              absl::FunctionRef<absl::Status(std::string)> visit) {
  for (std::string& item : *page.mutable_items()) scanned_.push_back(std::move(item));
  for (coordinator::v1::SnapshotPage::Change& change : *page.mutable_changes()) {
    if (MUTANT("export-keeps-changes")) continue;
    RETURN_IF_ERROR(undone_.Add(
        {std::move(*change.mutable_position()), std::move(*change.mutable_old_item())}));
  }
  if (page.settled_through().empty()) return absl::OkStatus();
  std::vector<std::string> scanned = std::exchange(scanned_, {});
  ASSIGN_OR_RETURN(std::optional<UndoQueue::Undo> undo, undone_.Pop(page.settled_through()));
  // The positions of the items are needed only if some of them have changed.
  std::map<std::string, size_t> places;
  for (size_t i = 0; undo.has_value() && i < scanned.size(); ++i) {
    ASSIGN_OR_RETURN(std::string position, PositionOf(schema_, scanned[i]));
    places.emplace_hint(places.end(), std::move(position), i);
  }
  while (undo.has_value()) {
    if (const auto place = places.find(undo->position); place != places.end()) {
      scanned[place->second] = std::move(undo->item);
    } else if (!undo->item.empty()) {
      RETURN_IF_ERROR(visit(std::move(undo->item)));
    }
    ASSIGN_OR_RETURN(undo, undone_.Pop(page.settled_through()));
  }
  for (std::string& item : scanned) {
    if (!item.empty()) RETURN_IF_ERROR(visit(std::move(item)));
  }
  return absl::OkStatus();
}

}  // namespace ringleader::snapshot
