"""A fake control plane that lets hack/demo run without Kubernetes binaries.

    python3 -m tests.cluster.apiserver --listen 10.0.0.1:6443 --tls-cert FILE --tls-key FILE --root-ca FILE
                                       --ready-file FILE

Objects are stored in memory. It serves the verbs, watches, tables and discovery that kubectl, the node agents and
MetalLB use, and its controllers create pods and endpoints. There is no authorization, validation, admission or
conversion, and server-side apply never removes fields. Tests use the real control plane (real.py).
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
        running.result()  # raises the exception that stopped the controllers


if __name__ == "__main__":
    asyncio.run(serve(arguments()))
