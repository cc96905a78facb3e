# The only folder that includes <sodium.h> and, apart from agent/https/htpasswd and base64.c, <nettle/..>.
swarm_library(swarm_crypto NODE_ONLY aead.c aead_ipsecmb.c aead_nettle.c keyed_hash.c
              USES swarm_io swarm_log swarm_base swarm_proto PkgConfig::SODIUM PkgConfig::NETTLE)
if(TARGET IPSec::MB)
    target_compile_definitions(swarm_crypto PRIVATE SWARM_HAVE_IPSEC_MB)
    target_link_libraries(swarm_crypto PRIVATE IPSec::MB)
endif()
