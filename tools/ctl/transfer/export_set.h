// Reads the manifests of DynamoDB's exports of one table, and puts their data files in order.
#ifndef RINGLEADER_CTL_TRANSFER_EXPORT_SET_H_
#define RINGLEADER_CTL_TRANSFER_EXPORT_SET_H_

#include <cstdint>
#include <optional>
#include <string>
#include <vector>

#include "absl/time/time.h"
#include "common/object_store/object_store.h"
#include "jobs/formats/compression.h"

namespace ringleader::ctl {

// A file of items, with the facts that a manifest states about it.
struct DataFile {
  std::string path;
  std::string md5 = {};  // in Base64; empty: not known
  std::optional<uint64_t> items = {};
  size_t stage = 0;  // the files of one stage have distinct keys, so their order does not matter
  bool is_page = false;  // of a scan, so it may have no items
  bool has_next_page = false;

  // Returns `input`, which ends with DATA_LOSS if its checksum differs.
  records::ReadBytes Checked(records::ReadBytes input) const;
  // Returns DATA_LOSS if the manifest states another number of records.
  absl::Status CheckCount(uint64_t count) const;
};

struct ExportSet {
  std::vector<DataFile> files;
  std::string table_arn;
  std::vector<std::string> export_arns;   // of the exports that the files belong to
  bool is_complete = false;               // it begins with a full export, and shows no filter
  absl::Time end = absl::InfinitePast();  // the moment of the table that the files add up to
};

// `names` are the sorted names of all objects of `store`, and `root` is put before them in the
// result and in errors. Returns nothing if no object is a manifest. Returns an error for a missing
// file, a gap or an overlap of periods, two full exports, or exports of different tables.
absl::StatusOr<std::optional<ExportSet>> ReadExportSet(ObjectStore& store, const std::string& root,
                                                       const std::vector<std::string>& names);

}  // namespace ringleader::ctl

#endif  // RINGLEADER_CTL_TRANSFER_EXPORT_SET_H_
