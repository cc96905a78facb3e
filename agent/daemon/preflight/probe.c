/* SPDX-License-Identifier: Apache-2.0
 * probe.c - look at the machine: reads, and tries in a child with its own namespaces. */
#include <errno.h>
#include <fcntl.h>
#include <grp.h>
#include <linux/capability.h>
#include <linux/if_link.h>
#include <linux/if_tun.h>
#include <linux/netfilter/nf_tables.h>
#include <linux/netfilter/nfnetlink.h>
#include <linux/netlink.h>
#include <linux/rtnetlink.h>
#include <linux/seccomp.h>
#include <net/if.h>
#include <netinet/in.h>
#include <pwd.h>
#include <sched.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/file.h>
#include <sys/ioctl.h>
#include <sys/mman.h>
#include <sys/mount.h>
#include <sys/resource.h>
#include <sys/socket.h>
#include <sys/stat.h>
#include <sys/statvfs.h>
#include <sys/syscall.h>
#include <sys/utsname.h>
#include <sys/wait.h>
#include <time.h>
#include <unistd.h>

#include "agent/daemon/preflight/preflight.h"
#include "agent/sandbox/core/cgroup.h"
#include "agent/sandbox/core/mounts.h"
#include "common/base/alloc.h"
#include "common/base/macro.h"
#include "common/base/time.h"
#include "common/base/user_ns.h"
#include "common/io/file.h"
#include "common/io/run.h"

#define TRIAL        "preflight.tmp" /* folder in the state directory, gone afterwards */
#define TRIAL_LIMIT  10              /* seconds, then the child is ended */
#define TRIAL_DIRS   "lowerdir=l,upperdir=u,workdir=w"
#define LOCK_POLL_US 10000

static uint64_t capabilities(void)
{
    struct __user_cap_header_struct head = { _LINUX_CAPABILITY_VERSION_3, 0 };
    struct __user_cap_data_struct data[2] = { 0 };

    if (syscall(SYS_capget, &head, data) < 0)
        return 0;
    return (uint64_t)data[1].effective << 32 | data[0].effective;
}

static int folder_error(const char *path, mode_t mode)
{
    char file[4096];
    struct sw_err err;
    int fd;

    if (sw_dir_make(path, mode, &err) < 0)
        return err.code > SW_E_INVALID ? -err.code : EIO;
    (void)snprintf(file, sizeof(file), "%s/preflight.XXXXXX", path);
    fd = mkostemp(file, O_CLOEXEC);
    if (fd < 0)
        return errno;
    (void)close(fd);
    return unlink(file) < 0 ? errno : 0;
}

static void probe_space(struct preflight_facts *f)
{
    struct statvfs st;

    f->free_bytes = f->free_files = UINT64_MAX;
    if (statvfs(f->options->state_dir, &st) < 0)
        return;
    f->free_bytes = (uint64_t)st.f_bavail * st.f_frsize;
    if (st.f_files != 0)
        f->free_files = st.f_favail;
}

/* ---- control groups ---- */

static bool has_word(const char *text, const char *word)
{
    size_t n = strlen(word);

    for (const char *p = text; (p = strstr(p, word)) != NULL; p += n)
        if ((p == text || p[-1] == ' ') && (p[n] == ' ' || p[n] == '\n' || p[n] == '\0'))
            return true;
    return false;
}

static void probe_cgroups(struct preflight_facts *f)
{
    static const struct {
        const char *name;
        enum cgroup_controller v1;
    } wanted[] = {
        { "cpu", CGROUP_CPU },
        { "cpuset", CGROUP_CPUSET },
        { "memory", CGROUP_MEMORY },
        { "pids", CGROUP_PIDS },
    };
    SW_CLEANUP(sw_buf_fini) struct sw_buf list = SW_BUF_INIT;
    struct cgroup cg;
    struct sw_err err;
    size_t missing = 0;

    if (cgroup_init(&cg, CGROUP_ROOT, "swarm", "", &err) < 0) {
        f->cgroup_error = ENOENT;
        return;
    }
    f->cgroup_version = cg.version;
    if (access(cg.version == 2 ? CGROUP_ROOT : CGROUP_ROOT "/memory", W_OK) < 0 && errno != ENOENT)
        f->cgroup_error = errno;
    (void)sw_file_read(CGROUP_ROOT "/cgroup.controllers", 4096, &list, &err);
    for (size_t i = 0; i < SW_ARRAY_LEN(wanted); i++)
        if (cg.version == 2 ? !has_word(sw_buf_str(&list), wanted[i].name)
                            : (cg.present & SW_BIT(wanted[i].v1)) == 0)
            f->cgroup_missing[missing++] = wanted[i].name;
}

