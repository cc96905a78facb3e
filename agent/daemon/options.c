/* SPDX-License-Identifier: Apache-2.0 */
#include "agent/daemon/options.h"

#include <string.h>

#include "agent/api/api.h"
#include "agent/api/audit/audit.h"
#include "agent/api/metrics/metrics.h"
#include "agent/api/tls/address.h"
#include "agent/cluster/worker/resources.h"
#include "agent/container/log/log_driver.h"
#include "common/base/macro.h"
#include "common/base/text.h"
#include "common/base/time.h"
#include "common/io/hostport.h"
#include "common/log/log.h"
#include "proto/pb.h"

#define MTU_MIN     576 /* RFC 791: the datagram size that every host must accept */
#define VERSION_MAX 32  /* characters */

static const struct sw_opt rows[] = {
    { .name = "state-dir",
      .type = SW_OPT_STRING,
      .at = offsetof(struct options, a.state_dir),
      .arg = "DIR",
      .def = "/var/lib/swarm",
      .help = "Directory for the node's identity, images, containers, volumes and Raft log" },
    { .name = "run-dir",
      .type = SW_OPT_STRING,
      .at = offsetof(struct options, a.run_dir),
      .arg = "DIR",
      .def = "/run/swarm",
      .help = "Directory for sockets" },
    { .name = "policy",
      .type = SW_OPT_STRING,
      .at = offsetof(struct options, a.policy),
      .arg = "FILE",
      .def = "/etc/swarm/policy.conf",
      .help = "File that limits the bind mounts, capabilities and other privileges of tasks on "
              "this node; if it does not exist, there are no limits" },
    { .name = "hook-dir",
      .type = SW_OPT_STRING,
      .at = offsetof(struct options, a.hook_dir),
      .arg = "DIR",
      .def = "/etc/swarm/hooks",
      .help = "Directory with the programs that move floating addresses and set DNS records" },
    { .name = "socket",
      .type = SW_OPT_STRING,
      .at = offsetof(struct options, a.socket),
      .arg = "PATH",
      .help = "API socket (default: swarm.sock in the run directory)" },
    { .name = "socket-group",
      .type = SW_OPT_STRING,
      .at = offsetof(struct options, a.socket_group),
      .arg = "GROUP",
      .def = AGENT_API_GROUP,
      .help = "Group whose members may use the API socket, which is equivalent to root access; '' "
              "for root only" },
    { .name = "read-only-socket-group",
      .type = SW_OPT_STRING,
      .at = offsetof(struct options, a.read_only_socket_group),
      .arg = "GROUP",
      .help = "Group whose members may use read-only.sock in the run directory; '' for root only "
              "(default: the group of the API socket)" },
    { .name = "host",
      .letter = 'H',
      .type = SW_OPT_LIST,
      .at = offsetof(struct options, a.hosts),
      .arg = "ADDR",
      .help = "Additional API address: unix://PATH, or tcp://ADDR:PORT, which needs --tlsverify "
              "unless it is a loopback address; repeatable" },
    { .name = "tlsverify",
      .type = SW_OPT_FLAG,
      .at = offsetof(struct options, a.tlsverify),
      .help = "Use TLS on tcp:// addresses and require a client certificate" },
    { .name = "tlscacert",
      .type = SW_OPT_STRING,
      .at = offsetof(struct options, a.tlscacert),
      .arg = "FILE",
      .def = "/etc/swarm/tls/ca.pem",
      .help = "CA certificate that client certificates must be signed by; a client certificate is "
              "equivalent to root access" },
    { .name = "tlscacert-read-only",
      .type = SW_OPT_STRING,
      .at = offsetof(struct options, a.tlscacert_read_only),
      .arg = "FILE",
      .help = "Certificate of a second CA, whose clients get only the read-only API" },
    { .name = "tlscert",
      .type = SW_OPT_STRING,
      .at = offsetof(struct options, a.tlscert),
      .arg = "FILE",
      .def = "/etc/swarm/tls/cert.pem",
      .help = "TLS certificate of this node" },
    { .name = "tlskey",
      .type = SW_OPT_STRING,
      .at = offsetof(struct options, a.tlskey),
      .arg = "FILE",
      .def = "/etc/swarm/tls/key.pem",
      .help = "TLS key of this node. The TLS files are reloaded when they change, and on "
              "SIGHUP" },
    { .name = "libexec-dir",
      .type = SW_OPT_STRING,
      .at = offsetof(struct options, a.libexec_dir),
      .arg = "DIR",
      .help = "Directory of swarm-manager, swarm-netd and the other helper programs (default: the "
              "directory of swarmd)" },
    { .name = "manager-user",
      .type = SW_OPT_STRING,
      .at = offsetof(struct options, a.manager_user),
      .arg = "USER",
      .def = "swarm",
      .help = "User that swarm-manager and swarm-netd run as, '' for root" },
    { .name = "visualizer-addr",
      .type = SW_OPT_STRING,
      .at = offsetof(struct options, a.visualizer_addr),
      .arg = "ADDR",
      .def = "127.0.0.1:8080",
      .help = "Listening address of the visualizer on managers, '' to disable it. On loopback and "
              "without a password, it serves only users of the API sockets" },
    { .name = "visualizer-host",
      .type = SW_OPT_LIST,
      .at = offsetof(struct options, a.visualizer_hosts),
      .arg = "NAME",
      .help = "Host name that the visualizer accepts besides IP addresses, localhost and the "
              "nodes' names, '*' for any; repeatable" },
    { .name = "visualizer-password-file",
      .type = SW_OPT_STRING,
      .at = offsetof(struct options, a.visualizer_password_file),
      .arg = "FILE",
      .help = "File with the visualizer's password; scripts may send it as a bearer token" },
    { .name = "visualizer-output",
      .type = SW_OPT_FLAG,
      .at = offsetof(struct options, a.visualizer_output),
      .help = "Show the last log lines of failed tasks to everybody who can open the visualizer" },
    { .name = "metrics-addr",
      .type = SW_OPT_STRING,
      .at = offsetof(struct options, a.metrics_addr),
      .arg = "ADDR",
      .help = "Address and port at which Prometheus can scrape this node without authentication, "
              "such as 0.0.0.0:9323 (default: none)" },
    { .name = "advertise-addr",
      .type = SW_OPT_STRING,
      .at = offsetof(struct options, a.advertise_addr),
      .arg = "ADDR",
      .help = "Address or interface at which other nodes reach this one (default: the address from "
              "init or join, or the machine's new address if that one is gone)" },
    { .name = "hostname",
      .type = SW_OPT_STRING,
      .at = offsetof(struct options, a.hostname),
      .arg = "NAME",
      .help = "Name of this node (default: the machine's)" },
    { .name = "cgroup-parent",
      .type = SW_OPT_STRING,
      .at = offsetof(struct options, a.cgroup_parent),
      .arg = "NAME",
      .help = "Parent cgroup of containers (default: that of swarm-node.service under systemd, "
              "otherwise swarm)" },
    { .name = "userns-remap",
      .type = SW_OPT_STRING,
      .at = offsetof(struct options, a.userns_remap),
      .arg = "USER",
      .help = "Run containers in user namespaces, with the ID ranges of USER or USER:GROUP in "
              "/etc/subuid and /etc/subgid; 'default' needs no entries there" },
    { .name = "log-driver",
      .type = SW_OPT_STRING,
      .at = offsetof(struct options, a.log_driver),
      .arg = "DRIVER",
      .def = "json-file",
      .help = "Default log driver of containers" },
    { .name = "log-opt",
      .type = SW_OPT_LIST,
      .at = offsetof(struct options, log_opts),
      .arg = "NAME=VALUE",
      .help =
          "Option of the default log driver, for all containers that use that driver; repeatable" },
    { .name = "label",
      .type = SW_OPT_LIST,
      .at = offsetof(struct options, a.labels),
      .arg = "NAME=VALUE",
      .help = "Engine label, for constraints on engine.labels; repeatable" },
    { .name = "node-generic-resource",
      .type = SW_OPT_LIST,
      .at = offsetof(struct options, a.resources),
      .arg = "KIND=VALUE",
      .help =
          "Resource that services can reserve: a count, or the name, device path or CDI name of "
          "one item, such as gpu=nvidia.com/gpu=0; repeatable" },
    { .name = "system-reserved-memory",
      .type = SW_OPT_SIZE,
      .at = offsetof(struct options, a.system_memory_bytes),
      .arg = "SIZE",
      .help = "Memory that the scheduler leaves to the system, so that tasks cannot reserve it; it "
              "does not limit what they use (default: 0)" },
    { .name = "reported-version",
      .type = SW_OPT_STRING,
      .at = offsetof(struct options, a.reported_version),
      .arg = "VERSION",
      .help = "Engine version that Docker's clients are told, such as 28.3.0, for tools that "
              "require a minimum (default: 1.9.0, which Testcontainers and cAdvisor accept)" },
    { .name = "dns",
      .type = SW_OPT_LIST,
      .at = offsetof(struct options, dns),
      .arg = "ADDR",
      .help = "Default name server of containers, instead of the machine's; repeatable" },
    { .name = "dns-search",
      .type = SW_OPT_LIST,
      .at = offsetof(struct options, dns_search),
      .arg = "DOMAIN",
      .help = "Default DNS search domain of containers; repeatable" },
    { .name = "dns-opt",
      .type = SW_OPT_LIST,
      .at = offsetof(struct options, dns_opts),
      .arg = "OPTION",
      .help = "Default resolver option of containers; repeatable" },
    { .name = "default-ulimit",
      .type = SW_OPT_LIST,
      .at = offsetof(struct options, ulimits),
      .arg = "LIMIT",
      .help = "Default ulimit of containers, such as nofile=1024:4096; repeatable" },
    { .name = "cdi-spec-dir",
      .type = SW_OPT_LIST,
      .at = offsetof(struct options, cdi_dirs),
      .arg = "DIR",
      .help = "Directory with Container Device Interface files; repeatable (default: /etc/cdi and "
              "/var/run/cdi)" },
    { .name = "plugin-dir",
      .type = SW_OPT_LIST,
      .at = offsetof(struct options, a.plugin_dirs),
      .arg = "DIR",
      .help = "Directory with sockets and spec files of volume plugins; repeatable (default: "
              "/run/docker/plugins, /etc/docker/plugins and /usr/lib/docker/plugins)" },
    { .name = "default-shm-size",
      .type = SW_OPT_SIZE,
      .at = offsetof(struct options, a.containers.shm_bytes),
      .arg = "SIZE",
      .help = "Default size of /dev/shm in containers (default: 64m)" },
    { .name = "init",
      .type = SW_OPT_FLAG,
      .at = offsetof(struct options, a.containers.init),
      .help = "Run an init process in containers by default" },
    { .name = "no-new-privileges",
      .type = SW_OPT_FLAG,
      .at = offsetof(struct options, a.containers.no_new_privileges),
      .help = "Prevent processes in containers from gaining privileges through setuid or file "
              "capabilities" },
    { .name = "ip",
      .type = SW_OPT_STRING,
      .at = offsetof(struct options, ip),
      .arg = "ADDR",
      .help = "Default IPv4 address for ports published by containers on the default bridge "
              "(default: all addresses)" },
    { .name = "bip",
      .type = SW_OPT_STRING,
      .at = offsetof(struct options, bip),
      .arg = "SUBNET",
      .help = "Subnet of the default bridge, used when the bridge is created unless another "
              "interface has it; the bridge gets the first address" },
    { .name = "default-address-pool",
      .type = SW_OPT_LIST,
      .at = offsetof(struct options, pools),
      .arg = "POOL",
      .help =
          "Address pool for node-local networks, such as base=10.10.0.0/16,size=24; repeatable" },
    { .name = "mtu",
      .type = SW_OPT_INT,
      .at = offsetof(struct options, mtu),
      .arg = "BYTES",
      .max = 65000,
      .help = "MTU of containers on the default bridge" },
    { .name = "registry-mirror",
      .type = SW_OPT_LIST,
      .at = offsetof(struct options, a.registry_mirrors),
      .arg = "URL",
      .help = "Mirror that is tried first for images from docker.io; repeatable" },
    { .name = "insecure-registry",
      .type = SW_OPT_LIST,
      .at = offsetof(struct options, a.insecure_registries),
      .arg = "HOST",
      .help = "Registry, or subnet such as 10.0.0.0/8, that may use plain HTTP or an unverified "
              "certificate; repeatable" },
    { .name = "registry-timeout",
      .type = SW_OPT_DURATION,
      .at = offsetof(struct options, a.registry_timeout_ns),
      .arg = "DURATION",
      .def = "5m",
      .min = SW_NS_PER_S,
      .max = 86400 * SW_NS_PER_S,
      .help = "How long a registry may take to respond, for example while it commits a layer" },
    { .name = "registry-config",
      .type = SW_OPT_STRING,
      .at = offsetof(struct options, a.registry_config),
      .arg = "DIR",
      .def = "/etc/docker",
      .help = "Directory with Docker's certs.d and daemon.json; the options of swarmd take "
              "precedence over daemon.json" },
    { .name = "build-cache",
      .type = SW_OPT_SIZE,
      .at = offsetof(struct options, a.build_cache),
      .arg = "SIZE",
      .help = "Maximum size of the build cache, and separately of cached build contexts; the least "
              "recently used entries are removed first (default: a tenth of the disk)" },
    { .name = "audit-log-size",
      .type = SW_OPT_SIZE,
      .at = offsetof(struct options, a.audit_log_bytes),
      .arg = "SIZE",
      .def = "32m",
      .help = "Maximum size of the audit log, which records each change made through the API and "
              "its author; 0 to disable it" },
    { .name = "disk-warning-threshold",
      .type = SW_OPT_INT,
      .at = offsetof(struct options, a.disk_warning_threshold),
      .arg = "PERCENT",
      .def = "90",
      .min = 10,
      .max = 100,
      .help =
          "Usage of blocks or inodes at which a file system with the node's state or volumes is "
          "reported as disk-filling; 100 turns this off" },
    { .name = "image-gc-threshold",
      .type = SW_OPT_INT,
      .at = offsetof(struct options, a.image_gc_threshold),
      .arg = "PERCENT",
      .def = "85",
      .max = 100,
      .help = "Disk usage above which the node removes unused images that it fetched for tasks, "
              "least recently used first; 100 turns this off, and also keeps superseded builds" },
    { .name = "image-gc-min-age",
      .type = SW_OPT_DURATION,
      .at = offsetof(struct options, a.image_gc_min_age_ns),
      .arg = "DURATION",
      .def = "2m",
      .max = INT64_MAX,
      .help = "How long an image must have been unused before it is removed automatically; unless "
              "this is set, a superseded build waits only 15s" },
    { .name = "drop-link-local",
      .type = SW_OPT_FLAG,
      .at = offsetof(struct options, a.drop_link_local),
      .def = "true",
      .help = "Reject connections from containers to 169.254.0.0/16 and the other addresses of "
              "clouds' metadata services, except for DNS (default: true)" },
    { .name = "link-local-iscsi",
      .type = SW_OPT_CHOICE,
      .at = offsetof(struct options, link_local_iscsi),
      .arg = "POLICY",
      .def = "auto",
      .choices = (const char *const[]){ "auto", "drop", "allow", NULL },
      .help =
          "Connections from containers to 3260/tcp in 169.254.0.0/16, where some clouds have the "
          "machine's disks; auto is the same as drop" },
    { .name = "ip-forward-no-drop",
      .type = SW_OPT_FLAG,
      .at = offsetof(struct options, ip_forward_no_drop),
      .help =
          "When swarmd enables IP forwarding, do not restrict it to container traffic; needed if "
          "dockerd, libvirt or a VPN starts after swarmd" },
    { .name = "check",
      .type = SW_OPT_FLAG,
      .at = offsetof(struct options, check),
      .help = "Do not start the daemon; run its startup checks and print the problems as JSON. The "
              "exit status is 1 if one of them would prevent the start. Used by swarm doctor" },
    { .name = "stop-all",
      .type = SW_OPT_FLAG,
      .at = offsetof(struct options, stop_all),
      .help = "Do not start the daemon; stop the containers (each with its stop signal and grace "
              "period), the manager and the networks that outlive swarmd. The next start restores "
              "them" },
    { .name = "log-level",
      .type = SW_OPT_CHOICE,
      .at = offsetof(struct options, log_level),
      .arg = "LEVEL",
      .def = "info",
      .choices = sw_log_levels,
      .help = "Minimum level of log messages" },
    { .name = "config",
      .type = SW_OPT_STRING,
      .at = offsetof(struct options, a.config),
      .arg = "FILE",
      .def = "/etc/swarm/swarmd.conf",
      .help = "Configuration file, with lines of the form name = value; the default file need not "
              "exist" },
};

