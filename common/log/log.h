/* SPDX-License-Identifier: Apache-2.0
 * log.h - logging, one line per event: "<time> <level> <program>: event key=value ...".
 *
 * If standard error is connected to the systemd journal, the time is omitted and the level becomes
 * the priority: "<4>program: event ...".
 *
 * Lower case, event first, then key=value pairs; never secrets. Thread-safe: a line is one
 * write(2). */
#ifndef SWARM_COMMON_LOG_LOG_H
#define SWARM_COMMON_LOG_LOG_H

enum sw_log_level { SW_LOG_DEBUG, SW_LOG_INFO, SW_LOG_WARN, SW_LOG_ERROR };

/** Names of the levels in their order, NULL at the end: choices of an option --log-level. */
extern const char *const sw_log_levels[];

/** sw_log_init() - @program is borrowed for the life of the process. Lines go to descriptor 2. Call
 * before other threads start. */
void sw_log_init(const char *program, enum sw_log_level level);
/** sw_log_threshold() - the lowest level that is printed; to skip costly arguments. Any thread. */
enum sw_log_level sw_log_threshold(void);
/** sw_log() - print one line, 2 KiB at most; control characters become "?". Keeps errno. Any
 * thread. Called through the macros below. */
void sw_log(enum sw_log_level level, const char *fmt, ...) __attribute__((format(printf, 2, 3)));

#define log_debug(...)                                                                             \
    do {                                                                                           \
        if (sw_log_threshold() <= SW_LOG_DEBUG)                                                    \
            sw_log(SW_LOG_DEBUG, __VA_ARGS__);                                                     \
    } while (0)
#define log_info(...)  sw_log(SW_LOG_INFO, __VA_ARGS__)
#define log_warn(...)  sw_log(SW_LOG_WARN, __VA_ARGS__)
#define log_error(...) sw_log(SW_LOG_ERROR, __VA_ARGS__)

#endif
