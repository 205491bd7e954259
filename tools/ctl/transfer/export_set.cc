#include "ctl/transfer/export_set.h"

#include <algorithm>
#include <filesystem>
#include <memory>
#include <tuple>
#include <utility>

#include "absl/strings/escaping.h"
#include "absl/strings/numbers.h"
#include "absl/strings/str_cat.h"
#include "absl/strings/str_split.h"
#include "common/base/status.h"
#include "common/crypto/md5.h"
#include "model/json.h"
#include "ringleader/error.h"

namespace ringleader::ctl {
namespace {

constexpr uint64_t kExportManifestBytesMax = 64 << 20;
constexpr const char* kFilesManifest = "manifest-files.json";

struct OneExport {
  std::string folder;  // empty, or with a final slash
  model::Item summary = {};
  absl::Time from = absl::InfinitePast();  // of an incremental export
  absl::Time to = absl::InfinitePast();
};

std::string ManifestText(const model::Item& manifest, absl::string_view name) {
  const model::AttributeValue* const value = manifest.Find(name);
  if (value != nullptr && value->is_number()) return value->number().ToString();
  return value != nullptr && value->is_string() ? value->string() : "";
}

std::optional<uint64_t> ManifestItems(const model::Item& manifest) {
  uint64_t count = 0;
  return absl::SimpleAtoi(ManifestText(manifest, "itemCount"), &count) ? std::optional(count)
                                                                       : std::nullopt;
}

std::string PeriodText(absl::Time from, absl::Time to) {
  const auto text = [](absl::Time time) {
    return absl::FormatTime("%Y-%m-%dT%H:%M:%E*SZ", time, absl::UTCTimeZone());
  };
  return absl::StrCat("from ", text(from), " to ", text(to));
}

class ExportSetReader {
 public:
  ExportSetReader(ObjectStore& store, const std::string& root,
                  const std::vector<std::string>& names)
      : store_(store), root_(root), names_(names) {}

  absl::StatusOr<std::optional<ExportSet>> Read() {
    std::vector<OneExport> exports;
    for (const std::string& name : names_) {
      const std::string folder = name.substr(0, name.rfind('/') + 1);
      if (name == folder + "manifest-summary.json" && !Has(folder + kFilesManifest))
        return Refusal(folder, "the export lacks manifest-files.json");
      if (name != folder + kFilesManifest) continue;
      ASSIGN_OR_RETURN(exports.emplace_back(), ReadSummary(folder));
    }
    if (exports.empty()) return std::nullopt;
    // Of two that begin together, the longer comes first and makes the other unnecessary.
    std::ranges::sort(exports, [](const OneExport& one, const OneExport& other) {
      return std::tie(one.from, other.to) < std::tie(other.from, one.to);
    });
    const OneExport& first = exports.front();
    set_.table_arn = ManifestText(first.summary, "tableArn");
    set_.is_complete =
        first.summary.Find("exportTime") != nullptr && first.from == absl::InfinitePast();
    RETURN_IF_ERROR(AddFiles(first, 0));
    for (size_t stage = 1; stage < exports.size(); ++stage) {
      RETURN_IF_ERROR(CheckSuccessor(first, exports[stage]));
      if (exports[stage].to > set_.end) RETURN_IF_ERROR(AddFiles(exports[stage], stage));
    }
    return std::move(set_);
  }

 private:
  bool Has(const std::string& name) const { return std::ranges::binary_search(names_, name); }

  absl::Status Refusal(const std::string& name, absl::string_view why,
                       ErrorKind kind = ErrorKind::kValidation) const {
    return MakeError(kind, absl::StrCat("can't read ", root_, name, ": ", why));
  }

  absl::StatusOr<std::string> Get(const std::string& name) {
    absl::StatusOr<std::string> text = store_.Get(name, kExportManifestBytesMax);
    if (text.ok()) return text;
    return MakeError(ErrorKind::kUnavailable, text.status().message());
  }

  absl::StatusOr<OneExport> ReadSummary(const std::string& folder) {
    OneExport one{folder};
    const std::string name = folder + "manifest-summary.json";
    if (!Has(name)) return one;
    ASSIGN_OR_RETURN(const std::string json, Get(name));
    const absl::StatusOr<model::Item> summary = model::ItemFromPlainJson(json);
    if (!summary.ok()) return Refusal(name, summary.status().message());
    one.summary = *summary;
    for (const auto& [member, time] :
         {std::pair("exportTime", &one.to), std::pair("exportFromTime", &one.from),
          std::pair("exportToTime", &one.to)}) {
      const std::string text = ManifestText(one.summary, member);
      if (!text.empty() && !absl::ParseTime(absl::RFC3339_full, text, time, nullptr))
        return Refusal(name, absl::StrCat(member, " is not a time"));
    }
    return one;
  }

