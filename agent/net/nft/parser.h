/* SPDX-License-Identifier: Apache-2.0
 * parser.h - what the files of the translator share. Private to this folder.
 *
 * The first error is kept, and the input then appears to have ended. A function therefore need not
 * check each step, but must leave its outputs in a state that is safe to encode. */
#ifndef SWARM_AGENT_NET_NFT_PARSER_H
#define SWARM_AGENT_NET_NFT_PARSER_H

#include <netinet/in.h> /* must precede the kernel's headers */

#include <linux/netfilter.h>
#include <linux/netfilter/nf_tables.h>

#include "agent/net/nft/translate.h"
#include "common/base/macro.h"

#define NFT_WORD_MAX   96 /* bytes, with the terminator; enough for a range of IPv6 addresses */
#define NFT_FIELDS_MAX 5  /* of a concatenation: its 32-bit type ID has six bits for each */
#define NFT_FIELD_MAX  16 /* bytes */
#define NFT_VALUE_MAX  (NFT_FIELDS_MAX * NFT_FIELD_MAX)
#define NFT_ALIGN(n)   (((size_t)(n) + 3) & ~(size_t)3) /* of attributes and of registers */

struct nft_word {
    char s[NFT_WORD_MAX];
};

/* Assigning an earlier token to the parser makes it read from there again. */
struct nft_token {
    const char *at;
    size_t len; /* with the quotes of a string; 0 at the end of the line */
};

struct nft_parser {
    struct nft_token token; /* the next one */
    uint32_t line;
    char error[160]; /* empty: none */
    struct nft_schema *schema;
    struct sw_buf *batch;
    size_t message;  /* offset in @batch of the latest message */
    uint32_t set_id; /* the latest ID given to a set of this batch */

    /* The current command. */
    uint8_t family;
    struct nft_word table;

    /* The current rule. Its anonymous sets must precede it in @batch, so it is collected here. */
    struct sw_buf exprs;
    uint16_t ether_type; /* the network protocol that it has matched so far; 0: none */
    uint8_t l4proto;     /* likewise, the transport protocol */
    bool is_ethernet;    /* likewise, the link type */
};

/* An array of these ends with a NULL name. */
struct nft_symbol {
    const char *name;
    uint32_t value;
};

/* ---- lexer.c --------------------------------------------------------------------------------- */

void nft_fail(struct nft_parser *p, const char *fmt, ...) __attribute__((format(printf, 2, 3)));
void nft_expected(struct nft_parser *p, const char *what); /* fail at the next token */
bool nft_failed(const struct nft_parser *p);
void nft_advance(struct nft_parser *p);
/** nft_accept() - consume the tokens of @phrase, which spaces separate, if all of them are next. */
bool nft_accept(struct nft_parser *p, const char *phrase);
void nft_expect(struct nft_parser *p, const char *phrase);
bool nft_accept_symbol(struct nft_parser *p, const struct nft_symbol *symbols, uint32_t *value);
uint32_t nft_parse_symbol(struct nft_parser *p, const struct nft_symbol *symbols, const char *what);
struct nft_word nft_parse_word(struct nft_parser *p);   /* any token, as it is written */
struct nft_word nft_parse_name(struct nft_parser *p);   /* an identifier */
struct nft_word nft_parse_string(struct nft_parser *p); /* without its quotes */
uint32_t nft_parse_number(struct nft_parser *p, uint32_t max);
/** nft_parse_quantity() - a number that is joined to one of @units, such as "5d". */
uint32_t nft_parse_quantity(struct nft_parser *p, const struct nft_symbol *units, uint32_t *unit);
/** nft_integer() - convert decimal or hexadecimal @text into @len bytes in network byte order. */
bool nft_integer(const char *text, uint8_t *out, size_t len);

/* ---- value.c --------------------------------------------------------------------------------- */

