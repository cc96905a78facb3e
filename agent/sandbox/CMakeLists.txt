add_subdirectory(core)

swarm_library(agent_sandbox
              USES agent_sandbox_core swarm_io swarm_log PkgConfig::UV PkgConfig::SECCOMP
                   PkgConfig::JANSSON Threads::Threads)

# The default profiles as C strings.
