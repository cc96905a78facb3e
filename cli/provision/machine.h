/* SPDX-License-Identifier: Apache-2.0
 * machine.h - run the steps of deploy/install on a machine, over SSH or locally.
 *
 * No text of the user and no secret is part of a command line: the script, its arguments and its
 * input all travel on standard input. All calls block, and each has a deadline. */
#ifndef SWARM_CLI_PROVISION_MACHINE_H
#define SWARM_CLI_PROVISION_MACHINE_H

#include "cli/base/mem.h"
#include "cli/provision/facts.h"

struct machine; /* opaque */

/* Shared by all machines of one command. */
struct login {
    bool accept_host_key;   /* trust and record the key of a host that is not yet known */
    bool password_is_given; /* the user is not asked for another one */
    struct sw_buf password; /* for sudo; the one that was entered last. Empty: none yet */
};

/**
 * machine_open() - log in; ssh may prompt on the terminal
 * @out:         returned; release with machine_free()
 * @destination: copied, as from destination_parse(); NULL for this computer
 * @name:        copied; the prefix of messages
 * @login:       borrowed, must outlive the machine
 *
 * Return: 0; SW_E_UNAVAILABLE with ssh's reason; SW_E_DEADLINE; -errno.
 */
[[nodiscard]] int machine_open(struct machine **out, const char *destination, const char *name,
                               struct login *login, struct sw_err *err);
void machine_free(struct machine *m);
SW_DEFINE_CLEANUP(machine_free, struct machine *);

/** machine_become_root() - run all later steps as root, with sudo unless the user is root. Asks for
 * the password if sudo needs one. Return: 0; SW_E_PERMISSION with the reason; as password_prompt(). */
[[nodiscard]] int machine_become_root(struct machine *m, struct sw_err *err);

/** machine_user() - the name of the user who is logged in; "" for root. Borrowed. */
const char *machine_user(const struct machine *m);

/** machine_address() - the machine's own IP address of the SSH connection; "" if it is not known.
 * Borrowed. */
const char *machine_address(const struct machine *m);

/** machine_say() - print one line of progress on standard output, after the machine's name. */
void machine_say(const struct machine *m, const char *fmt, ...)
    __attribute__((format(printf, 2, 3)));

/**
 * machine_step() - run one step of the script, and show its messages as they arrive
 * @words:  borrowed, ends with NULL; the name of the step and its arguments
 * @input:  borrowed; one line for its standard input, such as a join token. May be NULL
 * @output: its standard output is appended; may be NULL
 *
 * Return: 0; SW_E_PRECONDITION with the script's error; SW_E_UNAVAILABLE if the connection is lost;
 * SW_E_DEADLINE; -errno.
 */
[[nodiscard]] int machine_step(struct machine *m, const char *const *words, const char *input,
                               struct sw_buf *output, struct sw_err *err);
#define MACHINE_WORDS(...) ((const char *const[]){ __VA_ARGS__, NULL })

/** machine_facts() - run the step "facts". Return: as machine_step() and facts_parse(). */
[[nodiscard]] int machine_facts(struct machine *m, struct facts *out, struct sw_err *err);

/** machine_install() - copy and install the package whose bytes are @package (borrowed), and start
 * its swarmd. Return: as machine_step(). */
[[nodiscard]] int machine_install(struct machine *m, const struct sw_buf *package,
                                  bool allow_downgrade, struct sw_err *err);

#endif
