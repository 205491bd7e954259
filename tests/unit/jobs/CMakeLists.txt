ringleader_test(unit_backup SOURCES backup_catalog_test.cc backup_files_test.cc restorable_times_test.cc
  undo_queue_test.cc writer_token_test.cc
  DEPS ringleader::backup ringleader::simulated_file_system)
ringleader_test(unit_triggers SOURCES triggers_test.cc DEPS ringleader::triggers)
ringleader_test(unit_regions SOURCES backdated_test.cc link_test.cc replica_plan_test.cc DEPS ringleader::regions)
ringleader_test(unit_job_rules SOURCES completeness_test.cc DEPS ringleader::coordinator)
