/* SPDX-License-Identifier: Apache-2.0
 * macro.h - the few macros used everywhere. */
#ifndef SWARM_COMMON_BASE_MACRO_H
#define SWARM_COMMON_BASE_MACRO_H

#include <stddef.h>
#include <stdint.h>

#define SW_ARRAY_LEN(a) (sizeof(a) / sizeof((a)[0]))
#define SW_BIT(n)       (1u << (n))
#define SW_MIN(a, b)    ((a) < (b) ? (a) : (b))
#define SW_MAX(a, b)    ((a) > (b) ? (a) : (b))

#define sw_container_of(p, type, member)                                                           \
    __extension__({                                                                                \
        const __typeof__(((type *)0)->member) *sw_member_p_ = (p);                                 \
        (type *)((uintptr_t)sw_member_p_ - offsetof(type, member));                                \
    })

/* SW_SANITIZED is 1 in builds with AddressSanitizer or ThreadSanitizer. Their runtimes make system
 * calls that our seccomp filters do not allow, and reserve terabytes of address space. */
#if defined(__SANITIZE_ADDRESS__) || defined(__SANITIZE_THREAD__)
#define SW_SANITIZED 1
#elif defined(__has_feature)
#if __has_feature(address_sanitizer) || __has_feature(thread_sanitizer)
#define SW_SANITIZED 1
#endif
#endif
#ifndef SW_SANITIZED
#define SW_SANITIZED 0
#endif

/* One row of an explicit state machine: its name in logs and the states it may move to. */
struct sw_state {
    const char *name;
    unsigned next; /* SW_BIT() of each legal next state */
};

#endif