/* ---- in the child ---- */

/* Sends one netlink request. Return: the kernel's errno. */
static int netlink_ask(int protocol, struct nlmsghdr *request)
{
    SW_CLEANUP(sw_close_ptr) int fd = socket(AF_NETLINK, SOCK_RAW | SOCK_CLOEXEC, protocol);
    const struct timeval patience = { .tv_sec = 2 };
    _Alignas(struct nlmsghdr) char reply[4096];
    const struct nlmsghdr *h = (const struct nlmsghdr *)reply;
    ssize_t n;

    if (fd < 0)
        return errno;
    (void)setsockopt(fd, SOL_SOCKET, SO_RCVTIMEO, &patience, sizeof(patience));
    if (send(fd, request, request->nlmsg_len, 0) < 0)
        return errno;
    n = recv(fd, reply, sizeof(reply), 0);
    if (n < (ssize_t)sizeof(*h))
        return n < 0 ? errno : EIO;
    if (h->nlmsg_type != NLMSG_ERROR)
        return 0;
    return -((const struct nlmsgerr *)(const void *)(reply + NLMSG_HDRLEN))->error;
}

/* A link of @kind without details. The kernel knows the kind unless it says EOPNOTSUPP; that it
 * may miss details (VXLAN wants a number) does not matter. */
static int link_error(const char *kind)
{
    struct {
        struct nlmsghdr h;
        struct ifinfomsg info;
        struct rtattr outer;
        struct rtattr inner;
        char kind[16];
    } m = { .h.nlmsg_type = RTM_NEWLINK,
            .h.nlmsg_flags = NLM_F_REQUEST | NLM_F_ACK | NLM_F_CREATE | NLM_F_EXCL,
            .outer = { .rta_type = IFLA_LINKINFO },
            .inner = { (unsigned short)(sizeof(m.inner) + strlen(kind) + 1), IFLA_INFO_KIND } };
    int error;

    /* The message must end with the last attribute, or the kernel logs a warning about leftover
     * bytes. */
    m.outer.rta_len = (unsigned short)(sizeof(m.outer) + RTA_ALIGN(m.inner.rta_len));
    m.h.nlmsg_len = (uint32_t)(offsetof(typeof(m), outer) + m.outer.rta_len);
    (void)snprintf(m.kind, sizeof(m.kind), "%s", kind);
    error = netlink_ask(NETLINK_ROUTE, &m.h);
    return error == EOPNOTSUPP || error == EPERM ? error : 0;
}

static int nft_error(void)
{
    struct {
        struct nlmsghdr h;
        struct nfgenmsg gen;
    } m = { .h = { .nlmsg_len = sizeof(m),
                   .nlmsg_type = NFNL_SUBSYS_NFTABLES << 8 | NFT_MSG_GETGEN,
                   .nlmsg_flags = NLM_F_REQUEST | NLM_F_ACK },
            .gen = { .nfgen_family = AF_UNSPEC, .version = NFNETLINK_V0 } };

    return netlink_ask(NETLINK_NETFILTER, &m.h);
}

static int tun_error(void)
{
    SW_CLEANUP(sw_close_ptr) int fd = open("/dev/net/tun", O_RDWR | O_CLOEXEC);
    struct ifreq r = { .ifr_name = "preflight", .ifr_flags = IFF_TAP | IFF_NO_PI };

    if (fd < 0)
        return errno;
    return ioctl(fd, TUNSETIFF, &r) < 0 ? errno : 0;
}

static int overlay_error(void)
{
    int error = 0;

    if (mkdir(TRIAL, 0700) < 0 && errno != EEXIST)
        return errno;
    if (chdir(TRIAL) < 0)
        return errno;
    for (const char *c = "luwm"; *c != '\0'; c++) {
        const char name[] = { *c, '\0' };

        if (mkdir(name, 0700) < 0 && errno != EEXIST)
            return errno;
    }
    if (mount("overlay", "m", "overlay", 0,
              sw_in_user_ns() ? TRIAL_DIRS ",userxattr" : TRIAL_DIRS) < 0)
        error = errno;
    else
        (void)umount2("m", MNT_DETACH);
    return error;
}

static void remove_trial(const char *state_dir)
{
    static const char *const names[] = { "w/work", "w/index", "w", "u", "l", "m", "." };
    char path[4096];

    for (size_t i = 0; i < SW_ARRAY_LEN(names); i++) {
        (void)snprintf(path, sizeof(path), "%s/" TRIAL "/%s", state_dir,
                       names[i][0] == '.' ? "" : names[i]);
        (void)rmdir(path);
    }
}

