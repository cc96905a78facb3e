/* SPDX-License-Identifier: Apache-2.0
 * recovery.c - see recovery.h. */
#include "tests/sim/system/recovery.h"

#include <fcntl.h>
#include <ftw.h>
#include <string.h>
#include <sys/sendfile.h>

#include "common/base/fd.h"
#include "manager/daemon/manager_priv.h"
#include "tests/sim/system/disk.h"
#include "tests/sim/system/volume/moves.h"

static struct node *backup_node;
static struct disk *backup;

void recovery_rejoin(struct node *n)
{
    sim_note("fault: %s leaves the swarm", n->host.name);
    cluster.count.faults++;
    cluster.count.rejoins++;
    node_power_off(n);
    moves_end_all(n);
    n->containers = containers_new(n);
    n->is_manager = n->had_session = false;
    n->identity = NULL;
    sw_strs_fini(&n->managers);
    n->managers = (struct sw_strs){ 0 };
    node_start_after(n, sim_spread(SIM_MS(500), SIM_S(20)));
}

/* The copy has the name that the state directory would get by the next promotion (manager.c). */
static int copy_file(const char *path, const struct stat *st, int type)
{
    SW_CLEANUP(sw_free_ptr)
    char *to = sw_asprintf("%s.%u%s", backup_node->host.name, backup_node->promotions + 1,
                           strchrnul(path, '/'));
    SW_CLEANUP(sw_close_ptr) int in = -1;
    SW_CLEANUP(sw_close_ptr) int out = -1;

    if (type == FTW_D)
        return mkdir(to, 0700);
    in = open(path, O_RDONLY | O_CLOEXEC);
    out = open(to, O_WRONLY | O_CREAT | O_CLOEXEC, 0600);
    return in < 0 || out < 0 || sendfile(out, in, NULL, (size_t)st->st_size) != st->st_size;
}

static void copy_state(struct node *n)
{
    SW_CLEANUP(sw_free_ptr) char *dir = sw_asprintf("%s.%u", n->host.name, n->promotions);

    backup_node = n;
    backup = disk_clone(n->host.disk);
    if (ftw(dir, copy_file, 4) != 0)
        sim_fail("cannot copy the directory %s", dir);
}

bool recovery_back_up(void)
{
    for (int i = 0; i < 100; i++, sim_run(SIM_MS(50))) {
        struct node *n = manager_leader();

        if (n == NULL || disk_last_index(n->host.disk) != view_index(cluster.committed) ||
            view_index(n->manager->view) != view_index(cluster.committed))
            continue;
        sim_note("the state of %s is backed up", n->host.name);
        copy_state(n);
        cluster.backup_ns = sim.now_ns;
        return true;
    }
    return false;
}

void recovery_restore(void)
{
    sim_note("fault: the state of %s is restored", backup_node->host.name);
    cluster.count.faults++;
    node_kill_manager(backup_node);
    backup_node->host.disk = backup;
    backup_node->promotions++;
    backup_node->forces_new_cluster = true;
    check_log_rewind(disk_last_index(backup));
    cluster.restored_ns = sim.now_ns;
    cluster.restored_key = view_next_key(cluster.committed);
    for (unsigned i = 0; i < cluster.n_nodes; i++) {
        struct node *n = cluster.nodes[i];

        n->lost_after_removal = false; /* the copy may be older than the removal */
        if (n != backup_node && (n->is_manager || node_object(n) == NULL))
            recovery_rejoin(n);
    }
    node_start(backup_node);
}
