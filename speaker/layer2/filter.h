/*
 * Classic BPF filters that limit packet sockets to the relevant ARP and NDP frames.
 */
#ifndef METALLB_LAYER2_FILTER_H
#define METALLB_LAYER2_FILTER_H

/* Attaches the ARP filter to a packet socket. Call before bind(). Returns 0 or -errno. */
int filter_attach_arp(int fd);
/* Attaches the NDP filter to a packet socket. Call before bind(). Returns 0 or -errno. */
int filter_attach_ndp(int fd);

#endif
