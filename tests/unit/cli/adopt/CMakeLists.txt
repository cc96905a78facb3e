swarm_test(test_cli_adopt_translate SOURCES test_translate.c USES cli_adopt)
