# SPDX-License-Identifier: Apache-2.0
"""Floods the network with ARP requests."""

import socket

# Uses sendmmsg, because Python cannot make 100,000 send calls per second.
FLOOD = """
import ctypes, os, socket, sys, time

class Piece(ctypes.Structure):
    _fields_ = [("base", ctypes.c_char_p), ("len", ctypes.c_size_t)]

class Header(ctypes.Structure):  # struct msghdr
    _fields_ = [("name", ctypes.c_void_p), ("name_len", ctypes.c_uint), ("pieces", ctypes.POINTER(Piece)),
                ("n_pieces", ctypes.c_size_t), ("control", ctypes.c_void_p), ("control_len", ctypes.c_size_t),
                ("flags", ctypes.c_int)]

class Message(ctypes.Structure):  # struct mmsghdr
    _fields_ = [("header", Header), ("sent", ctypes.c_uint)]

frames = [bytes.fromhex(line) for line in sys.stdin]
frames *= 256 // len(frames)
pieces = [Piece(frame, len(frame)) for frame in frames]
messages = (Message * len(frames))(*(Message(Header(pieces=ctypes.pointer(piece), n_pieces=1)) for piece in pieces))
child = os.fork()
sock = socket.socket(socket.AF_PACKET, socket.SOCK_RAW)
sock.bind(("eth0", 0))
send = ctypes.CDLL(None, use_errno=True).sendmmsg
sent, until = 0, time.monotonic() + float(sys.argv[1])
while time.monotonic() < until:
    done = send(sock.fileno(), messages, len(frames), 0)
    if done < 0:
        raise OSError(ctypes.get_errno(), "sendmmsg")
    sent += done
os.write(1, b"%d\\n" % sent)
if child:
    os.waitpid(child, 0)
"""


def mac_bytes(client, device="eth0"):
    def read():
        with socket.socket(socket.AF_PACKET, socket.SOCK_RAW) as sock:
            sock.bind((device, 0))
            return sock.getsockname()[4]

    return client.ns.call(read)
