swarm_library(agent_container SUBDIRS compose log monitor spec
              USES swarm_base swarm_conf swarm_log swarm_proto swarm_io swarm_http swarm_crypto swarm_rules swarm_template agent_cdi agent_event agent_sandbox agent_image
    swarm_project agent_volume agent_project agent_net agent_problem PkgConfig::JANSSON PkgConfig::SQLITE PkgConfig::UV)
