// Tables for people, JSON for programs, from the same rows. Pure.
#ifndef RINGLEADER_CTL_FRAME_OUTPUT_H_
#define RINGLEADER_CTL_FRAME_OUTPUT_H_

#include <cstdint>
#include <string>
#include <vector>

#include "absl/strings/string_view.h"
#include "google/protobuf/message.h"

namespace ringleader::ctl {

// Columns as wide as their widest cell, two spaces apart, a header line in capitals.
class Table {
 public:
  explicit Table(std::vector<std::string> columns)
      : columns_(columns), headings_(std::move(columns)) {}
  // As many cells as columns.
  void Add(std::vector<std::string> cells);
  // Makes Text() show `heading` above `column`. Json() keeps the column's name as its key.
  void SetHeading(absl::string_view column, absl::string_view heading);
  // Removes the column if all of its cells are empty.
  void DropIfEmpty(absl::string_view column);
  std::string Text() const;
  // An array of objects; every value is a string.
  std::string Json() const;

 private:
  std::vector<std::string> columns_;
  std::vector<std::string> headings_;
  std::vector<std::vector<std::string>> rows_;
};

// A message in Protocol Buffers' JSON form, on one line.
std::string MessageJson(const google::protobuf::Message& message);

// Returns {"error": kind, "message": message} on one line.
std::string ErrorJson(absl::string_view kind, absl::string_view message);

// Returns a time such as 2026-01-31T12:00:00.000Z.
std::string MillisecondTimeText(int64_t time_us);

void Print(absl::string_view text);

}  // namespace ringleader::ctl

#endif  // RINGLEADER_CTL_FRAME_OUTPUT_H_