/* The kernel stores these numbers with a set, and nft prints the elements accordingly. */
enum nft_type_id {
    TYPE_VERDICT = 1,
    TYPE_NF_PROTO = 2,
    TYPE_INTEGER = 4,
    TYPE_IPV4_ADDR = 7,
    TYPE_IPV6_ADDR = 8,
    TYPE_ETHER_ADDR = 9,
    TYPE_ETHER_TYPE = 10,
    TYPE_INET_PROTO = 12,
    TYPE_INET_SERVICE = 13,
    TYPE_ICMP_TYPE = 14,
    TYPE_TCP_FLAG = 15,
    TYPE_MARK = 19,
    TYPE_IFACE_INDEX = 20,
    TYPE_CLASSID = 23,
    TYPE_UID = 24,
    TYPE_CT_STATE = 26,
    TYPE_CT_DIR = 27,
    TYPE_CT_STATUS = 28,
    TYPE_ICMPV6_TYPE = 29,
    TYPE_PKT_TYPE = 31,
    TYPE_DEVGROUP = 35,
    TYPE_FIB_ADDRTYPE = 38,
    TYPE_BOOLEAN = 39,
    TYPE_IFNAME = 41,
};

struct nft_type {
    uint8_t id;
    uint8_t len;     /* bytes, at most NFT_FIELD_MAX */
    bool host_order; /* in a register */
};

/* One type, or a concatenation, in which each field is padded to four bytes. */
struct nft_tuple {
    struct nft_type of[NFT_FIELDS_MAX];
    size_t n;
};

/* The contents of registers. */
struct nft_value {
    uint8_t bytes[NFT_VALUE_MAX];
    size_t len;
};

struct nft_interval {
    enum { INTERVAL_SINGLE, INTERVAL_PREFIX, INTERVAL_RANGE } form;
    struct nft_value first, last;
};

struct nft_verdict {
    uint32_t code;
    struct nft_word chain; /* of jump and goto, otherwise empty */
};

struct nft_type nft_type(enum nft_type_id id);
bool nft_type_is_flags(struct nft_type type);
struct nft_tuple nft_tuple(struct nft_type only);
size_t nft_tuple_len(const struct nft_tuple *tuple);
bool nft_tuple_equal(const struct nft_tuple *a, const struct nft_tuple *b);
struct nft_tuple nft_parse_tuple(struct nft_parser *p);
struct nft_value nft_value_of_number(struct nft_type type, uint32_t number);
struct nft_value nft_value_of_text(struct nft_parser *p, struct nft_type type, const char *text);
/** nft_parse_constant() - one value, or flags joined by "|". The value of an interface name with a
 * wildcard is shorter than its type. */
struct nft_value nft_parse_constant(struct nft_parser *p, struct nft_type type);
struct nft_value nft_parse_value(struct nft_parser *p, const struct nft_tuple *tuple);
/** nft_parse_interval() - a value, a prefix or a range. */
struct nft_interval nft_parse_interval(struct nft_parser *p, const struct nft_tuple *tuple);
bool nft_accept_verdict(struct nft_parser *p, struct nft_verdict *verdict);

/* ---- message.c ------------------------------------------------------------------------------- */

/** nft_message_begin() - start a message of @type (NFT_MSG_*) about the current table. */
void nft_message_begin(struct nft_parser *p, uint16_t type, uint16_t flags);
void nft_message_end(struct nft_parser *p);
void nft_batch_begin(struct nft_parser *p);
void nft_batch_end(struct nft_parser *p, bool commit);

/* These append one attribute. Numbers are converted to network byte order. */
void nft_put(struct sw_buf *b, uint16_t attr, const void *data, size_t len);
void nft_put_u8(struct sw_buf *b, uint16_t attr, uint8_t value);
void nft_put_u32(struct sw_buf *b, uint16_t attr, uint32_t value);
void nft_put_u64(struct sw_buf *b, uint16_t attr, uint64_t value);
void nft_put_string(struct sw_buf *b, uint16_t attr, const char *value);
void nft_put_value(struct sw_buf *b, uint16_t attr, const struct nft_value *value);
void nft_put_verdict(struct sw_buf *b, uint16_t attr, const struct nft_verdict *verdict);
/** nft_nest_begin() - start a nested attribute, which must stay below 64 KiB. Return: its offset. */
size_t nft_nest_begin(struct sw_buf *b, uint16_t attr);
void nft_nest_end(struct sw_buf *b, size_t offset);

