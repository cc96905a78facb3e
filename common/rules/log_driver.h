/* SPDX-License-Identifier: Apache-2.0
 * log_driver.h - validate log drivers and their options, and parse their server addresses. Pure.
 *
 * Names, defaults and error messages are those of dockerd (moby daemon/logger), because clients
 * match them. */
#ifndef SWARM_COMMON_RULES_LOG_DRIVER_H
#define SWARM_COMMON_RULES_LOG_DRIVER_H

#include <stdbool.h>
#include <stddef.h>
#include <stdint.h>

#include "common/base/err.h"

/* The names of all drivers and of all their options. Both lists are NULL-terminated. */
extern const char *const sw_log_drivers[];
extern const char *const sw_log_options[];

struct sw_log_option { /* borrowed */
    const char *key, *value;
};

/** sw_log_driver_sends() - true if the driver forwards logs to a server or the journal; false for
 * "none" and the drivers that write a local file. */
bool sw_log_driver_sends(const char *driver);
/** sw_log_driver_check() - validate a driver and its options. Return: 0; SW_E_INVALID. */
[[nodiscard]] int sw_log_driver_check(const char *driver, const struct sw_log_option *o, size_t n,
                                      struct sw_err *err);

#define SW_LOG_HOST_MAX 256

struct sw_log_address {
    char scheme[12]; /* "udp", "tcp", "tcp+tls", "tls", "unix", "unixgram"; "": local syslog */
    char host[SW_LOG_HOST_MAX]; /* or the path of a socket */
    char port[6];
};
/** sw_log_address() - the destination of a forwarding driver: its option "<driver>-address", or the
 * default. Return: 0; SW_E_INVALID. */
[[nodiscard]] int sw_log_address(const char *driver, const struct sw_log_option *o, size_t n,
                                 struct sw_log_address *out, struct sw_err *err);

/** sw_log_option() - the value of option @key, or "" if it is absent. */
const char *sw_log_option(const struct sw_log_option *o, size_t n, const char *key);
/** sw_log_true() - parse a boolean like Go's strconv.ParseBool, with "" as false. Return: false if
 * @text is not a boolean. */
bool sw_log_true(const char *text, bool *out);
/** sw_log_facility() - the number of a syslog facility: "daemon", "3" and "" all give 3. Return: -1
 * if it is unknown. */
[[nodiscard]] int sw_log_facility(const char *name);

#endif