  absl::Status CheckSuccessor(const OneExport& first, const OneExport& next) {
    const auto beside = [&](absl::string_view what) {
      return Refusal(next.folder, absl::StrCat("it and ", root_, first.folder, " ", what,
                                               "; name the folder of one export"));
    };
    // Ringleader's manifests before cluster version 9 may lack the id.
    const std::string id = ManifestText(first.summary, "tableId");
    const std::string next_id = ManifestText(next.summary, "tableId");
    if (ManifestText(next.summary, "tableArn") != set_.table_arn ||
        (!id.empty() && !next_id.empty() && id != next_id))
      return beside("are exports of different tables");
    if (first.to == absl::InfinitePast() || next.to == absl::InfinitePast())
      return beside("cannot be ordered without the times in manifest-summary.json");
    if (next.from == absl::InfinitePast()) return beside("are both full exports");
    if (next.from > set_.end)
      return Refusal(next.folder,
                     absl::StrCat("no export holds the changes ", PeriodText(set_.end, next.from),
                                  "; export that period too"));
    // An incremental export omits an item that was created and deleted within its period.
    if (next.from < set_.end && next.to > set_.end) {
      return Refusal(next.folder,
                     absl::StrCat("two exports cover the time ", PeriodText(next.from, set_.end),
                                  ", so a deleted item could remain; export the changes again from "
                                  "the end of that time"));
    }
    return absl::OkStatus();
  }

  // An incremental export of AWS has its data beside its folder, not in it.
  absl::StatusOr<std::string> Locate(const std::string& folder, const std::string& key) const {
    const std::string file = "data/" + key.substr(key.rfind('/') + 1);
    const std::string beside = std::filesystem::path(folder + "../" + file).lexically_normal();
    if (Has(folder + file)) return root_ + folder + file;
    std::error_code ignored;
    if (Has(beside) || (folder.empty() && std::filesystem::exists(root_ + beside, ignored)))
      return root_ + beside;
    return Refusal(folder + file, "the export's manifest lists it, but it is missing",
                   ErrorKind::kNotFound);
  }

  absl::Status AddFiles(const OneExport& one, size_t stage) {
    const std::string name = one.folder + kFilesManifest;
    ASSIGN_OR_RETURN(const std::string lines, Get(name));
    std::optional<uint64_t> expected = ManifestItems(one.summary);
    uint64_t items = 0;
    for (const absl::string_view line : absl::StrSplit(lines, '\n', absl::SkipWhitespace())) {
      const model::Item entry = model::ItemFromPlainJson(line).value_or(model::Item());
      const std::string key = ManifestText(entry, "dataFileS3Key");
      if (key.empty()) return Refusal(name, "a line names no data file", ErrorKind::kNotFound);
      ASSIGN_OR_RETURN(const std::string path, Locate(one.folder, key));
      set_.files.push_back({path, ManifestText(entry, "md5Checksum"), ManifestItems(entry), stage});
      items += set_.files.back().items.value_or(0);
      if (!set_.files.back().items.has_value()) expected.reset();
    }
    set_.end = one.to;
    set_.export_arns.push_back(ManifestText(one.summary, "exportArn"));
    if (one.summary.Find("filtered") != nullptr) set_.is_complete = false;
    if (expected.value_or(items) == items) return absl::OkStatus();
    return Refusal(name, absl::StrCat("it lists ", items, " items, but the summary's itemCount is ",
                                      *expected));
  }

  ObjectStore& store_;
  const std::string& root_;
  const std::vector<std::string>& names_;
  ExportSet set_;
};

}  // namespace

records::ReadBytes DataFile::Checked(records::ReadBytes input) const {
  if (md5.empty()) return input;
  return [read = std::move(input), expected = md5,
          digest = std::make_shared<crypto::Md5Stream>()]() mutable -> absl::StatusOr<std::string> {
    ASSIGN_OR_RETURN(std::string bytes, read());
    if (digest == nullptr) return bytes;
    digest->Add(bytes);
    if (!bytes.empty() || absl::Base64Escape(std::exchange(digest, nullptr)->Finish()) == expected)
      return bytes;
    return absl::DataLossError("it differs from the md5Checksum of the export's manifest");
  };
}

absl::Status DataFile::CheckCount(uint64_t count) const {
  if (items.value_or(count) == count) return absl::OkStatus();
  return absl::DataLossError(absl::StrCat(
      "it has ", count, " records, but the itemCount of the export's manifest is ", *items));
}

absl::StatusOr<std::optional<ExportSet>> ReadExportSet(ObjectStore& store, const std::string& root,
                                                       const std::vector<std::string>& names) {
  return ExportSetReader(store, root, names).Read();
}

}  // namespace ringleader::ctl
