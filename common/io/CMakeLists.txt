swarm_library(swarm_io NODE_ONLY exe.c helper.c loop.c ready.c run.c size.c syncer.c trash.c unixsock.c work.c
              USES swarm_log swarm_base PkgConfig::UV)
