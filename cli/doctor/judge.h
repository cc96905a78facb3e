/* SPDX-License-Identifier: Apache-2.0
 * judge.h - what the checks in this folder share. A "node" is an element of the facts' "Nodes". */
#ifndef SWARM_CLI_DOCTOR_JUDGE_H
#define SWARM_CLI_DOCTOR_JUDGE_H

#include "cli/base/js.h"

#define SHOW_LOG  "journalctl -u swarmd -n 50"
#define SHOW_DISK "swarm system df"
#define KEEP_RULES                                                                                 \
    "Rules added with nft or iptables are lost at a reboot; add them to your firewall's "          \
    "configuration too."

struct judge {
    const json_t *facts;
    const json_t *nodes;
    json_t *by_id; /* node ID -> node */
    json_t *
        inbound; /* node ID -> {"Manager" or "Peer": {result: true}}: how connections to it ended */
    json_t *found; /* findings, by what makes two of them equal */
};

enum severity { SEVERITY_ERROR, SEVERITY_WARNING, SEVERITY_UNCHECKED, SEVERITIES };

/* The strings are borrowed. Text from a node may appear in them only if is_word() accepts it. */
struct finding {
    enum severity severity;
    const char *check; /* the topic, such as "firewall" */
    const char *summary;
    const char *advice;  /* NULL: none */
    const char *fix;     /* a shell command that removes the cause; NULL if none is known */
    const char *inspect; /* used without @fix: a shell command that shows more */
    bool on_manager;     /* the command is run once on a manager, instead of on each node */
};

/* ---- report.c ---- */

/** report_add() - record @f for @node, or for the whole swarm if that is NULL. Equal findings are
 * merged. Nothing is recorded for a node that was not selected. @format gives the node's detail, and
 * may contain any text. */
void report_add(struct judge *j, const struct finding *f, const json_t *node, const char *format,
                ...) __attribute__((format(printf, 4, 5)));
/** report_finish() - Return: the report; release with json_decref(). */
json_t *report_finish(const struct judge *j);
/** report_text() - Return: @text as a string of printable ASCII; release with json_decref(). */
json_t *report_text(const char *text);
/** is_word() - true if @s has no special meaning for a shell, for nft, or as an option. */
bool is_word(const char *s);
const char *node_name(const json_t *node); /* borrowed */
/** has_cluster() - false if the facts are those of one node only. */
bool has_cluster(const struct judge *j);
/** node_has_left() - true if the list of problems says so of @node. */
bool node_has_left(const struct judge *j, const json_t *node);
/** node_is_down() - true if the leader has no session with @node. */
bool node_is_down(const json_t *node);
/** node_is_disconnected() - true if @node has no session but keeps its tasks. Implies node_is_down(). */
bool node_is_disconnected(const json_t *node);

/* ---- firewall.c ---- */

/** firewall_filters() - true if @node has a chain at @hook ("input", "output") that may drop the
 * traffic between nodes. */
bool firewall_filters(const json_t *node, const char *hook);
/** firewall_filters_any() - true if firewall_filters() is true for either hook. */
bool firewall_filters_any(const json_t *node);
/** firewall_open() - append to @commands those that accept the destination port @port of @protocol
 * ("tcp", "udp") in these chains. */
void firewall_open(struct strv *commands, const json_t *node, const char *hook, unsigned port,
                   const char *protocol);
/** judge_forwarding() - check that @node forwards the traffic of containers. */
void judge_forwarding(struct judge *j, const json_t *node);

/* ---- replicated.c ---- */

/** judge_replicated() - check the facts' "ReplicatedVolumes". */
void judge_replicated(struct judge *j);
/** replicated_waits_for_node() - true if @node has a copy of a volume that is unavailable or frozen. */
bool replicated_waits_for_node(const struct judge *j, const json_t *node);

/* ---- problems.c ---- */

/** judge_problem_list() - report the facts' "Problems", except for what other checks diagnose. */
void judge_problem_list(struct judge *j);
/** judge_reported_problem() - report the node problem @reported as the list would, if the list has a
 * kind of that name. Return: false if it has none. */
bool judge_reported_problem(struct judge *j, const json_t *node, const json_t *reported);
/** problem_of_node() - Return: the listed problem of @node with @kind, borrowed; NULL if there is none.
 * @is_pending: set if there is one */
const json_t *problem_of_node(const struct judge *j, const json_t *node, const char *kind,
                              bool *is_pending);

/* ---- the other checks, one per file ---- */

void judge_machine(struct judge *j, const json_t *node);  /* the startup checks of swarmd */
void judge_problems(struct judge *j, const json_t *node); /* node problems */
void judge_ports(struct judge *j);                        /* TCP ports; fills j->inbound */
void judge_overlay(struct judge *j);                      /* the UDP port and the MTU */
void judge_vxlan(struct judge *j, const json_t *node);    /* the port of unencrypted networks */
void judge_cluster(struct judge *j); /* quorum, nodes that are down, versions */

/** ports_report_closed() - report that @port of @node is closed in @directions (INBOUND, OUTBOUND), with
 * the commands for its firewall. @detail may contain any text. */
void ports_report_closed(struct judge *j, const json_t *node, unsigned port, const char *protocol,
                         unsigned directions, const char *detail);
#define INBOUND  1u
#define OUTBOUND 2u
/** ports_saw() - true if a connection to the manager port (@manager) or peer port of @node ended with
 * @result. */
bool ports_saw(const struct judge *j, const json_t *node, bool manager, const char *result);
/** addr_port() - the port of "host:port"; 0 if there is none. */
unsigned addr_port(const char *addr);
/** node_at() - a node of which only the address @addr is known. Release with json_decref(). */
json_t *node_at(const char *addr);

#endif
