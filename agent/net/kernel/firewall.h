/* SPDX-License-Identifier: Apache-2.0
 * firewall.h - parses listings of the host's firewall and plans the iptables commands that let
 * container traffic through it. Does no I/O; firewall.c runs the commands. */
#ifndef SWARM_AGENT_NET_KERNEL_FIREWALL_H
#define SWARM_AGENT_NET_KERNEL_FIREWALL_H

#include <stdbool.h>
#include <stddef.h>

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

/** firewall_drops() - whether an nftables chain, as printed by "nft list chain", drops packets by
 * its policy or by an unconditional rule. */
bool firewall_drops(const char *chain);
/** firewall_names_our_links() - whether the listing of a table or chain names swarmd's interfaces,
 * in which case the administrator is assumed to have allowed for them. */
bool firewall_names_our_links(const char *listing);

#endif
