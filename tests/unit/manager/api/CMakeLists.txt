swarm_test(test_wait SOURCES test_wait.c answer.c USES manager_api swarm_http PkgConfig::UV)
swarm_test(test_forward SOURCES test_forward.c answer.c USES manager_api swarm_http swarm_rpc PkgConfig::UV)
swarm_test(test_handover SOURCES test_handover.c answer.c control/fake.c USES sim_model manager_api
    manager_control swarm_http PkgConfig::UV)
swarm_test(test_api_lists SOURCES test_lists.c control/fake.c USES sim_model manager_api
    manager_control swarm_http swarm_rpc PkgConfig::JANSSON PkgConfig::UV)
swarm_test(test_spec_codec SOURCES test_spec_codec.c USES manager_api PkgConfig::JANSSON)
swarm_test(test_api_update SOURCES test_api_update.c answer.c control/fake.c USES sim_model manager_api
    manager_control swarm_http PkgConfig::UV)
swarm_test(test_api_logs SOURCES test_logs.c control/fake.c USES sim_model manager_api manager_control
    swarm_http swarm_rpc PkgConfig::UV)
swarm_test(test_api_events SOURCES test_events.c answer.c control/fake.c USES sim_model manager_api
    manager_control swarm_http PkgConfig::JANSSON PkgConfig::UV)
swarm_test(test_api_task_access SOURCES test_task_access.c answer.c control/fake.c USES sim_model manager_api
    manager_control swarm_http swarm_rpc PkgConfig::JANSSON PkgConfig::UV)
swarm_test(test_stack_revisions SOURCES test_stack_revisions.c USES sim_model manager_api manager_control PkgConfig::JANSSON)
swarm_test_clock(test_stack_revisions)
swarm_test(test_api_node_names SOURCES test_node_names.c USES sim_model manager_api PkgConfig::JANSSON)
swarm_test(test_api_read_only SOURCES test_read_only.c answer.c control/fake.c USES sim_model manager_api
    manager_control swarm_http swarm_rpc swarm_tunnel PkgConfig::JANSSON PkgConfig::UV)
swarm_test(test_api_status SOURCES test_status.c answer.c control/fake.c USES sim_model manager_api
    manager_control swarm_http PkgConfig::JANSSON PkgConfig::UV)
swarm_test(test_api_image_volumes SOURCES test_image_volumes.c USES sim_model manager_api)
swarm_test(test_api_generated_secrets SOURCES test_generated_secrets.c answer.c control/fake.c USES sim_model
    manager_api manager_control swarm_http PkgConfig::UV)
swarm_test(test_stack_judge SOURCES test_stack_judge.c answer.c control/fake.c USES sim_model manager_api
    manager_control swarm_http PkgConfig::JANSSON PkgConfig::UV)
swarm_test_clock(test_stack_judge)
