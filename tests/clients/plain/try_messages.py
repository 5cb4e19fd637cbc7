#!/usr/bin/env python3
"""Sends the gRPC messages of Nacos clients to running nodes. Needs only Python.

try_messages.py ADDRESS...   HTTP addresses of the nodes, 127.0.0.1:8101 and the like

Services are tried at the first node; configurations are published there and listened to at the last
one. Prints a line for each step that passes, and exits with 1 at the first that fails.
"""

import sys

from link import Link


def connected(address, **setup):
    host, port = address.rsplit(":", 1)
    link = Link(host, int(port) + 1000)
    kind, body = link.ask("ServerCheckRequest", {})
    require("the node accepts clients", kind == "ServerCheckResponse" and body["success"])
    link.set_up({"clientVersion": "try", **setup})
    return link


def require(what, holds):
    if not holds:
        sys.exit(f"failed: {what}")
    print("ok:", what, flush=True)


def done(link, kind, **body):
    answered, response = link.ask(kind, body)
    require(f"{kind}: {answered}", response["success"])
    return response


def instance(port):
    return {"ip": "127.0.0.1", "port": port}


def hosts_until(link, count):
    """Lists may come one by one while several instances are registered."""
    stamp = 0
    while True:
        kind, body = link.hear()
        info = body["serviceInfo"]
        if kind != "NotifySubscriberRequest" or info["lastRefTime"] <= stamp:
            sys.exit(f"failed: each list is newer than the one before: {body}")
        stamp = info["lastRefTime"]
        if len(info["hosts"]) == count:
            return print(f"ok: the subscriber receives {count}", flush=True)


def services(address):
    own, other = connected(address, abilityTable={}), connected(address)
    require("the node sends its abilities", own.hear()[0] == "SetupAckRequest")
    done(other, "SubscribeServiceRequest", serviceName="try-messages", subscribe=True)
    done(own, "InstanceRequest", serviceName="try-messages", type="registerInstance",
         instance=instance(8081))
    hosts_until(other, 1)
    done(own, "BatchInstanceRequest", serviceName="try-messages", type="batchRegisterInstance",
         instances=[instance(port) for port in (8081, 8082, 8083)])
    hosts_until(other, 3)
    own.close()
    hosts_until(other, 0)
    other.close()


def configurations(first, last):
    own, other = connected(first), connected(last)
    named = {"dataId": "try-messages", "group": "DEFAULT_GROUP"}
    done(own, "ConfigRemoveRequest", **named)
    done(other, "ConfigBatchListenRequest", listen=True,
         configListenContexts=[{**named, "tenant": "public"}])
    for content in ("a: 1\r\n", "a: \U0001f600"):
        done(own, "ConfigPublishRequest", **named, content=content)
        kind, body = other.hear()
        require("the listener is notified", kind == "ConfigChangeNotifyRequest"
                and body["tenant"] == "public")
        require("and reads it", done(other, "ConfigQueryRequest", **named)["content"] == content)
    done(own, "ConfigRemoveRequest", **named)
    other.hear()
    kind, body = other.ask("ConfigQueryRequest", named)
    require("it is gone", kind == "ConfigQueryResponse" and body["errorCode"] == 300)


if __name__ == "__main__":
    if len(sys.argv) < 2:
        sys.exit(__doc__)
    services(sys.argv[1])
    configurations(sys.argv[1], sys.argv[-1])
