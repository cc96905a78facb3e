# Pure: no libuv, sockets, clock or files.
swarm_library(agent_proxy_model USES swarm_base swarm_rules swarm_metrics swarm_crypto swarm_proto)
swarm_embed(agent_proxy_model proxy_config_text agent/https/proxy/model/haproxy.cfg)
swarm_embed(agent_proxy_model proxy_actions_text agent/https/proxy/model/actions.lua)
