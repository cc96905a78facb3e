# One folder implements compat.h for each version of libraft.
if(RAFT_VERSION MATCHES "^0\\.15\\.")
    set(libraft libraft_0_15)
elseif(RAFT_VERSION MATCHES "^0\\.22\\.")
    set(libraft libraft_0_22)
else()
    message(FATAL_ERROR "libraft ${RAFT_VERSION} is not supported: install 0.15 or 0.22")
endif()
swarm_library(manager_consensus SUBDIRS ${libraft}
              USES swarm_rpc swarm_io swarm_base swarm_log swarm_proto PkgConfig::UV PkgConfig::RAFT)
