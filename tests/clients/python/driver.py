#!/usr/bin/env python3
"""Drives the public Python client for a test: ../README.md has the commands. driver.py DIRECTORY"""

import asyncio
import contextlib
import json
import os
import sys

from v2.nacos import (BatchRegisterInstanceParam, ClientConfigBuilder, ConfigParam,
                      DeregisterInstanceParam, GRPCConfig, ListInstanceParam, ListServiceParam,
                      NacosConfigService, NacosNamingService, RegisterInstanceParam,
                      SubscribeServiceParam, TLSConfig)

# Clients may print; only answers and events go to the standard output.
OUT = os.fdopen(os.dup(1), "w", encoding="utf-8")
os.dup2(2, 1)


def emit(**message):
    OUT.write(json.dumps(message) + "\n")
    OUT.flush()


def instance_of(given):
    """The fields that registrations and deregistrations share."""
    return {"ip": given["ip"], "port": given["port"], "ephemeral": given.get("ephemeral", True),
            "cluster_name": given.get("clusterName", "")}


class Connection:
    """Created by the command `connect`."""

    def __init__(self, name):
        self.name = name
        self.subscribers = {}
        self.watchers = {}

    async def connect(self, directory, servers, user=None, password=None, tag=None, authority=None):
        builder = (ClientConfigBuilder().server_address(servers).log_dir(directory)
                   .cache_dir(f"{directory}/{self.name}").load_cache_at_start(False)
                   .log_level("WARNING").grpc_config(GRPCConfig(grpc_timeout=10000)))
        if user is not None:
            builder = builder.username(user).password(password)
        if tag is not None:
            builder = builder.app_conn_labels({"Vipserver-Tag": tag})
        if authority is not None:
            own = os.path.dirname(authority)
            builder = builder.tls_config(TLSConfig(
                enabled=True, ca_file=authority, cert_file=f"{own}/client.pem",
                key_file=f"{own}/client.key"))
        settings = builder.build()
        settings.update_cache_when_empty = True
        self.naming = await NacosNamingService.create_naming_service(settings)
        self.config = await NacosConfigService.create_config_service(settings)

    async def status(self):
        return "UP" if await self.naming.server_health() else "DOWN"

    async def close(self):
        with contextlib.suppress(TypeError):  # raised by 2.0.11 after it has closed the connection
            await self.naming.shutdown()
        # Finishes when the client next checks its listeners, after up to 5 s.
        self.closing = asyncio.create_task(self.config.shutdown())

    def _registration(self, service, instance):
        return RegisterInstanceParam(service_name=service, metadata=instance.get("metadata", {}),
                                     **instance_of(instance))

    def _batch(self, service, instances):
        return BatchRegisterInstanceParam(
            service_name=service, instances=[self._registration(service, i) for i in instances])

    async def register(self, service, instance):
        return await self.naming.register_instance(self._registration(service, instance))

    async def deregister(self, service, instance):
        return await self.naming.deregister_instance(
            DeregisterInstanceParam(service_name=service, **instance_of(instance)))

    async def register_all(self, service, instances):
        return await self.naming.batch_register_instances(self._batch(service, instances))

    async def deregister_some(self, service, instances):
        return await self.naming.batch_deregister_instances(self._batch(service, instances))

    async def list(self, service, clusters=(), healthy=None, subscribe=False):
        found = await self.naming.list_instances(ListInstanceParam(
            service_name=service, clusters=list(clusters), healthy_only=healthy,
            subscribe=subscribe))
        return [each.model_dump() for each in found]

    async def services(self, size):
        page = await self.naming.list_services(ListServiceParam(page_no=1, page_size=size))
        return {"count": page.count, "names": page.services}

    async def subscribe(self, service):
        async def changed(instances):
            emit(event="hosts", service=service, hosts=[each.model_dump() for each in instances],
                 **{"as": self.name})

        self.subscribers[service] = SubscribeServiceParam(service_name=service,
                                                          subscribe_callback=changed)
        await self.naming.subscribe(self.subscribers[service])

    async def unsubscribe(self, service):
        await self.naming.unsubscribe(self.subscribers.pop(service))

    async def publish(self, dataId, content):
        return await self.config.publish_config(ConfigParam(data_id=dataId, content=content))

    async def cas(self, dataId, content, md5):
        return await self.config.publish_config(
            ConfigParam(data_id=dataId, content=content, cas_md5=md5))

    async def get(self, dataId):
        return await self.config.get_config(ConfigParam(data_id=dataId))

    async def remove(self, dataId):
        return await self.config.remove_config(ConfigParam(data_id=dataId))

    async def watch(self, dataId):
        async def changed(tenant, group, data_id, content):
            emit(event="config", dataId=data_id, content=content, **{"as": self.name})

        self.watchers[dataId] = changed
        await self.config.add_listener(dataId, "DEFAULT_GROUP", changed)

    async def unwatch(self, dataId):
        await self.config.remove_listener(dataId, "DEFAULT_GROUP", self.watchers.pop(dataId))


async def perform(directory, connections, command):
    number, verb, name = command.pop("id"), command.pop("do"), command.pop("as", "")
    try:
        if verb == "connect":
            connections[name] = Connection(name)
            command["directory"] = directory
        emit(id=number, value=await getattr(connections[name], verb)(**command))
    except Exception as failure:  # every failure is reported to the test
        emit(id=number, error=f"{type(failure).__name__}: {failure}")


async def main(directory):
    connections = {}
    loop = asyncio.get_running_loop()
    while line := await loop.run_in_executor(None, sys.stdin.readline):
        await perform(directory, connections, json.loads(line))
    os._exit(0)  # the clients' tasks would keep running


if __name__ == "__main__":
    asyncio.run(main(sys.argv[1]))
