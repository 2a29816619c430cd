/* SPDX-License-Identifier: Apache-2.0 */
/*
 * The list of findings that the checks fill, and its filter. No I/O.
 */
#ifndef CLI_CHECKS_FINDINGS_H
#define CLI_CHECKS_FINDINGS_H

#include "operator/cli/model/cluster.h"

/* From worst to best. */
enum severity {
	BAD,     /* "bad": a failure */
	WARN,    /* "warning": needs attention, or is a tenant's mistake */
	WAIT,    /* "waiting": a normal transition that ends by itself */
	UNKNOWN, /* "unknown": could not be checked */
	NOTE,    /* "note": advice */
	OK,      /* "ok": a passed check */
	HIDDEN,  /* does not concern the selected Service */
};

/* The objects of a finding, by name. A finding without any is about the installation. */
struct finding_subject {
	const char *service, *pool, *peer, *node;
	/*
	 * Replaces "{}" in the message. Findings that differ only in this struct are merged, and
	 * list their labels. A following "is", "has" or "reports" then becomes plural.
	 */
	const char *label;
	/*
	 * Clients fail. With `service`, the finding is BAD for that Service, whatever its severity.
	 * Otherwise, a BAD finding stays BAD for the announced Services that use all of the
	 * objects.
	 */
	bool outage;
	bool layer2, bgp; /* It concerns only this protocol. `peer` implies `bgp`. */
};
#define ABOUT(...) ((struct finding_subject){__VA_ARGS__})

struct finding {
	const char *check, *message;
	const char *topic; /* Equal findings of one topic are merged, under the first check. */
	const char *fix, *command; /* see struct fix; "" if there is none */
	const char *since;         /* RFC 3339, or NULL */
	enum severity severity;
	struct finding_subject about;
};

struct checker {
	const struct facts *f;
	struct cluster *cluster;
	const char *check;        /* name of the running check */
	const char *topic;        /* of its findings; NULL for its name */
	struct finding *findings; /* Their strings are in the cluster's arena. */
	size_t n_findings, cap_findings;
	size_t n_problems; /* the running check's findings that are BAD, WARN or UNKNOWN */
	bool has_failed;   /* One of them is BAD. */
	bool lacks_data;   /* The running check lacks a fact, so its OK findings are dropped. */
	uint64_t reported; /* the missing facts that a finding has named, as FACT_BIT()s */
};

/*
 * Adds a finding for the running check, and copies all strings. `fix` is the text of the remedy
 * (see struct fix), or NULL. The result is valid until the next call, or NULL for a dropped
 * finding.
 */
struct finding *check_report_on(struct checker *ck, struct finding_subject about,
				enum severity severity, const char *fix, const char *fmt, ...)
	__attribute__((format(printf, 5, 6)));
/* Adds a finding about the installation. */
#define check_report(ck, ...) check_report_on(ck, ABOUT(0), __VA_ARGS__)
/* Adds a command to the last finding, which must not be OK. For `fmt`, see fix_suggest(). */
void check_suggest(struct checker *ck, const char *fmt, ...) __attribute__((format(printf, 2, 3)));
/* Sets the remedy of the last finding, which must not be OK. */
void check_set_fix(struct checker *ck, const struct fix *fix);
/* Adds an OK finding unless the running check has found a problem. */
#define check_pass(ck, ...) ((ck)->n_problems ? NULL : check_report(ck, OK, NULL, __VA_ARGS__))
/*
 * Records that the running check lacks a fact. `doctor` gets one UNKNOWN finding per check, and the
 * other commands one per fact.
 */
void check_report_missing(struct checker *ck, enum fact fact);
/* Returns a fact that the check needs only sometimes. Reports a missing fact, and returns NULL. */
json_object *check_require(struct checker *ck, enum fact fact);

/* Sets has_problem and has_warning of the Services that are served. */
void findings_mark_services(const struct checker *ck);
/* Filters and merges the findings; see checks_run(). */
json_object *findings_select(const struct checker *ck, const char *service);

#endif
