/* SPDX-License-Identifier: Apache-2.0 */
/*
 * Parses a Service's requested IPs, pool, IP families and sharing key from its spec and
 * annotations. Accepts both the metallb.io/ prefix and the deprecated metallb.universe.tf/. No I/O.
 */
#ifndef OPERATOR_REQUEST_H
#define OPERATOR_REQUEST_H

#include "metallb/keys.h"
#include "operator/ipam/allocator.h"

#define ANNOTATION_POOL      "metallb.io/address-pool"
#define ANNOTATION_SHARING   "metallb.io/allow-shared-ip"
#define ANNOTATION_LAST_IPS  "metallb.io/last-allocated-ips"
#define REQUEST_IPS_TEXT_MAX 1024u /* maximum length of ANNOTATION_IPS in bytes */

/*
 * Returns the value (borrowed) of a metallb.io/ annotation, even if it is empty. If the annotation
 * is absent, falls back to the deprecated prefix and then to "".
 */
const char *request_annotation(const struct service *svc, const char *stable_key);
/* Reports whether any annotation has the deprecated prefix. */
bool request_has_deprecated(const struct service *svc);
/*
 * Parses the IPs requested by the loadBalancerIPs annotation or spec.loadBalancerIP; out->n is 0 if
 * there are none. Returns false with err if the value is invalid, or if both the annotation and the
 * field are set.
 */
bool request_ips(const struct service *svc, struct alloc_ips *out, struct err *err);
/* Returns the IPs in ANNOTATION_LAST_IPS; none if the annotation is absent or malformed. */
struct alloc_ips request_last_ips(const struct service *svc);
/* Sets fam to the families of ips. Fails if ips is empty or has two IPs of one family. */
bool request_families_of(const struct alloc_ips *ips, bool fam[FAM_COUNT], struct err *err);
/* Sets fam to the families of the cluster IPs. Fails if those are missing or invalid. */
bool request_families(const struct service *svc, bool fam[FAM_COUNT], struct err *err);
/* Returns spec.ipFamilyPolicy, which defaults to SingleStack. */
enum alloc_policy request_policy(const struct service *svc);
/*
 * Returns the selector as a string if externalTrafficPolicy is Local, else "". The caller frees it.
 */
char *request_backend_key(const struct service *svc);
/*
 * Parses an entry of spec.externalIPs or of the status, where the API server and kube-proxy accept
 * leading zeros (ParseIPSloppy). Returns false if the text is not an IP.
 */
bool request_parse_legacy_ip(const char *text, struct ip *ip);

#endif