#define NOBODY 65534 /* the user and group of the confined helper programs */

/* The kernel refuses a new procfs or sysfs unless one is mounted without anything covering parts of
 * it. LXC provides those, and an AppArmor profile that allows mounts, if nesting is enabled. The
 * descriptors are closed when the process exits. Return: 0 or a positive errno. */
static int try_mounts(void)
{
    const unsigned attrs = MOUNT_ATTR_NOSUID | MOUNT_ATTR_NOEXEC | MOUNT_ATTR_NODEV;
    int r;

    if (mount(NULL, "/", NULL, MS_REC | MS_SLAVE, NULL) < 0)
        return errno;
    r = mounts_new_fs("proc", NULL, attrs);
    if (r >= 0)
        r = mounts_new_fs("sysfs", NULL, attrs | MOUNT_ATTR_RDONLY);
    return r < 0 ? -r : 0;
}

/* Only a child is in the new PID namespace. */
static int nesting_error(void)
{
    const pid_t pid = fork();
    int status = 0;

    if (pid == 0)
        _exit(try_mounts());
    if (pid > 0)
        (void)TEMP_FAILURE_RETRY(waitpid(pid, &status, 0));
    return WIFEXITED(status) ? WEXITSTATUS(status) : 0;
}

/* It must come last, because it changes the caller's user. syscalls: fork, mount, fsopen, setresuid */
static void probe_user_ns(struct preflight_user_ns *out)
{
    struct rlimit limit;

    out->memlock_limited =
        getrlimit(RLIMIT_MEMLOCK, &limit) == 0 && limit.rlim_max != RLIM_INFINITY;
    out->nesting_error = nesting_error();
    if (setgroups(0, NULL) < 0 || setresgid(NOBODY, NOBODY, NOBODY) < 0 ||
        setresuid(NOBODY, NOBODY, NOBODY) < 0)
        out->ids_error = errno;
}

static void try_all(struct preflight_facts *f)
{
    static const int flags[] = { CLONE_NEWNS,  CLONE_NEWPID, CLONE_NEWNET,
                                 CLONE_NEWUTS, CLONE_NEWIPC, CLONE_NEWCGROUP };

    for (size_t i = 0; i < SW_ARRAY_LEN(flags); i++)
        if (unshare(flags[i]) < 0)
            f->namespaces[i] = errno;
    if (f->namespaces[0] == 0 && f->state_error == 0 &&
        mount(NULL, "/", NULL, MS_REC | MS_PRIVATE, NULL) == 0 && chdir(f->options->state_dir) == 0)
        f->overlay_error = overlay_error();
    if (f->namespaces[2] != 0)
        return; /* nothing is tried in the machine's own network */
    f->veth_error = link_error("veth");
    f->bridge_error = link_error("bridge");
    f->vxlan_error = link_error("vxlan");
    f->nft_error = nft_error();
    f->tun_error = tun_error();
    if (f->user_ns.active && f->namespaces[0] == 0)
        probe_user_ns(&f->user_ns);
}

/* Concurrent runs of "swarmd --check" use the same TRIAL folder. A run that keeps the lock for longer
 * than its child may live is stopped or hangs, so this one then proceeds without the lock. */
static void lock_trial(int state_dir)
{
    int64_t deadline_ns = sw_mono_ns() + (TRIAL_LIMIT + 1) * SW_NS_PER_S;

    while (flock(state_dir, LOCK_EX | LOCK_NB) < 0 && errno == EWOULDBLOCK &&
           sw_mono_ns() < deadline_ns)
        (void)usleep(LOCK_POLL_US);
}

/* The child writes into shared memory. */
static void probe_in_child(struct preflight_facts *f)
{
    SW_CLEANUP(sw_close_ptr) int lock = open(f->options->state_dir, O_RDONLY | O_CLOEXEC);
    struct preflight_facts *shared =
        mmap(NULL, sizeof(*shared), PROT_READ | PROT_WRITE, MAP_SHARED | MAP_ANONYMOUS, -1, 0);
    pid_t pid;

    if (shared == MAP_FAILED)
        return;
    lock_trial(lock);
    *shared = *f;
    pid = fork();
    if (pid == 0) {
        (void)alarm(TRIAL_LIMIT);
        try_all(shared);
        _exit(0);
    }
    if (pid > 0) {
        while (waitpid(pid, NULL, 0) < 0 && errno == EINTR)
            continue;
        *f = *shared;
    }
    (void)munmap(shared, sizeof(*shared));
    remove_trial(f->options->state_dir);
}

