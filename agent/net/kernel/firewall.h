/* SPDX-License-Identifier: Apache-2.0
 * firewall.h - parses listings of the host's firewall and plans the iptables commands that let
 * container traffic through it. Only kern_firewall_inspect() does I/O; firewall.c runs the commands. */
#ifndef SWARM_AGENT_NET_KERNEL_FIREWALL_H
#define SWARM_AGENT_NET_KERNEL_FIREWALL_H

#include <stdbool.h>
#include <stddef.h>

#include "common/base/err.h"

#define FIREWALL_USER_CHAIN "DOCKER-USER"
#define FIREWALL_STEPS_MAX  8
#define FIREWALL_ARGS_MAX   8

/* One iptables command: its arguments without the program name, terminated by NULL. The strings are
 * static or borrowed. */
struct firewall_step {
    const char *args[FIREWALL_ARGS_MAX];
};

/**
 * firewall_plan() - compute the commands that add or remove swarmd's rules in the filter table
 * @listing: the output of "iptables -S"
 * @add:     if true, FORWARD must jump to DOCKER-USER and then accept swarmd's interfaces. If
 *           false, those rules are removed, and so is DOCKER-USER if it is empty and dockerd does
 *           not use it.
 * @out:     space for FIREWALL_STEPS_MAX commands, to be run in order as one transaction
 *
 * Return: the number of commands; 0 if nothing has to change.
 */
size_t firewall_plan(const char *listing, bool add, struct firewall_step *out);

/** firewall_plan_link() - like firewall_plan(), for one interface whose name the user chose when
 * creating a network. @out borrows @link. */
size_t firewall_plan_link(const char *listing, const char *link, bool add,
                          struct firewall_step *out);

/** firewall_plan_replication() - like firewall_plan(), for the rule in INPUT that accepts the
 * connections of replicated volumes. */
size_t firewall_plan_replication(const char *listing, bool add, struct firewall_step *out);

/** firewall_drops() - whether an nftables chain, as printed by "nft list chain", drops packets by
 * its policy or by an unconditional rule. */
bool firewall_drops(const char *chain);
/** firewall_names_our_links() - whether the listing of a table or chain names swarmd's interfaces,
 * in which case the administrator is assumed to have allowed for them. */
bool firewall_names_our_links(const char *listing);
/** firewall_may_accept_new() - whether a rule of an nftables chain accepts any new connections, or passes
 * them to another chain that might. */
bool firewall_may_accept_new(const char *chain);
/** firewall_may_drop() - whether an nftables chain drops or rejects any packets, or passes them to
 * another chain that might. */
bool firewall_may_drop(const char *chain);
/** firewall_iptables_may_drop() - the same for the built-in @chain in the output of "iptables -S". */
bool firewall_iptables_may_drop(const char *listing, const char *chain);
/** firewall_iptables_drops_input() - whether INPUT drops packets by its policy or by an unconditional
 * rule, in the output of "iptables -S". */
bool firewall_iptables_drops_input(const char *listing);
/** firewall_iptables_is_ufw() - whether the output of "iptables -S" shows an enabled ufw. */
bool firewall_iptables_is_ufw(const char *listing);

#define FIREWALL_CHAINS_MAX 24

/* A base chain of other software. */
struct firewall_chain {
    const char *hook; /* static: "input", "output" or "forward" */
    const char *tool; /* static: "nft", "iptables", "ufw" or "firewalld" */
    char family[16];  /* "ip", "ip6" or "inet" */
    char table[128];
    char name[128];
    bool may_accept; /* a forward chain whose other rules may accept container traffic */
};

struct firewall_report {
    /* The input and output chains that may drop packets, and the forward chains that drop container
     * traffic. Any beyond the limit are left out. */
    struct firewall_chain chains[FIREWALL_CHAINS_MAX];
    size_t n;
    bool forwarding_off; /* net.ipv4.ip_forward was disabled after swarmd had enabled it */
};

struct kern;

/** kern_firewall_inspect() - describe the host's firewall without changing it. It blocks, so call it
 * from a job. Return: 0; < 0 if the nftables chains cannot be listed. */
[[nodiscard]] int kern_firewall_inspect(struct kern *k, struct firewall_report *out,
                                        struct sw_err *err);

#endif
