/* SPDX-License-Identifier: Apache-2.0
 * firewall.c - a host firewall that drops what it does not know must not drop ours.
 *
 * Docker and ufw set the policy of iptables' FORWARD chain to DROP, and an accept in our own table
 * does not overrule that. Six rules near its top let our links through; what may pass there is
 * decided by our own forward chain, which drops everything that was not published. Above them is
 * the chain of the administrator's own rules, under the name that people know. Only the iptables
 * program can write all this: a host may use either of its two implementations, and neither likes
 * rules it did not make itself.
 *
 * Tables that people made with nft are theirs: one that drops what we forward is only named. */
#include <errno.h>
#include <fcntl.h>
#include <signal.h>
#include <spawn.h>
#include <stdio.h>
#include <string.h>
#include <sys/mman.h>
#include <sys/wait.h>
#include <unistd.h>

#include "agent/net/kernel/firewall.h"
#include "agent/net/kernel/kern_priv.h"
#include "agent/net/netlink/nft.h"
#include "common/base/alloc.h"
#include "common/log/log.h"

extern char **environ;

static const char *firewall_program(void)
{
    static const char *const places[] = { "/usr/sbin/iptables", "/sbin/iptables",
                                          "/usr/bin/iptables" };

    for (size_t i = 0; i < SW_ARRAY_LEN(places); i++)
        if (access(places[i], X_OK) == 0)
            return places[i];
    return NULL;
}

/* Start @args. @in, @out: its input and output, -1: none. Return: pid or -errno. */
static pid_t firewall_spawn(const char *const *args, int in, int out)
{
    const struct {
        int fd, as, flags;
    } io[] = { { in, STDIN_FILENO, O_RDONLY }, { out, STDOUT_FILENO, O_WRONLY } };
    posix_spawn_file_actions_t files;
    pid_t pid = 0;
    int r = posix_spawn_file_actions_init(&files);

    if (r != 0)
        return -r;
    r = posix_spawn_file_actions_addopen(&files, STDERR_FILENO, "/dev/null", O_WRONLY, 0);
    for (size_t i = 0; r == 0 && i < SW_ARRAY_LEN(io); i++)
        r = io[i].fd >= 0
                ? posix_spawn_file_actions_adddup2(&files, io[i].fd, io[i].as)
                : posix_spawn_file_actions_addopen(&files, io[i].as, "/dev/null", io[i].flags, 0);
    if (r == 0)
        r = posix_spawn(&pid, args[0], &files, NULL, (char **)(uintptr_t)args, environ);
    (void)posix_spawn_file_actions_destroy(&files);
    return r != 0 ? -r : pid;
}

/* Return: its exit status; -errno. */
static int firewall_wait(pid_t pid)
{
    int status = 0;

    while (waitpid(pid, &status, 0) < 0)
        if (errno != EINTR)
            return -errno;
    return WIFEXITED(status) ? WEXITSTATUS(status) : -ECHILD;
}

/* All of it or nothing, in one go. iptables waits for others that write, never longer than 5 s.
 * Return: exit status; -errno. */
static int firewall_change(const char *program, const struct firewall_step *steps, size_t n)
{
    SW_CLEANUP(sw_buf_fini) struct sw_buf text = SW_BUF_INIT;
    SW_CLEANUP(sw_free_ptr) char *restore = sw_asprintf("%s-restore", program);
    SW_CLEANUP(sw_close_ptr) int in = memfd_create("iptables", MFD_CLOEXEC);
    const char *const args[] = { restore, "-w", "5", "--noflush", NULL };
    pid_t pid;

    sw_buf_puts(&text, "*filter\n");
    for (size_t i = 0; i < n; i++)
        for (size_t k = 0; steps[i].words[k] != NULL; k++)
            sw_buf_printf(&text, "%s%c", steps[i].words[k],
                          steps[i].words[k + 1] != NULL ? ' ' : '\n');
    sw_buf_puts(&text, "COMMIT\n");
    if (restore == NULL || sw_buf_failed(&text))
        return -ENOMEM;
    if (in < 0 || write(in, text.data, text.len) != (ssize_t)text.len ||
        lseek(in, 0, SEEK_SET) != 0)
        return -EIO;
    pid = firewall_spawn(args, in, -1);
    return pid < 0 ? pid : firewall_wait(pid);
}

/* Return: exit status of "iptables -S" with what it said in @out; -errno. */
static int firewall_list(const char *program, struct sw_buf *out)
{
    const char *const args[] = { program, "-w", "5", "-S", NULL };
    char chunk[4096];
    int fds[2];
    ssize_t n;
    pid_t pid;

    if (pipe2(fds, O_CLOEXEC) < 0)
        return -errno;
    pid = firewall_spawn(args, -1, fds[1]);
    close(fds[1]);
    while (pid > 0 && ((n = read(fds[0], chunk, sizeof(chunk))) > 0 || (n < 0 && errno == EINTR)))
        if (n > 0)
            sw_buf_add(out, chunk, (size_t)n);
    close(fds[0]);
    return pid < 0 ? pid : firewall_wait(pid);
}

