swarm_library(agent_worker SUBDIRS files listen
    USES swarm_base swarm_log swarm_proto swarm_io swarm_rpc swarm_crypto swarm_rules swarm_template agent_task
    swarm_conf agent_container agent_image agent_volume agent_project agent_proxy agent_cdi agent_sandbox agent_problem PkgConfig::SQLITE PkgConfig::UV)