const struct sw_conf options_conf = {
    .program = "swarmd",
    .usage = "[OPTIONS]",
    .summary = "The node agent of a swarm: runs tasks as containers, serves the Docker Engine API "
               "on a Unix socket, and starts swarm-manager and swarm-netd when this node needs "
               "them. Runs as root.",
    .rows = rows,
    .n_rows = SW_ARRAY_LEN(rows),
    .env_prefix = "SWARMD_",
    .said_at = offsetof(struct options, said),
};

static bool is_set(const struct options *o, const char *name)
{
    return sw_conf_said(&options_conf, sw_conf_find(&options_conf, name), o);
}

static int settle_containers(struct options *o, struct sw_err *err)
{
    static const char *const cdi_dirs[] = { "/etc/cdi", "/var/run/cdi" };
    struct ctr_defaults *d = &o->a.containers;
    struct sw_ip ip;

    d->cdi_dirs = o->cdi_dirs.n > 0 ? (struct cdi_dirs){ o->cdi_dirs.items, o->cdi_dirs.n }
                                    : (struct cdi_dirs){ cdi_dirs, SW_ARRAY_LEN(cdi_dirs) };
    for (size_t i = 0; i < o->dns.n; i++)
        if (!sw_ip_parse(o->dns.items[i], &ip))
            return sw_err_set(err, SW_E_INVALID, "dns: \"%s\" is not an IP address",
                              o->dns.items[i]);
    d->dns = (struct net_dns){ o->dns.items,    o->dns.n,          o->dns_search.items,
                               o->dns_search.n, o->dns_opts.items, o->dns_opts.n };
    if (o->ip != NULL && (!sw_ip_parse(o->ip, &ip) || ip.len != 4))
        return sw_err_set(err, SW_E_INVALID, "ip: \"%s\" is not an IPv4 address", o->ip);
    d->host_addr = o->ip != NULL ? sw_ip4_number(ip) : 0;
    for (size_t i = 0; i < o->ulimits.n; i++)
        if (ctr_defaults_set_ulimit(d, o->ulimits.items[i], err) < 0)
            return sw_err_wrap(err, "default-ulimit");
    return 0;
}

