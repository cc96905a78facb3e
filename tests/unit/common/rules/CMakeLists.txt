swarm_test(test_rules SOURCES test_rules.c USES swarm_rules)
swarm_test(test_ignore SOURCES test_ignore.c USES swarm_rules test_lib)
swarm_test(test_detach_keys SOURCES test_detach_keys.c USES swarm_rules)
swarm_test(test_image_ref SOURCES test_image_ref.c USES swarm_rules)