/* Return: whether its FORWARD chain lets our links pass. */
static bool firewall_iptables(const char *program, bool add)
{
    SW_CLEANUP(sw_buf_fini) struct sw_buf now = SW_BUF_INIT;
    struct firewall_step steps[FIREWALL_STEPS_MAX];
    size_t n;
    int r;

    if (firewall_list(program, &now) != 0 || sw_buf_failed(&now))
        return false; /* nobody uses it here, or the table was made with nft for nft */
    n = firewall_plan(sw_buf_str(&now), add, steps);
    if (n == 0)
        return add;
    r = firewall_change(program, steps, n);
    if (r != 0)
        log_warn("rules of the host's firewall not changed program=%s status=%d", program, r);
    else
        log_info("rules of the host's firewall %s iptables=%zu", add ? "added" : "removed", n);
    return r == 0 && add;
}

/* ------------------------------------------------------------------------- tables made with nft */

/* Does the chain, whose lines begin at @at in a listing of all chains, see what is forwarded? */
static bool foreign_forwards(const char *at)
{
    const char *end = strchr(at, '}');
    const char *hook = strstr(at, " hook forward ");

    return hook != NULL && end != NULL && hook < end;
}

static bool foreign_is_ours(const char *family, const char *table, const char *chain, bool iptables)
{
    return (strcmp(family, "ip") != 0 && strcmp(family, "inet") != 0) ||
           strcmp(table, "swarm") == 0 || strcmp(table, "swarm_vxlan") == 0 ||
           (iptables && strcmp(table, "filter") == 0 && strcmp(chain, "FORWARD") == 0);
}

/* Some leave the decision to other chains of the table: names count in all of it. */
static bool foreign_drops(struct kern *k, const char *family, const char *table, const char *chain)
{
    SW_CLEANUP(sw_buf_fini) struct sw_buf q = SW_BUF_INIT;
    SW_CLEANUP(sw_buf_fini) struct sw_buf text = SW_BUF_INIT;

    sw_buf_printf(&q, "list chain %s %s %s\n", family, table, chain);
    if (nft_ask(k->nft, &q, &text) < 0 || !firewall_drops(sw_buf_str(&text)))
        return false;
    sw_buf_clear(&q);
    sw_buf_clear(&text);
    sw_buf_printf(&q, "list table %s %s\n", family, table);
    return nft_ask(k->nft, &q, &text) == 0 && !firewall_knows_us(sw_buf_str(&text));
}

/* Names of foreign chains that drop what we forward go to @out. */
static void foreign_find(struct kern *k, const char *listing, bool iptables, struct sw_buf *out)
{
    char family[16] = "";
    char table[128] = "";
    char chain[128];

    for (const char *line = listing; line != NULL && *line != '\0'; line = strchr(line, '\n')) {
        line += *line == '\n';
        if (sscanf(line, "table %15s %127s {", family, table) == 2)
            continue;
        if (sscanf(line, " chain %127s {", chain) == 1 && foreign_forwards(line) &&
            !foreign_is_ours(family, table, chain, iptables) &&
            foreign_drops(k, family, table, chain))
            sw_buf_printf(out, "%s%s %s %s", out->len > 0 ? ", " : "", family, table, chain);
    }
}

static void firewall_foreign(struct kern *k, bool iptables)
{
    SW_CLEANUP(sw_buf_fini) struct sw_buf q = SW_BUF_INIT;
    SW_CLEANUP(sw_buf_fini) struct sw_buf all = SW_BUF_INIT;
    SW_CLEANUP(sw_buf_fini) struct sw_buf found = SW_BUF_INIT;

    sw_buf_puts(&q, "list chains\n");
    if (nft_ask(k->nft, &q, &all) == 0)
        foreign_find(k, sw_buf_str(&all), iptables, &found);
    nft_forget(k->nft);
    if (sw_buf_failed(&found) ||
        strcmp(k->foreign != NULL ? k->foreign : "", sw_buf_str(&found)) == 0)
        return;
    if (found.len > 0)
        log_warn(
            "another firewall drops what is forwarded: published ports and the containers' way "
            "out do not work until it lets interfaces " KERN_LEG_NAME ", " KERN_EGRESS_PREFIX
            "* and " KERN_LOCAL_PREFIX "* pass chain=\"%s\"",
            sw_buf_str(&found));
    else
        log_info("no other firewall drops what is forwarded any more");
    sw_free(k->foreign);
    k->foreign = sw_buf_steal(&found);
}

void kern_firewall_link(const char *link, bool add)
{
    SW_CLEANUP(sw_buf_fini) struct sw_buf now = SW_BUF_INIT;
    const char *program = firewall_program();
    struct firewall_step steps[FIREWALL_STEPS_MAX];
    size_t n;

    if (program == NULL || firewall_list(program, &now) != 0 || sw_buf_failed(&now))
        return;
    n = firewall_plan_link(sw_buf_str(&now), link, add, steps);
    if (n > 0 && firewall_change(program, steps, n) != 0)
        log_warn("rules of the host's firewall not changed program=%s link=%s", program, link);
}

static void firewall_links(const struct kern *k, bool add)
{
    const struct kern_net *n;
    size_t it = 0;

    while ((n = sw_map_next(&k->nets, &it)) != NULL)
        if (net_has_own_link(n))
            kern_firewall_link(n->t->local->link, add);
}

void kern_firewall(struct kern *k, bool add)
{
    const char *program = firewall_program();
    bool passes = program != NULL && firewall_iptables(program, add);

    if (program != NULL)
        firewall_links(k, add);

    if (add)
        firewall_foreign(k, passes);
}