static int settle_networks(struct options *o, struct sw_err *err)
{
    struct net_defaults *d = &o->a.networks;
    struct sw_hostport page;
    struct sw_err ignored;

    *d = (struct net_defaults){ .bridge_mtu = (uint32_t)o->mtu,
                                .iscsi = (enum net_iscsi)o->link_local_iscsi,
                                .forward_no_drop = o->ip_forward_no_drop };
    /* "allow" is an exception from the default of drop-link-local, but not from an explicit "true". */
    if (o->a.drop_link_local && is_set(o, "drop-link-local"))
        d->iscsi = NET_ISCSI_DROP;
    if (sw_hostport_parse(o->a.visualizer_addr, 0, &page, &ignored) == 0)
        d->page_port = page.port;
    if (o->mtu != 0 && o->mtu < MTU_MIN)
        return sw_err_set(err, SW_E_INVALID, "mtu: %d is less than %d", (int)o->mtu, MTU_MIN);
    if (o->bip != NULL && net_defaults_set_bridge(d, o->bip, err) < 0)
        return sw_err_wrap(err, "bip");
    for (size_t i = 0; i < o->pools.n; i++)
        if (net_defaults_add_pool(d, o->pools.items[i], err) < 0)
            return sw_err_wrap(err, "default-address-pool");
    return 0;
}

