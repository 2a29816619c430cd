/*
 * Classic BPF filters that limit packet sockets to the relevant ARP and NDP frames.
 */
#ifndef METALLB_LAYER2_FILTER_H
#define METALLB_LAYER2_FILTER_H

/* Attach the filter to a packet socket before it is bound. Return 0 or -errno. */
int filter_attach_arp(int fd);
int filter_attach_ndp(int fd);

#endif
