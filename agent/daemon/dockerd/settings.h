/* SPDX-License-Identifier: Apache-2.0
 * settings.h - translate Docker's daemon.json into swarmd options. No I/O.
 *
 * Keys that only make sense together, such as a log driver and its options, form one setting.
 * Source: dockerd(8), "Daemon configuration file". */
#ifndef SWARM_AGENT_DAEMON_DOCKERD_SETTINGS_H
#define SWARM_AGENT_DAEMON_DOCKERD_SETTINGS_H

#include "common/base/err.h"
#include "common/base/strs.h"

struct dockerd_setting {
    const char *key; /* the first of the setting's keys that is present in the file */
    /* every option of the setting, even those without a value in the file */
    struct sw_strs touches;
    struct sw_strs words; /* option, value, option, value ... */
};

struct dockerd_reader {
    /** take() - receives one translated setting, which is valid only during the call. */
    void (*take)(void *arg, const struct dockerd_setting *s);
    /** leave() - reports a key that swarmd cannot honor, and why. Both strings are borrowed. */
    void (*leave)(void *arg, const char *key, const char *why);
    void *arg;
};

/**
 * dockerd_settings_read() - parse daemon.json and report each setting to @to
 * @text: already normalized by sw_text_clean()
 *
 * A key whose value matches swarmd's fixed behavior is not reported.
 *
 * Return: 0; SW_E_INVALID with the prefix "line N: ", before any callback has run.
 */
[[nodiscard]] int dockerd_settings_read(const char *text, const struct dockerd_reader *to,
                                        struct sw_err *err);

#endif
