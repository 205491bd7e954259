#include "tests/simulation/cluster/workloads/cluster_pages.h"

namespace ringleader::simulation {

QueryOptions QueryWhere(const std::string& name, const std::string& value,
                        const std::string& index) {
  QueryOptions query{.key_condition = name + " = :key", .index = index};
  query.values.Set(":key", AttributeValue::String(value));
  return query;
}

void CachePage(client::Connection& client, absl::string_view table, const QueryOptions& query,
               int attempts) {
  int hits = 0;
  while (hits < 2 && client.QueryFromMemory(table, query).has_value()) ++hits;
  if (client.memory() == nullptr || hits > 0 || attempts == 0) return;
  client.QueryAsync(
      table, query,
      [&client, name = std::string(table), query, attempts](const absl::StatusOr<QueryPage>& page) {
        if (page.ok()) CachePage(client, name, query, attempts - 1);
      });
}

}  // namespace ringleader::simulation
