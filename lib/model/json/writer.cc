#include "model/json/writer.h"

#include <cmath>
#include <utility>

#include "absl/strings/str_cat.h"
#include "model/json.h"

namespace ringleader::model {

JsonWriter JsonWriter::Spaced() {
  JsonWriter json;
  json.is_spaced_ = true;
  return json;
}

void JsonWriter::Separate() {
  if (text_.back() == '{' || text_.back() == '[') return;
  text_.push_back(',');
  if (is_spaced_) text_.push_back(' ');
}

void JsonWriter::Name(absl::string_view name) {
  Separate();
  AppendJsonString(name, &text_);
  text_.push_back(':');
  if (is_spaced_) text_.push_back(' ');
}

JsonWriter& JsonWriter::Object(absl::string_view name) {
  closers_.push_back('}');
  return Raw(name, "{");
}

JsonWriter& JsonWriter::Object() {
  closers_.push_back('}');
  return Raw("{");
}

JsonWriter& JsonWriter::Array(absl::string_view name) {
  closers_.push_back(']');
  return Raw(name, "[");
}

JsonWriter& JsonWriter::End() {
  text_.push_back(closers_.back());
  closers_.pop_back();
  return *this;
}

JsonWriter& JsonWriter::Text(absl::string_view name, absl::string_view text) {
  Name(name);
  AppendJsonString(text, &text_);
  return *this;
}

JsonWriter& JsonWriter::Text(absl::string_view text) {
  Separate();
  AppendJsonString(text, &text_);
  return *this;
}

JsonWriter& JsonWriter::Integer(absl::string_view name, int64_t number) {
  return Raw(name, absl::StrCat(number));
}

JsonWriter& JsonWriter::Boolean(absl::string_view name, bool flag) {
  return Raw(name, flag ? "true" : "false");
}

JsonWriter& JsonWriter::Units(absl::string_view name, double units) {
  const int64_t halves = std::llround(units * 2);
  return Raw(name, absl::StrCat(halves / 2, halves % 2 == 0 ? ".0" : ".5"));
}

JsonWriter& JsonWriter::Time(absl::string_view name, int64_t time_ms) {
  return Raw(name, absl::StrCat(time_ms / 1000, ".", absl::Dec(time_ms % 1000, absl::kZeroPad3)));
}

JsonWriter& JsonWriter::Item(absl::string_view name, const model::Item& item) {
  Name(name);
  AppendJson(item, &text_);
  return *this;
}

JsonWriter& JsonWriter::Item(const model::Item& item) {
  Separate();
  AppendJson(item, &text_);
  return *this;
}

JsonWriter& JsonWriter::Raw(absl::string_view name, absl::string_view json) {
  Name(name);
  text_.append(json.data(), json.size());
  return *this;
}

JsonWriter& JsonWriter::Raw(absl::string_view json) {
  Separate();
  text_.append(json.data(), json.size());
  return *this;
}

std::string JsonWriter::Finish() {
  while (!closers_.empty()) End();
  return std::move(text_);
}

}  // namespace ringleader::model
