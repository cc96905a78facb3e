/* SPDX-License-Identifier: Apache-2.0
 * wrap.h - the functions that the linker redirects with --wrap; CMakeLists.txt reads this list. */
#ifndef SWARM_TESTS_SIM_SYSTEM_WRAP_H
#define SWARM_TESTS_SIM_SYSTEM_WRAP_H

#include <fcntl.h>
#include <sodium.h>
#include <stdlib.h>
#include <sys/file.h>
#include <sys/random.h>
#include <sys/socket.h>
#include <sys/statvfs.h>
#include <time.h>
#include <unistd.h>

#include "agent/cluster/session/usage.h"
#include "agent/cluster/worker/locked_buf.h"
#include "agent/sandbox/container.h"
#include "common/http/server.h"
#include "common/io/work.h"
#include "common/log/log.h"
#include "common/rpc/rpc.h"
#include "manager/daemon/manager_priv.h"
#include "manager/dispatcher/dispatcher.h"
#include "manager/dispatcher/table/subscription.h"
#include "manager/dispatcher/task_stream.h"
#include "manager/state/consensus/consensus.h"

#define WRAP(name) __typeof__(name) __wrap_##name, __real_##name

/* machine.c */
WRAP(clock_gettime);
WRAP(getrandom);
WRAP(_Exit);
__attribute__((format(printf, 2, 3))) WRAP(sw_log);

/* crypto.c */
WRAP(crypto_scalarmult);
WRAP(crypto_scalarmult_base);
WRAP(crypto_sign_verify_detached);

/* libuv.c */
WRAP(sw_work_queue);

/* stack/files.c */
WRAP(sw_work_start);
WRAP(sw_work_abandon);

/* network.c */
WRAP(getsockopt);
WRAP(setsockopt);

/* disk.c */
WRAP(flock);
WRAP(fsync);
WRAP(fdatasync);
WRAP(posix_fallocate);
WRAP(statvfs);

/* manager.c */
WRAP(http_server_new);
WRAP(http_server_listen_unix);
WRAP(http_server_close);
WRAP(sw_rpc_server_new);
WRAP(consensus_start);
WRAP(consensus_recover);
WRAP(dispatcher_new);
WRAP(subscriptions_write);
WRAP(task_stream_write);

/* check_log.c */
WRAP(consensus_propose);

/* loops.c */
WRAP(runner_new);

/* check_session.c */
WRAP(manager_on_session);
WRAP(dispatcher_on_session);

/* check_secret.c */
WRAP(locked_buf_new);
WRAP(locked_buf_free);

/* containers.c */
WRAP(container_stats);
WRAP(container_set_lease);

/* agent.c */
WRAP(usage_sample);

#endif