/* ---- the rest ---- */

static bool port_used(int type, uint16_t port)
{
    SW_CLEANUP(sw_close_ptr) int fd = socket(AF_INET, type | SOCK_CLOEXEC, 0);
    const struct sockaddr_in at = { .sin_family = AF_INET, .sin_port = htons(port) };
    const int on = 1;

    if (fd < 0)
        return false;
    if (type == SOCK_STREAM) /* connections that have just ended do not count */
        (void)setsockopt(fd, SOL_SOCKET, SO_REUSEADDR, &on, sizeof(on));
    return bind(fd, (const struct sockaddr *)&at, sizeof(at)) < 0 && errno == EADDRINUSE;
}

/* Once this node is a member, its own programs have them. */
static void probe_ports(struct preflight_facts *f)
{
    char path[4096];

    (void)snprintf(path, sizeof(path), "%s/identity.pb", f->options->state_dir);
    f->member = access(path, F_OK) == 0;
    if (f->member)
        return;
    f->port_used[PORT_MANAGERS] = port_used(SOCK_STREAM, 2377);
    f->port_used[PORT_NODES] = port_used(SOCK_STREAM, 7946);
    f->port_used[PORT_OVERLAY] = port_used(SOCK_DGRAM, 4789);
}

static void probe_kernel(struct preflight_facts *f)
{
    struct utsname name;

    f->kernel_old = syscall(SYS_mount_setattr, -1, "", 0, NULL, 0) < 0 && errno == ENOSYS;
    (void)snprintf(f->kernel, sizeof(f->kernel), "%s", uname(&name) == 0 ? name.release : "");
}

static int seccomp_error(void)
{
    uint32_t action = SECCOMP_RET_ERRNO;

    return syscall(SYS_seccomp, SECCOMP_GET_ACTION_AVAIL, 0, &action) < 0 ? errno : 0;
}

#define VERSION_MS 5000

/* Runs "<dir>/<p->name> --version". @dir: NULL if it is unknown, which counts as absent. */
static void ask_version(struct preflight_program *p, const char *dir, const char *version)
{
    SW_CLEANUP(sw_buf_fini) struct sw_buf output = SW_BUF_INIT;
    char wanted[64];
    char path[4096];
    const struct sw_run_options o = { .argv = (const char *const[]){ path, "--version", NULL },
                                      .input_fd = -1,
                                      .output = &output,
                                      .errors = &output,
                                      .max_bytes = sizeof(p->answer),
                                      .timeout_ms = VERSION_MS };
    struct sw_err ignored;
    int r;

    p->error = ENOENT;
    if (dir == NULL)
        return;
    (void)snprintf(path, sizeof(path), "%s/%s", dir, p->name);
    r = sw_run(&o, &ignored);
    (void)snprintf(p->answer, sizeof(p->answer), "%s", sw_buf_str(&output));
    p->answer[strcspn(p->answer, "\n")] = '\0';
    if (r >= 0 || p->answer[0] != '\0')
        p->error = 0;
    else
        p->error = r == SW_E_DEADLINE ? ETIMEDOUT : -r;
    (void)snprintf(wanted, sizeof(wanted), "%s %s", p->name, version);
    p->same = strcmp(p->answer, wanted) == 0;
}

void preflight_probe(struct preflight_facts *f, const struct preflight_options *o,
                     const char *version)
{
    const char *user = o->manager_user;

    *f = (struct preflight_facts){
        .options = o,
        .version = version,
        .root = geteuid() == 0,
        .capabilities = capabilities(),
        .user_ns.active = sw_in_user_ns(),
        .now_ns = sw_now_ns(),
        .programs = { { .name = "swarm-shim" },
                      { .name = "swarm-unpack" },
                      { .name = "swarm-netd" },
                      { .name = "swarm-manager" },
                      { .name = "swarm-logger" },
                      { .name = "swarm-registry" } },
    };
    if (!f->root)
        return;
    f->state_error = folder_error(o->state_dir, 0711);
    f->run_error = folder_error(o->run_dir, 0755);
    probe_kernel(f);
    probe_space(f);
    probe_cgroups(f);
    f->seccomp_error = seccomp_error();
    probe_in_child(f);
    probe_ports(f);
    f->manager_user_absent = user != NULL && user[0] != '\0' && getpwnam(user) == NULL;
    for (size_t i = 0; i < PREFLIGHT_PROGRAMS; i++)
        ask_version(&f->programs[i], o->libexec_dir, version);
}
