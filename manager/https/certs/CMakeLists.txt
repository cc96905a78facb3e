swarm_library(manager_certs SUBDIRS policy USES swarm_base swarm_rules swarm_json swarm_proto manager_view PkgConfig::JANSSON)
