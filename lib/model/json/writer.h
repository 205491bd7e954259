// JsonWriter builds one JSON object as text.
//
//   JsonWriter json;
//   json.Array("Names").Text("a").Text("b").End().Integer("Count", 2);
//   std::string body = json.Finish();  // {"Names":["a","b"],"Count":2}
//
// A method that takes a name adds a member to the open object. A method without one adds an element
// to the open array. Thread-compatible.
#ifndef RINGLEADER_MODEL_JSON_WRITER_H_
#define RINGLEADER_MODEL_JSON_WRITER_H_

#include <cstdint>
#include <string>

#include "absl/strings/string_view.h"
#include "model/item.h"

namespace ringleader::model {

class JsonWriter {
 public:
  // Returns a writer that puts a space after each colon and comma, as ringctl does.
  static JsonWriter Spaced();

  JsonWriter& Object(absl::string_view name);
  JsonWriter& Object();
  JsonWriter& Array(absl::string_view name);
  // Closes the innermost object or array.
  JsonWriter& End();

  JsonWriter& Text(absl::string_view name, absl::string_view text);
  JsonWriter& Text(absl::string_view text);
  JsonWriter& Integer(absl::string_view name, int64_t number);
  JsonWriter& Boolean(absl::string_view name, bool flag);
  // Writes a number that is a multiple of 0.5, with one decimal place.
  JsonWriter& Units(absl::string_view name, double units);
  // Writes milliseconds since 1970 as seconds.
  JsonWriter& Time(absl::string_view name, int64_t time_ms);
  JsonWriter& Item(absl::string_view name, const model::Item& item);
  JsonWriter& Item(const model::Item& item);
  // Writes text that is JSON already.
  JsonWriter& Raw(absl::string_view name, absl::string_view json);
  JsonWriter& Raw(absl::string_view json);

  // Closes everything that is open and returns the text. The writer cannot be used afterwards.
  std::string Finish();
  // Finishes, and adds a line break.
  std::string Line() { return Finish() + "\n"; }

  size_t size() const { return text_.size(); }

 private:
  void Separate();
  void Name(absl::string_view name);

  std::string text_ = "{";
  std::string closers_ = "}";  // of the open objects and arrays, outermost first
  bool is_spaced_ = false;
};

}  // namespace ringleader::model

#endif  // RINGLEADER_MODEL_JSON_WRITER_H_
