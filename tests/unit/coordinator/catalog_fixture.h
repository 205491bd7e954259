// Metadata with two partitions, and builders of table commands, for the tests of the catalog.
#ifndef RINGLEADER_TESTS_UNIT_COORDINATOR_CATALOG_FIXTURE_H_
#define RINGLEADER_TESTS_UNIT_COORDINATOR_CATALOG_FIXTURE_H_

#include <gtest/gtest.h>

#include <string>

#include "coordinator/metadata/metadata.h"

namespace ringleader::coordinator {

inline v1::Index GlobalIndexOn(const std::string& name, const std::string& attribute) {
  v1::Index index;
  index.set_name(name);
  index.set_global(true);
  index.add_partition_key()->set_name(attribute);
  return index;
}

// Has one table, "orders", with the key (customer, order).
class CatalogFixture : public ::testing::Test {
 protected:
  void FormAt(uint32_t cluster_version) {
    v1::Command command;
    v1::FormationPlan& plan = *command.mutable_found_cluster();
    plan.set_formation(7);
    plan.add_incarnations(1);
    plan.set_partitions(2);
    plan.set_replicas(1);
    plan.set_cluster_version(cluster_version);
    ASSERT_TRUE(metadata_.Apply(command).ok());
    command.mutable_register_node()->set_incarnation(1);
    command.mutable_register_node()->set_address("node");
    *command.mutable_register_node()->mutable_versions() = VersionsMessage({.oldest = 1});
    ASSERT_TRUE(metadata_.Apply(command).ok());
    command.mutable_form_partitions()->add_partitions()->add_nodes(1);
    command.mutable_form_partitions()->add_partitions()->add_nodes(1);
    ASSERT_TRUE(metadata_.Apply(command).ok());
  }

  static v1::AddTable Orders() {
    v1::AddTable table;
    table.set_name("orders");
    table.mutable_schema()->mutable_partition_key()->set_name("customer");
    table.mutable_schema()->mutable_sort_key()->set_name("order");
    return table;
  }

  CommandOutcome Create(const v1::AddTable& added) {
    v1::Command command;
    *command.mutable_create_table() = added;
    return metadata_.Apply(command);
  }

  void CreateActive(const v1::AddTable& added = Orders()) {
    v1::Command command;
    command.mutable_table_active()->set_table(Create(added).id);
    command.mutable_table_active()->set_schema_version(1);
    ASSERT_TRUE(metadata_.Apply(command).ok());
  }

  CommandOutcome Update(const v1::UpdateTableRequest& request) {
    v1::Command command;
    *command.mutable_update_table() = request;
    command.mutable_update_table()->set_name("orders");
    return metadata_.Apply(command);
  }

  CommandOutcome AddIndex(const v1::Index& index) {
    v1::UpdateTableRequest request;
    *request.add_create_indexes() = index;
    return Update(request);
  }

  CommandOutcome DropIndex(const std::string& name) {
    v1::UpdateTableRequest request;
    request.add_delete_indexes(name);
    return Update(request);
  }

  CommandOutcome Delete() {
    v1::Command command;
    command.set_delete_table("orders");
    return metadata_.Apply(command);
  }

  const v1::Table& table() const { return metadata_.FindTable("orders")->table(); }

  Metadata metadata_;
};

}  // namespace ringleader::coordinator

#endif  // RINGLEADER_TESTS_UNIT_COORDINATOR_CATALOG_FIXTURE_H_
