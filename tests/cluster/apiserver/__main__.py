"""The imitation of a control plane on which hack/demo runs, so that it needs no Kubernetes to be built first.

    python3 -m tests.cluster.apiserver --listen 10.0.0.1:6443 --tls-cert FILE --tls-key FILE --root-ca FILE --ready-file FILE

Objects live in memory. Served are the verbs, watches, tables and discovery that kubectl, the node agents and the
product's programs use; controllers make Pods, endpoints and the like. Everybody may do everything, objects are taken
as they come (no schemas, no webhooks, no conversion), and `kubectl apply --server-side` adds but takes nothing away.
What depends on more than that is tested on the real servers (real.py).
"""

import argparse
import asyncio
import os
import signal
import ssl

from aiohttp import web

from .controllers import Controllers
from .server import Server
from .store import Store


def arguments():
    parser = argparse.ArgumentParser(prog="apiserver")
    parser.add_argument("--listen", action="append", required=True, metavar="ADDRESS:PORT")
    for name in ("--tls-cert", "--tls-key", "--root-ca", "--ready-file"):
        parser.add_argument(name, required=True)
    return parser.parse_args()


async def serve(args):
    store = Store()
    with open(args.root_ca, encoding="utf-8") as file:
        controllers = Controllers(store, file.read())
    runner = web.AppRunner(Server(store).application(), access_log=None)
    await runner.setup()
    context = ssl.SSLContext(ssl.PROTOCOL_TLS_SERVER)
    context.load_cert_chain(args.tls_cert, args.tls_key)
    for listen in args.listen:
        host, _, port = listen.rpartition(":")
        await web.TCPSite(runner, host.strip("[]"), int(port), ssl_context=context, backlog=1024).start()
    running = asyncio.create_task(controllers.run())
    stopped = asyncio.Event()
    asyncio.get_running_loop().add_signal_handler(signal.SIGTERM, stopped.set)
    with open(args.ready_file + ".new", "w", encoding="utf-8"):
        os.rename(args.ready_file + ".new", args.ready_file)
    await asyncio.wait([running, asyncio.create_task(stopped.wait())], return_when=asyncio.FIRST_COMPLETED)
    if running.done():
        running.result()  # they end only by an error of ours


if __name__ == "__main__":
    asyncio.run(serve(arguments()))
