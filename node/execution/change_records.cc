#include "node/execution/change_records.h"

#include "common/probes/mutants.h"
#include "model/item_codec.h"
#include "node/storage/stream_records.h"

namespace ringleader {
namespace {

using data::v1::ChangeRecord;

std::string RecordInView(const model::TableSchema& table, model::StreamView view,
                         const model::Item* before, const model::Item* after) {
  ChangeRecord record;
  if (before != nullptr) {
    record.set_kind(after == nullptr ? ChangeRecord::KIND_REMOVE : ChangeRecord::KIND_MODIFY);
  }
  record.set_key(
      model::EncodeItem(table.CopyKey(table.KeyOf(after != nullptr ? *after : *before))));
  const bool has_both = view == model::StreamView::kNewAndOldImages;
  if (before != nullptr && (has_both || view == model::StreamView::kOldImage)) {
    record.set_old_item(model::EncodeItem(*before));
  }
  if (after != nullptr && (has_both || view == model::StreamView::kNewImage)) {
    record.set_new_item(model::EncodeItem(*after));
  }
  return record.SerializeAsString();
}

}  // namespace

void AddChangeRecords(const model::TableSchema& table, const model::Item* before,
                      const model::Item* after, Evaluation* evaluation) {
  if (!table.stream.enabled() && !table.archive.enabled()) return;
  if (before == after) return;
  const bool is_equal = before != nullptr && after != nullptr && *before == *after;
  if (after == nullptr && MUTANT("stream-omits-deletes")) return;
  for (const model::StreamSchema* stream : {&table.stream, &table.archive}) {
    const bool is_archive = stream == &table.archive;
    const bool is_first_image = is_archive && KeepsFirstImages(table);
    if (!stream->enabled() || (is_equal && !is_first_image)) continue;
    evaluation->mutations.push_back(
        {is_first_image ? Mutation::Kind::kFirstImage : Mutation::Kind::kChangeRecord,
         EncodeChangeTarget({stream->id, table.id, is_archive}),
         RecordInView(table, is_first_image ? model::StreamView::kOldImage : stream->view, before,
                      after)});
  }
}

// A serialized message that is appended to another one overrides its fields.
void StampChangeRecords(const ChangeRecord& stamp, Evaluation* evaluation) {
  for (Mutation& mutation : evaluation->mutations) {
    if (mutation.is_record()) stamp.AppendToString(&*mutation.value);
  }
}

}  // namespace ringleader