/* An instruction is what the kernel calls an expression: one step of a rule. */
struct nft_insn {
    size_t outer, data;
};
struct nft_insn nft_insn_begin(struct sw_buf *b, const char *name);
struct nft_insn nft_insn_begin_as(struct sw_buf *b, uint16_t attr, const char *name);
void nft_insn_end(struct sw_buf *b, struct nft_insn insn);
/** nft_register() - the number of the data register at byte @offset, a multiple of four. */
uint32_t nft_register(size_t offset);
void nft_emit_immediate(struct sw_buf *b, size_t offset, const struct nft_value *value);
void nft_emit_cmp(struct sw_buf *b, uint32_t op, const struct nft_value *value); /* at offset 0 */
/** nft_emit_bitwise() - register = (register & @mask) ^ @flip. @flip may be NULL. */
void nft_emit_bitwise(struct sw_buf *b, size_t offset, const struct nft_value *mask,
                      const struct nft_value *flip);
void nft_emit_byteorder(struct sw_buf *b, size_t offset, uint32_t op, uint32_t len);

/* ---- expr.c ---------------------------------------------------------------------------------- */

enum nft_source {
    SOURCE_META,
    SOURCE_CT,
    SOURCE_PAYLOAD,
    SOURCE_FIB,
    SOURCE_NUMGEN,
    SOURCE_SOCKET
};

#define NFT_NO_DIRECTION UINT32_MAX

/* A property of the packet, and the operations on it. */
struct nft_field {
    enum nft_source source;
    uint32_t key; /* NFT_META_*, NFT_CT_*, NFT_PAYLOAD_*_HEADER, NFT_FIB_RESULT_* and so on */
    uint32_t arg; /* the direction (ct), byte offset (payload), flags (fib) or modulus (numgen) */
    struct nft_type type;
    uint32_t shift;              /* bits to the right; applied first */
    struct nft_value mask, flip; /* see nft_emit_bitwise(); empty: none */
};

/* A field, or a concatenation of fields. */
struct nft_expr {
    struct nft_field of[NFT_FIELDS_MAX];
    size_t n;
};

/** nft_accept_expr() - parse an expression if one is next, and emit the protocol tests that its
 * header fields imply. They overwrite the first register, so parse all expressions of a statement
 * before loading one. */
bool nft_accept_expr(struct nft_parser *p, struct nft_expr *e);
void nft_parse_expr(struct nft_parser *p, struct nft_expr *e);
struct nft_tuple nft_expr_type(const struct nft_expr *e);
bool nft_expr_is_plain(const struct nft_expr *e); /* one field without operations */
void nft_emit_load(struct nft_parser *p, const struct nft_expr *e, size_t offset);
void nft_emit_store(struct nft_parser *p, const struct nft_expr *e); /* from offset 0 */
/** nft_note_match() - the rest of the rule sees only packets in which @e equals @value. */
void nft_note_match(struct nft_parser *p, const struct nft_expr *e, const struct nft_value *value);

/* ---- set.c, userdata.c ----------------------------------------------------------------------- */

struct nft_set {
    struct nft_word name;
    uint32_t id;    /* of an anonymous set, otherwise 0 */
    uint32_t flags; /* NFT_SET_* */
    struct nft_tuple key;
    struct nft_tuple data; /* empty unless it is a map */
};

void nft_add_set(struct nft_parser *p);
void nft_add_map(struct nft_parser *p);
void nft_add_elements(struct nft_parser *p);
void nft_delete_elements(struct nft_parser *p);
struct nft_set nft_parse_set_name(struct nft_parser *p); /* of a set in the schema */
/** nft_parse_set() - "@name", or "{ ... }", which adds an anonymous set to the batch. @data is the
 * type of an anonymous map's values, or NULL. */
struct nft_set nft_parse_set(struct nft_parser *p, const struct nft_tuple *key,
                             const struct nft_tuple *data);
/** nft_put_userdata() - append what nft needs to print @set. @key and @data are the expressions of a
 * declaration with "typeof", and otherwise empty. */
void nft_put_userdata(struct nft_parser *p, const struct nft_set *set, const struct nft_expr *key,
                      const struct nft_expr *data);

/* ---- rule.c, translate.c --------------------------------------------------------------------- */

void nft_add_rule(struct nft_parser *p);
void nft_insert_rule(struct nft_parser *p);

extern const struct nft_symbol nft_families[];
extern const struct nft_symbol nft_hooks[]; /* of all families but netdev */

#endif
