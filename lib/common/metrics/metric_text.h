// Reads values from the text of a /metrics page, for the reports behind the console's charts.
#ifndef RINGLEADER_COMMON_METRICS_METRIC_TEXT_H_
#define RINGLEADER_COMMON_METRICS_METRIC_TEXT_H_

#include <vector>

#include "absl/functional/function_ref.h"
#include "absl/strings/numbers.h"
#include "absl/strings/str_split.h"

namespace ringleader {

// Returns `count` sums of the values of the selected lines, which are added to the sums in turn. A
// histogram has one line for each bucket, so a count of its buckets adds histograms up.
inline std::vector<double> SumSeries(absl::string_view metrics, size_t count,
                                     absl::FunctionRef<bool(absl::string_view line)> selects) {
  std::vector<double> sums(count);
  size_t selected = 0;
  for (const absl::string_view line : absl::StrSplit(metrics, '\n')) {
    double value = 0;
    if (selects(line) && absl::SimpleAtod(line.substr(line.rfind(' ') + 1), &value))
      sums[selected++ % count] += value;
  }
  return sums;
}

}  // namespace ringleader

#endif  // RINGLEADER_COMMON_METRICS_METRIC_TEXT_H_