/* It is sent in a header, and tools parse it as a version number. */
static int settle_reported_version(struct options *o, struct sw_err *err)
{
    static const char allowed[] = "0123456789abcdefghijklmnopqrstuvwxyz.+-";
    const char *v = o->a.reported_version;

    if (v == NULL || *v == '\0')
        o->a.reported_version = NULL;
    else if (*v < '0' || *v > '9' || strspn(v, allowed) != strlen(v) || strlen(v) > VERSION_MAX)
        return sw_err_set(err, SW_E_INVALID,
                          "reported-version: \"%.64s\" is not a version such as 28.3.0", v);
    return 0;
}

int options_settle(struct options *o, struct sw_err *err)
{
    SW_CLEANUP(pb_free_ptr) Swarm__V1__LogDriver *driver = NULL;
    SW_CLEANUP(pb_free_ptr) Swarm__V1__Resources *resources = NULL;
    struct host_address host;
    char metrics[METRICS_ADDRESS_MAX];

    o->a.log_level = sw_log_levels[o->log_level];
    o->a.log_opts = o->log_opts.items;
    o->a.n_log_opts = o->log_opts.n;
    if (o->a.audit_log_bytes != 0 && o->a.audit_log_bytes < AUDIT_BYTES_MIN)
        return sw_err_set(err, SW_E_INVALID, "audit-log-size: must be 0 or at least 64k");
    for (size_t i = 0; i < o->a.labels.n; i++) {
        const char *label = o->a.labels.items[i];

        if (label[0] == '=' || strchr(label, '=') == NULL || !sw_text_is_utf8(label))
            return sw_err_set(err, SW_E_INVALID, "label: \"%s\" is not NAME=VALUE", label);
    }
    for (size_t i = 0; i < o->a.hosts.n; i++)
        if (host_address_parse(o->a.hosts.items[i], o->a.tlsverify, &host, err) < 0)
            return err->code;
    if (o->a.metrics_addr != NULL && o->a.metrics_addr[0] != '\0' &&
        metrics_address_parse(o->a.metrics_addr, metrics, err) < 0)
        return sw_err_wrap(err, "metrics-addr");
    if (settle_containers(o, err) < 0 || settle_networks(o, err) < 0 ||
        settle_reported_version(o, err) < 0 ||
        resources_parse(&resources, o->a.resources.items, o->a.resources.n, err) < 0)
        return err->code;
    return log_driver_parse(o->a.log_driver, o->a.log_opts, o->a.n_log_opts, &driver, err);
}
